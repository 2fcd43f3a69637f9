/** Validates the arguments of store calls against the limits and capabilities (`caps`) of the store's engine. */
import { checkBytes, copyBytes } from '../../core/bytes.ts';
import { describeValue, InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { asRefusal } from '../../core/interruption.ts';
import { byteLength } from '../../core/utf8.ts';
import type { CoordinationStore, Guard, PutOptions, WriteOptions } from './store.ts';

type Limits = Pick<CoordinationStore, 'engine' | 'caps'>;

/** Checks that a key is a non-empty string that the engine can store. @throws QuorateError with code `invalid-key` */
export function checkKey({ engine, caps }: Limits, key: string): string {
  if (typeof key !== 'string' || key === '') {
    throw new QuorateError('invalid-key', `the key is ${describeValue(key)}; it must be a non-empty string`);
  }
  return checkKeyText(engine, caps.maxKeyBytes, key);
}

/** Validates a prefix like a key, except that it may be empty. @throws QuorateError with code `invalid-key` */
export function checkPrefix({ engine, caps }: Limits, prefix: string): string {
  if (typeof prefix === 'string') return checkKeyText(engine, caps.maxKeyBytes, prefix);
  throw new QuorateError(
    'invalid-key',
    `the prefix is ${describeValue(prefix)}; it must be a string ('' for all keys)`,
  );
}

function checkKeyText(engine: string, maxBytes: number, key: string): string {
  // All lone surrogates encode to the same UTF-8 bytes, so distinct keys would collide.
  if (key.includes('\0') || !key.isWellFormed()) {
    throw new QuorateError(
      'invalid-key',
      `the key ${describeValue(key)} contains a NUL or a lone surrogate; remove it`,
    );
  }
  const bytes = byteLength(key);
  if (bytes <= maxBytes) return key;
  const message = `the key ${describeValue(key)} has ${bytes} bytes, but ${engine} allows ${maxBytes}; use a shorter key`;
  throw new QuorateError('invalid-key', message);
}

/**
 * Checks the type and size of a value.
 *
 * @throws QuorateError with code `too-large`; InvalidOptionError if the value is neither a string nor bytes
 */
export function checkValue({ engine, caps }: Limits, value: string | Uint8Array): string | Uint8Array {
  if (typeof value !== 'string') checkBytes('value', value);
  const bytes = byteLength(value);
  if (bytes <= caps.maxValueBytes) return value;
  const remedy = 'store it elsewhere, and put only a reference in the store';
  throw new QuorateError(
    'too-large',
    `the value has ${bytes} bytes, but ${engine} allows ${caps.maxValueBytes}; ${remedy}`,
  );
}

/** Copies bytes for an engine, which may read them after the call has returned. */
export function copyValue(value: string | Uint8Array): string | Uint8Array {
  return typeof value === 'string' ? value : copyBytes(value);
}

/**
 * Validates the conditions and the session of a write.
 *
 * @throws InvalidOptionError; SessionLostError if the session has ended
 */
export function checkWriteOptions(store: Limits, options: PutOptions): PutOptions {
  const { ifRevision, session, guard } = options;
  if (ifRevision !== undefined) checkRevision('ifRevision', ifRevision);
  if (guard !== undefined) checkGuard(store, guard);
  checkSession(session);
  return options;
}

/** Refuses a call whose session has ended, with the outcome `failed`. @throws SessionLostError; ClosedError */
export function checkSession(session: PutOptions['session']): void {
  try {
    session?.requireValid();
  } catch (error) {
    throw asRefusal(error);
  }
}

/** Checks that a revision is a non-negative bigint. @throws InvalidOptionError */
export function checkRevision(name: string, revision: bigint): bigint {
  if (typeof revision === 'bigint' && revision >= 0n) return revision;
  throw new InvalidOptionError(name, revision, 'a revision such as 5n, or 0n for a key that does not exist');
}

function checkGuard(store: Limits, guard: Required<WriteOptions>['guard']): Guard {
  const { key, token } = Object(guard) as Partial<Guard>;
  const isGuard = typeof key === 'string' && typeof token === 'bigint';
  if (!isGuard) throw new InvalidOptionError('guard', guard, 'the grant of a lock, with key and token');
  if (store.caps.guards) return guard;
  const remedy = 'write with ifRevision, or check the token at the protected resource';
  throw new QuorateError('not-supported', `${store.engine} cannot make a write depend on a lock; ${remedy}`);
}

/**
 * Rejects a store that has no fencing tokens, unless the user opted in with `unsafe`.
 *
 * @throws QuorateError with code `no-fencing`
 */
export function requireFencing({ engine, caps }: CoordinationStore, unsafe: boolean): void {
  if (caps.fencing !== 'none' || unsafe) return;
  const why = 'after a failover two processes may hold the lock, and no token tells them apart';
  const remedy = 'use another engine, or pass unsafe: true if two lock holders do no harm';
  throw new QuorateError('no-fencing', `${engine} gives no fencing tokens: ${why}; ${remedy}`);
}

/** Escapes a name for use in a key, so that the keys of `a` and `a/b` do not overlap. @throws InvalidOptionError */
export function checkName(name: string): string {
  if (typeof name === 'string' && name !== '' && name.isWellFormed()) return encodeURIComponent(name);
  throw new InvalidOptionError('name', name, 'a non-empty string');
}

/** The credentials for logging in to an engine. */
export interface EngineCredentials {
  readonly name: string;
  readonly password: string;
}

/**
 * Returns the credentials in the options, or `null` if there are none.
 *
 * @throws InvalidOptionError, which omits the password
 */
export function checkUser(options: {
  readonly username?: string;
  readonly password?: string;
}): EngineCredentials | null {
  const { username, password } = options;
  if (username === undefined && password === undefined) return null;
  const isName = typeof username === 'string' && username !== '';
  if (!isName) throw new InvalidOptionError('username', username, 'the name of a user');
  if (typeof password === 'string') return { name: username, password };
  throw new InvalidOptionError('password', typeof password, 'a string when username is given');
}

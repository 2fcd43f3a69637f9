/**
 * Server middleware that deduplicates retries: the first call with an idempotency key runs, and later calls with that
 * key get its response.
 */
import { messagePackCodec } from '../../../base/codec/messagepack.ts';
import type { Clock } from '../../../base/core/clock.ts';
import { crc32 } from '../../../base/core/crc32.ts';
import { InvalidOptionError } from '../../../base/core/errors.ts';
import { isPlain } from '../../../base/core/is-plain.ts';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.ts';
import { isPromise } from '../../../base/core/callback-results.ts';
import { checkClock } from '../../../base/core/system.ts';
import { hashKey128 } from '../../../base/hashing/key.ts';
import { abortErrorOf, warnerOf, type CallContext, type ServedCall } from '../call-context.ts';
import type { Middleware } from '../middleware.ts';
import { callers } from './authentication.ts';
import { MemoryKeys } from './memory-keys.ts';
import { StoredKeys, type IdempotencyStore } from './stored-keys.ts';

/** Options of {@link idempotencyKeys}. */
export interface IdempotencyKeysOptions {
  /**
   * Where all servers keep the keys and responses, such as `app.store`. They are stored under `idempotency/`.
   *
   * @defaultValue none: this server's memory, so a retry that reaches another server runs again
   */
  readonly store?: IdempotencyStore | undefined;
  /** How long a response is kept, in milliseconds from the start of its call. @defaultValue 86400000 (one day) */
  readonly ttlMs?: number;
  /**
   * Without a store, how many responses are kept. Beyond it, the oldest are dropped with a warning. @defaultValue 10000
   */
  readonly maxKeys?: number;
  /**
   * Returns the owner of a key, such as the user's id. Calls of different owners never share a response. It must be the
   * same in every retry. With a `store`, leaving it out causes a warning.
   *
   * @defaultValue the identity from `authentication` (for an object, its `id` or `sub`), or else the `authorization`
   *   metadata. Without a store, calls must also have the same `from` and `authorization`, so a retry with a renewed
   *   token runs again
   */
  readonly owner?: (context: CallContext) => string;
  /** @defaultValue the store's clock, or `systemClock` */
  readonly clock?: Clock;
}

/** How long a handler keeps running after its caller has stopped waiting, so that a retry can get its response. */
const GRACE_MS = 60_000;

const NO_OWNER_WARNING =
  'idempotencyKeys has a store but no owner, so a retry with a renewed token may run again, or users may share an answer; set its option owner';

/**
 * Returns the caller's user id, which scopes idempotency keys by default. Other identity fields are ignored: if one
 * changed between attempts, the retry would count as a new call and run again.
 */
function userOf(context: CallContext): string {
  const caller = callers.get(context) ?? '';
  const { id, sub } = caller as { readonly id?: unknown; readonly sub?: unknown };
  const user = [caller, id, sub].find(
    (candidate) => typeof candidate === 'string' || typeof candidate === 'number' || typeof candidate === 'bigint',
  );
  const warnOnce = warnerOf(context);
  if (user === undefined && context.metadata.authorization === undefined)
    warnOnce(
      'owner',
      'invalid-option',
      () => 'idempotencyKeys cannot tell users apart, so one may get the answer of another; set its option owner',
    );
  return String(user ?? '');
}

/**
 * The default scope of idempotency keys when there is no store. Compatibility: it includes the `authorization` token,
 * because users of different tenants may have the same id.
 */
function defaultOwnerInMemory(context: CallContext): string {
  return `${context.from} ${context.metadata.authorization ?? ''} ${userOf(context)}`;
}

/**
 * Canonicalises a value for hashing. Sorts fields, because clients in other languages may reorder them. Converts
 * bigints and non-finite numbers, which MessagePack rejects, to strings.
 */
function canonicalize(value: unknown): unknown {
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  if (Array.isArray(value)) return value.map(canonicalize);
  if (typeof value !== 'object' || value === null || !isPlain(value)) return value;
  const fields = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(fields.map(([name, field]) => [name, canonicalize(field)]));
}

/**
 * Middleware that lets a client retry a call without running it twice. Calls with the same metadata `idempotency-key`
 * share one response, even while the first is still running. A call that failed without an effect runs again; a
 * subclass of `RequestError` must state `outcome: 'failed'` for that. Reusing a key with a different input fails with
 * `key-reused`.
 *
 * With a store, a call continues for a minute after its caller has stopped waiting, and `timeLeftMs` includes that
 * minute. Without one, only a call that timed out continues, for a minute or until the server closes, and `timeLeftMs`
 * is the caller's.
 *
 * A retry fails with `result-not-kept` if the server died during the first call, or if the response is a stream or too
 * large for the store. The items of client streams are not compared.
 *
 * Without a store, a call that its caller cancels is aborted at once, and a retry gets that error. Do not change an
 * output after you return it: the server copies only arrays and plain objects for a retry, up to 256 fields in all, and
 * bytes up to 4 KiB.
 *
 * With `store`, a call costs two reads and three writes, and later a read and two deletes.
 *
 * @throws InvalidOptionError
 */
export function idempotencyKeys(options: IdempotencyKeysOptions = {}): Middleware<CallContext> {
  const { store, owner } = checkOptions('options', options);
  checkOptionKeys('idempotencyKeys', options, 'store ttlMs maxKeys owner clock');
  const ttlMs = checkNumber('ttlMs', options.ttlMs ?? 86_400_000, { min: 1, integer: false });
  const maxKeys = checkNumber('maxKeys', options.maxKeys ?? 10_000, { min: 1 });
  if (store && options.maxKeys !== undefined)
    throw new InvalidOptionError('maxKeys', maxKeys, 'left out with a store, which keeps each key for ttlMs');
  const clock = checkClock(options.clock ?? store?.clock);
  const keys = store ? new StoredKeys(store, clock, ttlMs) : new MemoryKeys(clock, ttlMs, maxKeys);
  const codec = messagePackCodec();

  return (next) => (input, callContext) => {
    const context = callContext as ServedCall;
    const { 'idempotency-key': key, authorization = '' } = context.metadata;
    if (key === undefined || key === '') return next(input, context);
    const run = (): unknown => {
      if (context.stream === 'none') context.setGracePeriod(GRACE_MS, store ? 'always' : 'after-timeout');
      // The signal may have aborted while the key was claimed. Failing before the handler frees the key for a retry.
      if (store && context.signal.aborted) throw abortErrorOf(context);
      return next(input, context);
    };
    const runOnce = (ownerId: unknown): Promise<unknown> => {
      const name = JSON.stringify([context.service, context.method, ownerId, key]);
      const inputChecksum = crc32(codec.encode(canonicalize((store ? context.withoutDefaults(input) : input) ?? null)));
      return keys.once({ name, inputSum: inputChecksum, context, run });
    };
    if (store && owner === undefined) warnerOf(context)('owner', 'invalid-option', () => NO_OWNER_WARNING);
    if (owner === undefined)
      return runOnce(store ? userOf(context) || [hashKey128(authorization)] : defaultOwnerInMemory(context));
    const result: unknown = owner(context);
    return isPromise(result) ? result.then(runOnce) : runOnce(result);
  };
}

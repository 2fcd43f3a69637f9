/**
 * Server middleware that deduplicates retries: the first call with an idempotency key runs, and later calls with that
 * key get its response.
 */
import { isPromise } from '../../../core/callback-results.ts';
import type { Clock } from '../../../core/clock.ts';
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import { isEncodableText } from '../../../core/codec/utf8.ts';
import { crc32 } from '../../../core/crc32.ts';
import { describeValue } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { abortErrorOf, type CallContext, type ServedCall } from '../call-context.ts';
import type { Middleware } from '../middleware.ts';
import { StoredKeys, type IdempotencyStore } from './stored-keys.ts';

/** Options of {@link idempotencyKeys}. */
export interface IdempotencyKeysOptions {
  /**
   * The store in which all servers keep the keys and responses, under `idempotency/`, such as `app.store`. With
   * `memoryStore()`, a retry that reaches another process runs again.
   */
  readonly store: IdempotencyStore;
  /**
   * Returns the owner of a key, such as the user's id with its tenant. Calls of different owners never share a response.
   * It must be the same in every retry, so do not return a token.
   */
  readonly owner: (context: CallContext) => string | PromiseLike<string>;
  /** How long a response is kept, in milliseconds from the start of its call. @defaultValue 86400000 (one day) */
  readonly ttlMs?: number;
  /** @defaultValue the store's clock */
  readonly clock?: Clock;
}

/** How long a handler keeps running after its caller has stopped waiting, so that a retry can get its response. */
const GRACE_MS = 60_000;

/**
 * Canonicalises a value for hashing. Sorts fields, because clients in other languages may reorder them. Converts the
 * numbers and strings that MessagePack rejects.
 */
function canonicalize(value: unknown): unknown {
  if (typeof value === 'string') return isEncodableText(value) ? value : value.toWellFormed();
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  if (Array.isArray(value)) return value.map(canonicalize);
  if (typeof value !== 'object' || value === null || !isPlain(value)) return value;
  const fields = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(fields.map(([name, field]) => [canonicalize(name), canonicalize(field)]));
}

/**
 * Refuses an owner such as `undefined`, from an identity without the expected field, which all users would share.
 *
 * @throws TypeError, which callers see as `internal`
 */
function checkOwner(owner: unknown): string | number {
  if (typeof owner === 'string' || Number.isFinite(owner)) return owner as string | number;
  throw new TypeError(`the option owner of idempotencyKeys returned ${describeValue(owner)}; return the user's id`);
}

/**
 * Middleware that lets a client retry a call without running it twice. Calls with the same metadata `idempotency-key`
 * share one response, even while the first is still running. A call that failed without an effect runs again. Reusing a
 * key with a different input fails with `key-reused`.
 *
 * A call continues for a minute after its caller has stopped waiting, and `timeLeftMs` includes that minute.
 *
 * A retry fails with `result-not-kept` if the server died during the first call, or if the response is a stream or too
 * large for the store. The items of client streams are not compared.
 *
 * A call costs two reads and three writes, and later a read and two deletes.
 *
 * @throws InvalidOptionError
 */
export function idempotencyKeys(options: IdempotencyKeysOptions): Middleware<CallContext> {
  const { store, owner } = options;
  checkOptionKeys('idempotencyKeys', options, 'store owner ttlMs clock');
  const ttlMs = checkNumber('ttlMs', options.ttlMs ?? 86_400_000, { min: 1, integer: false });
  const keys = new StoredKeys(store, options.clock ?? store.clock ?? systemClock, ttlMs);
  const codec = messagePackCodec();

  return (next) => (input, callContext) => {
    const context = callContext as ServedCall;
    const key = context.metadata['idempotency-key'];
    if (key === undefined || key === '') return next(input, context);
    const run = (): unknown => {
      if (context.stream === 'none') context.setGracePeriod(GRACE_MS);
      // The signal may have aborted while the key was claimed. Failing before the handler frees the key for a retry.
      if (context.signal.aborted) throw abortErrorOf(context);
      return next(input, context);
    };
    const runOnce = (ownerId: unknown): Promise<unknown> => {
      const name = JSON.stringify([context.service, context.method, checkOwner(ownerId), key]);
      const inputSum = crc32(codec.encode(canonicalize(context.withoutDefaults(input) ?? null)));
      return keys.once({ name, inputSum, context, run });
    };
    const ownerId: unknown = owner(context);
    return isPromise(ownerId) ? ownerId.then(runOnce) : runOnce(ownerId);
  };
}

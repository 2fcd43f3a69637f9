import { LinkedMap } from '../../../base/collections/linked-map.ts';
import { isBytes } from '../../../base/core/bytes.ts';
import type { Clock } from '../../../base/core/clock.ts';
import { isQuorateError, OverloadedError } from '../../../base/core/errors.ts';
import { isPlain } from '../../../base/core/is-plain.ts';
import { tryOrUndefined } from '../../../base/core/callback-results.ts';
import type { WarnOnce } from '../../../base/core/report.ts';
import { warnerOf, type ServedCall } from '../call-context.ts';
import { streamsOutput } from '../contract.ts';
import { errorForCaller } from '../errors.ts';
import { STREAM_REPLAY_HINT, freesKey, keyReused, resultNotKept, type KeyedCall } from './stored-keys.ts';

/** The first call that used an idempotency key, with the result to replay to its retries. */
interface KeyEntry {
  readonly name: string;
  /** A checksum of the input, to detect a key that is reused with different input. */
  readonly inputSum: number;
  readonly expiresAt: number;
  answer: Promise<unknown>;
  isSettled: boolean;
  /** Whether the handler was called. Accurate only once the call has ended. */
  hasBegun: boolean;
  /** The error to replay to retries: the handler's error, or the reason if it was aborted. */
  error?: unknown;
}

/**
 * An output with more fields and items than this is kept by reference. Many keys may share one large output, such as a
 * cached list, and copying it for each key would waste memory.
 */
const MAX_COPIED_FIELDS = 256;
/** Larger byte arrays are shared with the handler, for the same reason. */
const MAX_COPIED_BYTES = 4096;

/** Copies the arrays and plain objects of a small output, which the application may change before a retry arrives. */
function snapshotOf(output: unknown): unknown {
  let fieldsLeft = MAX_COPIED_FIELDS;
  function copy(value: unknown): unknown {
    if (isBytes(value)) return value.length > MAX_COPIED_BYTES ? value : Uint8Array.prototype.slice.call(value);
    if (fieldsLeft < 0 || typeof value !== 'object' || value === null || 'toJSON' in value) return value;
    if (Array.isArray(value)) return (fieldsLeft -= value.length) < 0 ? value : value.map(copy);
    if (!isPlain(value) || (fieldsLeft -= Object.keys(value).length) < 0) return value;
    const fields: Record<string, unknown> = { ...value };
    for (const name of Object.keys(fields)) fields[name] = copy(fields[name]);
    return fields;
  }
  const copied = copy(output);
  return fieldsLeft < 0 ? output : copied;
}

/** Idempotency keys in the memory of one server. */
export class MemoryKeys {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  readonly #maxKeys: number;
  readonly #calls = new LinkedMap<string, KeyEntry>();

  constructor(clock: Clock, ttlMs: number, maxKeys: number) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#maxKeys = maxKeys;
  }

  /** Runs a call if it is the first with its key. Otherwise returns the result of that first call. */
  once({ name, inputSum, context, run }: KeyedCall): Promise<unknown> {
    const now = this.#clock.now();
    const existing = this.#calls.get(name);
    if (existing !== undefined && existing.expiresAt > now) {
      if (existing.inputSum !== inputSum) throw keyReused();
      if (streamsOutput(context.stream)) throw resultNotKept(STREAM_REPLAY_HINT);
      return existing.answer
        .catch(() => Promise.reject(existing.error as Error))
        .finally(() => (context.hasBegun = existing.hasBegun));
    }
    this.#evict(now, warnerOf(context));
    const answer = Promise.resolve().then(run);
    const entry: KeyEntry = { name, inputSum, expiresAt: now + this.#ttlMs, answer, isSettled: false, hasBegun: true };
    this.#calls.set(name, entry);
    answer.then(
      (output) => {
        entry.isSettled = true;
        // If copying fails because a getter throws, keep the original. The codec then reports the same error.
        entry.answer = Promise.resolve(tryOrUndefined(() => snapshotOf(output)) ?? output);
      },
      (error: unknown) => {
        // A context that is not from a server lacks `hasBegun`, so assume that a plain error came from the handler.
        const call: Partial<ServedCall> = context;
        entry.isSettled = true;
        entry.hasBegun = call.hasBegun ?? !isQuorateError(error);
        entry.error = call.causeOf?.(error) ?? error;
        if (freesKey(errorForCaller(error, entry.hasBegun), entry.hasBegun)) this.#remove(entry);
      },
    );
    return answer;
  }

  #evict(now: number, warnOnce: WarnOnce): void {
    const [calls, maxKeys] = [this.#calls, this.#maxKeys];
    const fullWarning = `idempotencyKeys reached maxKeys (${maxKeys}) and drops keys before ttlMs, so a retry can run twice; raise maxKeys, or lower ttlMs`;
    for (const entry of calls.values()) {
      const { expiresAt, isSettled } = entry;
      if (expiresAt > now && calls.size < maxKeys) break;
      if (expiresAt > now && isSettled) warnOnce(fullWarning, 'store-full', () => fullWarning);
      if (expiresAt <= now || isSettled) this.#remove(entry);
    }
    if (calls.size >= maxKeys) throw new OverloadedError('the store of idempotency keys', maxKeys);
  }

  #remove(entry: KeyEntry): void {
    if (this.#calls.get(entry.name) === entry) this.#calls.delete(entry.name);
  }
}

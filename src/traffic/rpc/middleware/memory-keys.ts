import { LinkedMap } from '../../../base/collections/linked-map.js';
import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError, OverloadedError } from '../../../base/core/errors.js';
import type { WarnOnce } from '../../../base/core/report.js';
import { warnerOf, type ServedCall } from '../call-context.js';
import { streamsOutput } from '../contract.js';
import { errorForCaller } from '../errors.js';
import { FOR_STREAM, freesKey, keyReused, notKept, type KeyedCall } from './stored-keys.js';

interface Kept {
  readonly name: string;
  readonly inputSum: number;
  readonly until: number;
  readonly answer: Promise<unknown>;
  isOver: boolean;
  /** Whether the handler was called. Accurate only once the call has ended. */
  hasBegun: boolean;
  /** The error to replay to retries: the handler's error, or the reason if it was aborted. */
  error?: unknown;
}

/** Idempotency keys in the memory of one server. */
export class MemoryKeys {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  readonly #maxKeys: number;
  readonly #calls = new LinkedMap<string, Kept>();

  constructor(clock: Clock, ttlMs: number, maxKeys: number) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#maxKeys = maxKeys;
  }

  once({ name, inputSum, context, run }: KeyedCall): Promise<unknown> {
    const now = this.#clock.now();
    const known = this.#calls.get(name);
    if (known !== undefined && known.until > now) {
      if (known.inputSum !== inputSum) throw keyReused();
      if (streamsOutput(context.stream)) throw notKept(FOR_STREAM);
      return known.answer
        .catch(() => Promise.reject(known.error as Error))
        .finally(() => (context.hasBegun = known.hasBegun));
    }
    this.#makeRoom(now, warnerOf(context));
    const answer = Promise.resolve().then(run);
    const kept: Kept = { name, inputSum, until: now + this.#ttlMs, answer, isOver: false, hasBegun: true };
    this.#calls.set(name, kept);
    answer.then(
      () => (kept.isOver = true),
      (error: unknown) => {
        // A context that is not from a server lacks `hasBegun`, so assume that a plain error came from the handler.
        const call: Partial<ServedCall> = context;
        kept.isOver = true;
        kept.hasBegun = call.hasBegun ?? !isQuorateError(error);
        kept.error = call.causeOf?.(error) ?? error;
        if (freesKey(errorForCaller(error, kept.hasBegun), kept.hasBegun)) this.#forget(kept);
      },
    );
    return answer;
  }

  #makeRoom(now: number, warnOnce: WarnOnce): void {
    const [calls, maxKeys] = [this.#calls, this.#maxKeys];
    const whenFull = `idempotencyKeys reached maxKeys (${maxKeys}) and drops keys before ttlMs, so a retry can run twice; raise maxKeys, or lower ttlMs`;
    for (const kept of calls.values()) {
      const { until, isOver } = kept;
      if (until > now && calls.size < maxKeys) break;
      if (until > now && isOver) warnOnce(whenFull, 'store-full', () => whenFull);
      if (until <= now || isOver) this.#forget(kept);
    }
    if (calls.size >= maxKeys) throw new OverloadedError('the store of idempotency keys', maxKeys);
  }

  #forget(kept: Kept): void {
    if (this.#calls.get(kept.name) === kept) this.#calls.delete(kept.name);
  }
}

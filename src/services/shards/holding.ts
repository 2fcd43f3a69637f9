import { ClosedError, isQuorateError, TimeoutError } from '../../base/core/errors.js';
import type { Clock } from '../../base/core/clock.js';
import type { Report } from '../../base/core/report.js';
import { deferred, onAbort, pauseInBackground, waitAtMost } from '../../base/waiting/index.js';
import type { Session } from '../coordination/session.js';
import type { Guard } from '../coordination/store.js';

/** A shard that this process owns. Pass it as `guard` to writes of the store, and its `token` to everything else that you write. */
export interface OwnedShard extends Guard {
  /** From 0. */
  readonly shard: number;
  /** Aborts when work must wind down. The next owner starts once `run` has returned, or after `drainMs`. */
  readonly releasing: AbortSignal;
  /** Aborts when another process may own the shard: work must stop at once. `releasing` aborts before it. */
  readonly signal: AbortSignal;
  /**
   * Looks at the clock: a process that was paused notices here, and perhaps later by the signal.
   *
   * @throws the reason of `signal`
   */
  requireValid(): void;
}

/** What a {@link Holding} does with its shard. */
export interface HoldingRules {
  readonly run: (shard: OwnedShard) => unknown;
  readonly drainMs: number;
  readonly clock: Clock;
  readonly report: Report;
}

/** How long a shard whose `run` has failed rests, in milliseconds. */
const REST_MS = 1000;

/** One ownership of one shard, from the start of `run` to its end. */
export class Holding {
  readonly owned: OwnedShard;
  /** Resolves when the shard may go to the next owner. */
  readonly ended: Promise<void>;
  readonly #releasing = new AbortController();
  readonly #over = new AbortController();

  constructor(place: Guard & { readonly shard: number }, session: Session, rules: HoldingRules) {
    const { signal } = this.#over;
    const requireValid = (): void => {
      signal.throwIfAborted();
      session.requireValid();
    };
    this.owned = { ...place, releasing: this.#releasing.signal, signal, requireValid };
    const unwatch = onAbort(session.signal, () => this.lose(session.signal.reason));
    this.ended = this.#hold(rules).finally(unwatch);
  }

  /** Asks `run` to return. */
  release(): void {
    this.#releasing.abort(new ClosedError(`shard ${this.owned.shard} of this process`));
  }

  lose(reason: unknown): void {
    this.#releasing.abort(reason);
    this.#over.abort(reason);
  }

  async #hold({ run, drainMs, clock, report }: HoldingRules): Promise<void> {
    const { shard, releasing } = this.owned;
    const released = deferred();
    onAbort(releasing, released.resolve);
    const running = Promise.resolve(this.owned)
      .then(run)
      .catch(async (error: unknown) => {
        if (error !== releasing.reason && !isQuorateError(error, 'session-lost')) report(error);
        await pauseInBackground(clock, REST_MS, releasing);
        this.release();
      })
      .then(() => true);
    await released.promise;
    const hasReturned = await waitAtMost({ clock, timeoutMs: drainMs, letsProcessEnd: true }, running);
    if (hasReturned === undefined) report(new TimeoutError(`the work on shard ${shard}, asked to stop,`, drainMs));
    this.lose(releasing.reason);
  }
}

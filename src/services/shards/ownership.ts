import type { Clock } from '../../core/clock.ts';
import { ClosedError, isQuorateError, TimeoutError } from '../../core/errors.ts';
import { asInterruption, isCausedByAbort } from '../../core/interruption.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import type { Report } from '../../core/report.ts';
import { onAbort, unlessAborted, waitAtMost, WakeablePause } from '../../core/waiting/index.ts';
import { RequestError } from '../../host/requests/request.ts';
import type { Session } from '../coordination/session.ts';
import type { Guard } from '../coordination/store.ts';

/**
 * A shard that this process owns. Pass it as `guard` to writes of the store, and its `token` to everything else that
 * you write.
 */
export interface OwnedShard extends Guard {
  /** The number of the shard, from 0. */
  readonly shard: number;
  /**
   * A signal that aborts when this process begins to give up the shard: finish the current work, and start no more. The
   * next owner starts once `run` and the in-flight calls have ended, or after `drainMs`.
   */
  readonly releasing: AbortSignal;
  /**
   * A signal that aborts when another process may own the shard: work must stop at once. `releasing` always aborts
   * first.
   */
  readonly signal: AbortSignal;
  /**
   * Throws unless this process still owns the shard. It checks the clock, so after a pause of the process it can detect
   * the loss before `signal` aborts.
   *
   * @throws the reason of `signal`
   */
  requireValid(): void;
}

/** Options of a {@link ShardOwnership}. */
export interface OwnershipOptions {
  readonly run: (shard: OwnedShard) => unknown;
  readonly drainMs: number;
  readonly clock: Clock;
  readonly report: Report;
  /** Called after `run` has failed. */
  readonly failed: () => void;
}

/** The delay before a shard is released after its `run` has failed, in milliseconds. */
const FAILURE_BACKOFF_MS = 1000;

/** The error of a call whose shard was lost while it ran. */
export function shardMovedError(shard: number, cause: unknown): RequestError {
  const message = `this process lost shard ${shard} during the call; retry the call only if it is safe to run twice`;
  return new RequestError('shard-moved', message, { outcome: 'unknown', cause });
}

/** One period of owning a shard, from the start of `run` until all its work has ended. */
export class ShardOwnership {
  readonly owned: OwnedShard;
  /** Resolves when the shard may go to the next owner. */
  readonly ended: Promise<void>;
  readonly #releasing = new AbortController();
  readonly #lossController = new AbortController();
  /** Keeps a `run` that always fails from spinning. */
  readonly #backoff: WakeablePause;
  /** Resolves when the shard is being released, and no work is left. */
  readonly #drained = Promise.withResolvers<true>();
  #activeWork = 0;

  constructor(guard: Guard & { readonly shard: number }, session: Session, options: OwnershipOptions) {
    const { signal } = this.#lossController;
    const requireValid = (): void => {
      signal.throwIfAborted();
      session.requireValid();
    };
    this.owned = { ...guard, releasing: this.#releasing.signal, signal, requireValid };
    this.#backoff = new WakeablePause(options.clock);
    const unwatch = onAbort(session.signal, () => this.lose(session.signal.reason));
    this.ended = this.#runUntilReleased(options).finally(unwatch);
  }

  /** Whether new work may begin. Checks the session against the clock. */
  get isOpen(): boolean {
    return this.#isValid() && !this.#releasing.signal.aborted;
  }

  /** Runs work that a handover must wait for. @throws RequestError with code `shard-moved`; any error of `work` */
  async call<Result>(work: (shard: OwnedShard) => Result | PromiseLike<Result>): Promise<Result> {
    const { shard, signal } = this.owned;
    return this.#track(async () => {
      try {
        const result = await unlessAborted(Promise.resolve(work(this.owned)), signal);
        this.owned.requireValid();
        return result;
      } catch (cause) {
        // A `not-owner` error from `work` comes from a nested call for another key. Mark its outcome as unknown, so
        // that the client does not assume that this call never ran.
        if (this.#isValid()) throw isQuorateError(cause, 'not-owner') ? withUnknownOutcome(cause) : cause;
        throw shardMovedError(shard, cause);
      }
    });
  }

  /** Asks all work to end. */
  release(): void {
    this.#stop();
    this.#backoff.wake();
  }

  /** Aborts all work immediately, because another process may already own the shard. */
  lose(error: unknown): void {
    const reason = asInterruption(error);
    this.#releasing.abort(reason);
    this.#lossController.abort(reason);
    this.#backoff.wake();
  }

  #stop(): void {
    if (!this.#releasing.signal.aborted)
      this.#releasing.abort(asInterruption(new ClosedError(`shard ${this.owned.shard} of this process`)));
  }

  #isValid(): boolean {
    try {
      this.owned.requireValid();
      return true;
    } catch {
      return false;
    }
  }

  async #track<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#activeWork++;
    try {
      return await work();
    } finally {
      if (--this.#activeWork === 0) this.#drained.resolve(true);
    }
  }

  /** Starts `run`, waits until the shard is released, and then gives the remaining work `drainMs` to finish. */
  async #runUntilReleased(options: OwnershipOptions): Promise<void> {
    const { drainMs, clock, report } = options;
    const { shard, releasing } = this.owned;
    const released = Promise.withResolvers<void>();
    onAbort(releasing, released.resolve);
    void this.#track(() => Promise.all([this.#run(options), released.promise]));
    await released.promise;
    const isDrained = await waitAtMost({ clock, timeoutMs: drainMs, letsProcessExit: true }, this.#drained.promise);
    if (isDrained === undefined) report(new TimeoutError(`the request to stop the work on shard ${shard}`, drainMs));
    this.#lossController.abort(releasing.reason);
    await this.#backoff.wait(FAILURE_BACKOFF_MS); // waits only if the ownership ended because `run` failed
  }

  async #run({ run, report, failed }: OwnershipOptions): Promise<void> {
    const { releasing } = this.owned;
    await Promise.resolve(); // defer, so that `Shards.owned` already has this shard when `run` starts
    try {
      if (this.isOpen) await run(this.owned);
      else this.#stop();
    } catch (error) {
      if (!isCausedByAbort(error, releasing) && !isQuorateError(error, 'session-lost')) {
        report(error);
        failed();
      }
      this.#stop();
    }
  }
}

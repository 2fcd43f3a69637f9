import { isTemporary } from '../../core/error-meaning.ts';
import type { Report } from '../../core/report.ts';
import { recordLastError, sleep, WakeablePause, holdProcessUntil } from '../../core/waiting/index.ts';
import { throttleReports } from '../../engines/client/errors.ts';
import { LocalLockQueue } from '../coordination/recipes/local-queue.ts';
import { withLockOptions, type LockOptions } from '../coordination/waits.ts';
import { LeaseClaim } from './claim.ts';
import { releaseClaim, LeaseGrant } from './grant.ts';
import { pollMs } from './options.ts';
import type { RemoteLease } from './remote-lease.ts';

/**
 * Acquires a Kubernetes Lease on behalf of a `LeaseMutex` or `LeaseElection`. Local calls queue up, and only the first
 * one polls the API server.
 */
export class Contender {
  readonly #remote: RemoteLease;
  readonly #abortsOnRelease: boolean;
  readonly #queues = new Map<string, LocalLockQueue>();
  /** The delay between attempts of the first queued call. A local release cuts it short. */
  readonly #wakeUp: WakeablePause;
  /** A promise for each claim that has been neither granted nor released yet. */
  readonly #pendingClaims = new Set<Promise<void>>();

  constructor(remote: RemoteLease, { abortsOnRelease = false } = {}) {
    this.#remote = remote;
    this.#abortsOnRelease = abortsOnRelease;
    this.#wakeUp = new WakeablePause(remote.settings.clock);
  }

  /**
   * Waits for the Lease, even while the API server is unavailable.
   *
   * @param call - the public method's name, for warnings about unknown options
   */
  acquire(call: string, options: LockOptions): Promise<LeaseGrant> {
    const { key, settings } = this.#remote;
    const wait = (signal = new AbortController().signal): Promise<LeaseGrant> => {
      const queue = LocalLockQueue.of(this.#queues, key);
      const poll = (sharedSignal: AbortSignal): Promise<LeaseGrant> =>
        this.#withClaim((claim) => this.#pollUntilAcquired(claim, queue, sharedSignal));
      const acquisition = queue.enter(false, signal, poll, key);
      return holdProcessUntil(settings.clock, acquisition);
    };
    const names = { call, what: `the Lease ${key}` };
    return withLockOptions(settings, { ...names, warner: settings.warner }, options, wait, (signal) =>
      this.#tryAcquire(signal),
    );
  }

  /** Takes the Lease if it is free. If its holder seems to have crashed, watches it until it changes or expires. */
  async acquireUnlessHeld(signal: AbortSignal | undefined): Promise<LeaseGrant | null> {
    const remote = this.#remote;
    let grant = await this.#tryAcquire(signal);
    const record = remote.overdueRecord;
    while (grant === null && record !== undefined && remote.overdueRecord === record) {
      await sleep(remote.settings.clock, pollMs(remote.settings), signal);
      grant = await this.#tryAcquire(signal);
    }
    return grant;
  }

  /** Takes the Lease if it is free. Asks a second time only to learn the outcome of a write whose answer was lost. */
  #tryAcquire(signal: AbortSignal | undefined): Promise<LeaseGrant | null> {
    const acquiring = this.#withClaim((claim) =>
      this.#attempt(claim, signal).catch((error: unknown) => {
        if (signal?.aborted === true || !claim.mayHold || !isTemporary(error)) throw error;
        return this.#attempt(claim, signal);
      }),
    );
    return holdProcessUntil(this.#remote.settings.clock, acquiring);
  }

  /** Resolves when the calls in flight have ended, and have released any Lease that they did not return as a grant. */
  async settled(): Promise<void> {
    await Promise.all(this.#pendingClaims);
  }

  /**
   * Runs `take` with a new claim. A call that returns no grant may still have acquired the Lease, which is then
   * released in the background.
   */
  #withClaim<Result extends LeaseGrant | null>(take: (claim: LeaseClaim) => Promise<Result>): Promise<Result> {
    const claim = new LeaseClaim(this.#remote);
    const acquiring = take(claim);
    const pending: Promise<void> = acquiring
      .catch(() => null)
      .then((grant) => (grant === null ? releaseClaim(this.#remote, claim, -Infinity) : undefined))
      .finally(() => this.#pendingClaims.delete(pending));
    this.#pendingClaims.add(pending);
    return acquiring;
  }

  async #pollUntilAcquired(claim: LeaseClaim, queue: LocalLockQueue, signal: AbortSignal): Promise<LeaseGrant> {
    const { clock, report } = this.#remote.settings;
    for (let reportOutage: Report | undefined; ;) {
      let failure: unknown;
      try {
        const grant = await this.#attempt(claim, signal);
        if (grant !== null) return grant;
        reportOutage = undefined;
      } catch (error) {
        signal.throwIfAborted();
        if (!this.#remote.isRetryable(error)) throw error;
        (reportOutage ??= throttleReports(clock, report))(error);
        failure = error;
      }
      recordLastError(signal, failure);
      queue.recordOutcome(failure);
      await this.#wakeUp.wait(pollMs(this.#remote.settings, failure), signal);
      signal.throwIfAborted();
    }
  }

  async #attempt(claim: LeaseClaim, signal: AbortSignal | undefined): Promise<LeaseGrant | null> {
    const remote = this.#remote;
    const { clock, renewDeadlineMs } = remote.settings;
    const acquired = await claim.acquire(signal);
    // Do not grant a Lease whose renew deadline has already passed: after a process pause, another candidate may have
    // taken over.
    if (acquired === null || clock.now() >= acquired.sentAt + renewDeadlineMs) return null;
    const onReleased = (): void => this.#wakeUp.wake();
    return new LeaseGrant({ ...acquired, remote, claim, abortsOnRelease: this.#abortsOnRelease, onReleased });
  }
}

import { isTemporary } from '../../base/core/error-meaning.js';
import type { Report } from '../../base/core/report.js';
import { noteError, WakeablePause, whileHeld } from '../../base/waiting/index.js';
import { whenLasting } from '../../io/client/errors.js';
import { LocalLine } from '../coordination/recipes/local-line.js';
import { withLockOptions, type LockOptions } from '../coordination/waits.js';
import { Claim } from './claim.js';
import { giveBack, LeaseGrant } from './grant.js';
import { pollMs } from './options.js';
import type { RemoteLease } from './remote-lease.js';

/** Acquires one Lease for the calls of a mutex or an election. */
export class Contender {
  readonly #remote: RemoteLease;
  readonly #abortsOnRelease: boolean;
  /** The delay between attempts of the first queued call. A local release cuts it short. */
  readonly #pause: WakeablePause;
  /** A promise for each claim that has been neither granted nor released yet. */
  readonly #open = new Set<Promise<void>>();

  constructor(remote: RemoteLease, { abortsOnRelease = false } = {}) {
    this.#remote = remote;
    this.#abortsOnRelease = abortsOnRelease;
    this.#pause = new WakeablePause(remote.settings.clock);
  }

  /**
   * Waits for the Lease, even while the API server is unavailable.
   *
   * @param call - the public method's name, for warnings about unknown options
   */
  acquire(call: string, options: LockOptions): Promise<LeaseGrant> {
    const { key, settings } = this.#remote;
    const wait = (signal = new AbortController().signal): Promise<LeaseGrant> => {
      const line = LocalLine.of(this, key);
      const turn = line.enter(false, signal, () => this.#withClaim((claim) => this.#untilWon(claim, line, signal)));
      return whileHeld(settings.clock, turn);
    };
    const names = { call, what: `the Lease ${key}` };
    return withLockOptions(settings, { ...names, logging: settings }, options, wait, (signal) =>
      this.tryAcquire(signal),
    );
  }

  /** Takes the Lease if it is free. Asks a second time only to learn the outcome of a write whose answer was lost. */
  tryAcquire(signal: AbortSignal | undefined): Promise<LeaseGrant | null> {
    const taking = this.#withClaim((claim) =>
      this.#attempt(claim, signal).catch((error: unknown) => {
        if (signal?.aborted === true || !claim.mayHold || !isTemporary(error)) throw error;
        return this.#attempt(claim, signal);
      }),
    );
    return whileHeld(this.#remote.settings.clock, taking);
  }

  /** Resolves when the calls in flight have ended, and have released any Lease that they did not return as a grant. */
  async settled(): Promise<void> {
    await Promise.all(this.#open);
  }

  /**
   * Runs `take` with a new claim. A call that returns no grant may still have acquired the Lease, which is then
   * released in the background.
   */
  #withClaim<Result extends LeaseGrant | null>(take: (claim: Claim) => Promise<Result>): Promise<Result> {
    const claim = new Claim(this.#remote);
    const taking = take(claim);
    const open: Promise<void> = taking
      .catch(() => null)
      .then((grant) => (grant === null ? giveBack(this.#remote, claim, -Infinity) : undefined))
      .finally(() => this.#open.delete(open));
    this.#open.add(open);
    return taking;
  }

  async #untilWon(claim: Claim, line: LocalLine, signal: AbortSignal): Promise<LeaseGrant> {
    const { clock, report } = this.#remote.settings;
    for (let lasting: Report | undefined; ;) {
      let failure: unknown;
      try {
        const grant = await this.#attempt(claim, signal);
        if (grant !== null) return grant;
        lasting = undefined;
      } catch (error) {
        signal.throwIfAborted();
        if (!this.#remote.mayPass(error)) throw error;
        (lasting ??= whenLasting(clock, report))(error);
        failure = error;
      }
      noteError(signal, failure);
      line.note(failure);
      await this.#pause.wait(pollMs(this.#remote.settings, failure), signal);
      signal.throwIfAborted();
    }
  }

  async #attempt(claim: Claim, signal: AbortSignal | undefined): Promise<LeaseGrant | null> {
    const remote = this.#remote;
    const { clock, renewDeadlineMs } = remote.settings;
    const acquired = await claim.acquire(signal);
    // A process that was paused reads the answer late, perhaps after a rival has taken over.
    if (acquired === null || clock.now() >= acquired.sentAt + renewDeadlineMs) return null;
    const onReleased = (): void => this.#pause.wake();
    return new LeaseGrant({ ...acquired, remote, claim, abortsOnRelease: this.#abortsOnRelease, onReleased });
  }
}

import type { Cancel } from '../../core/clock.ts';
import { isTemporary } from '../../core/error-meaning.ts';
import { ClosedError, isQuorateError } from '../../core/errors.ts';
import { asInterruption, asReasonOf } from '../../core/interruption.ts';
import { reasonOf } from '../../core/reason.ts';
import type { Report } from '../../core/report.ts';
import { after, sleepInBackground, holdProcessUntil } from '../../core/waiting/index.ts';
import { throttleReports } from '../../engines/client/errors.ts';
import { SessionLostError } from '../coordination/errors.ts';
import type { Fenced } from '../coordination/recipes/fence.ts';
import type { Grant } from '../coordination/recipes/grant.ts';
import type { Acquisition, LeaseClaim } from './claim.ts';
import { tokenOf } from './lease.ts';
import { retryMs } from './options.ts';
import type { RemoteLease } from './remote-lease.ts';

/** The inputs of a {@link LeaseGrant}. */
interface GrantOptions extends Acquisition {
  readonly remote: RemoteLease;
  readonly claim: LeaseClaim;
  /** Whether the signal aborts on a release, too. */
  readonly abortsOnRelease: boolean;
  /** Called after the Lease has been released. */
  readonly onReleased: () => void;
}

/** A Lease that is held. It is renewed in the background until it is released or lost. */
export class LeaseGrant implements Grant {
  readonly key: string;
  readonly token: bigint;
  readonly engine = 'kubernetes';
  readonly isShared = false;
  readonly #options: GrantOptions;
  /** Stops the holder's work. */
  readonly #workController = new AbortController();
  /** Stops the renewals, and the request that is in flight. */
  readonly #renewalController = new AbortController();
  /** No call can be in flight with a signal that was never read, so its reason keeps the outcome `failed`. */
  #wasSignalRead = false;
  #validUntil = 0;
  #cancelExpiry: Cancel = () => {};
  /** The failure since the last successful renewal; `null` if there was none. */
  #outage: { readonly error: unknown; readonly report: Report } | null = null;
  #released: Promise<void> | null = null;

  /** @throws QuorateError with code `no-fencing` */
  constructor(options: GrantOptions) {
    this.key = options.remote.key;
    this.token = tokenOf(this.key, options.lease);
    this.#options = options;
    this.#extend(options.sentAt);
    void this.#keepRenewing();
  }

  get validUntil(): number {
    return this.#validUntil;
  }

  get signal(): AbortSignal {
    this.#wasSignalRead = true;
    return this.#workController.signal;
  }

  requireHeld(): void {
    if (!this.#isHeld()) throw asReasonOf(this.#workController.signal, this.#renewalController.signal.reason);
  }

  /** The fields that a `Fence` checks. */
  toJSON(): Fenced {
    return { engine: this.engine, token: String(this.token), isShared: this.isShared };
  }

  /** Aborts the signal, but keeps renewing: the holder's work may need time to stop. */
  interrupt(reason: unknown): void {
    this.#workController.abort(this.#wasSignalRead ? asInterruption(reason) : reason);
  }

  release(): Promise<void> {
    if (this.#released !== null) return this.#released;
    const { remote, claim, abortsOnRelease, onReleased } = this.#options;
    const retryUntil = this.#validUntil;
    if (this.#isHeld()) this.#stop(new ClosedError(`the Lease ${this.key}`));
    // If the check above found the Lease lost, an abort listener may already have called `release`.
    this.#released ??= holdProcessUntil(remote.settings.clock, releaseClaim(remote, claim, retryUntil)).then(
      onReleased,
    );
    if (abortsOnRelease) this.interrupt(this.#renewalController.signal.reason);
    return this.#released;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /**
   * Whether the Lease is still held. Checks the deadline directly, because the expiry timer fires late after a process
   * pause.
   */
  #isHeld(): boolean {
    if (this.#options.remote.settings.clock.now() >= this.#validUntil) this.#expire();
    return !this.#renewalController.signal.aborted;
  }

  #extend(sentAt: number): void {
    const { clock, renewDeadlineMs } = this.#options.remote.settings;
    this.#validUntil = sentAt + renewDeadlineMs;
    this.#outage = null;
    this.#cancelExpiry();
    this.#cancelExpiry = after(clock, this.#validUntil - clock.now(), () => this.#expire());
  }

  async #keepRenewing(): Promise<void> {
    const { remote, claim } = this.#options;
    const { clock, renewEveryMs } = remote.settings;
    const { signal } = this.#renewalController;
    for (let dueAt = this.#options.sentAt + renewEveryMs, failures = 0; ;) {
      await sleepInBackground(clock, dueAt - clock.now(), signal);
      if (!this.#isHeld()) return;
      const sentAt = clock.now();
      try {
        const isOwn = await claim.renew(signal);
        if (!this.#isHeld()) return;
        if (!isOwn) return this.#lose('it was deleted, or another holder has taken it');
        this.#extend(sentAt);
        [dueAt, failures] = [sentAt + renewEveryMs, 0];
      } catch (error) {
        if (signal.aborted) return;
        // The API server stored other values than were sent, for example through a webhook. Other candidates act on
        // those, and might take over early, so give up the Lease.
        if (isQuorateError(error, 'invalid-config')) return this.#lose(error.message, error);
        this.#recordFailure(error);
        dueAt = clock.now() + retryMs(remote.settings, ++failures);
      }
    }
  }

  /**
   * Records a failed renewal. A transient error is reported only if it persists; a permanent error, such as a missing
   * permission, is reported immediately.
   */
  #recordFailure(error: unknown): void {
    const { clock, report } = this.#options.remote.settings;
    const reportOutage = this.#outage?.report ?? throttleReports(clock, report, isTransient(error) ? undefined : 0);
    this.#outage = { error, report: reportOutage };
    reportOutage(error);
  }

  #expire(): void {
    const cause = this.#outage?.error;
    const detail = cause === undefined ? ', or this process was paused' : ` (${reasonOf(cause)})`;
    this.#lose(`no renewal succeeded within ${this.#options.remote.settings.renewDeadlineMs} ms${detail}`, cause);
  }

  #lose(why: string, cause?: unknown): void {
    if (this.#renewalController.signal.aborted) return;
    const message = `the Lease ${this.key} is lost: ${why}; stop the work, and acquire it again`;
    const error = new SessionLostError(why, { cause, message });
    this.#stop(error);
    this.interrupt(error);
    this.#options.remote.settings.report(asReasonOf(this.#workController.signal, error));
  }

  #stop(reason: unknown): void {
    this.#cancelExpiry();
    this.#validUntil = Math.min(this.#validUntil, this.#options.remote.settings.clock.now());
    this.#renewalController.abort(reason);
  }
}

function isTransient(error: unknown): boolean {
  return isTemporary(error) || isQuorateError(error, 'conflict');
}

/**
 * Releases a claim, retrying until `retryUntil`. If that fails, reports the error and lets the Lease expire. Never
 * rejects, and does not keep the process alive.
 */
export async function releaseClaim(remote: RemoteLease, claim: LeaseClaim, retryUntil: number): Promise<void> {
  const { clock, report } = remote.settings;
  for (let failures = 1; ; failures++) {
    try {
      return await claim.release();
    } catch (error) {
      const backoffMs = retryMs(remote.settings, failures);
      if (!isTransient(error) || clock.now() + backoffMs >= retryUntil) return report(error);
      await sleepInBackground(clock, backoffMs);
    }
  }
}

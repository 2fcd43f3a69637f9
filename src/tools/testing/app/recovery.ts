/**
 * Computes how long a simulated app needs to recover from an injected fault, from the leases and retries that its
 * components declare. Most of a long recovery is skipped as idle time.
 */
import { isTemporary } from '../../../core/error-meaning.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { causesOf } from '../../../core/reason.ts';
import type { Timeline } from '../state/timeline.ts';
import type { SimulatedProcess } from './process.ts';

/**
 * The shortest freeze and the shortest recovery. The app cannot declare the timeouts in the user's own code, and this
 * outlasts the usual ones.
 */
export const MIN_FAULT_MS = 25_000;

/**
 * The last part of a lease or backoff, which is never skipped. It is longer than the timers that stand still during a
 * skip, so a live process always renews its lease in time.
 */
export const UNSKIPPED_MS = 90_000;

/** How many retries of one source count as an indirect effect of faults. Work may fail forever. */
const MAX_INDIRECT_RETRIES = 5;

/** How long after an error a handler may set its backoff timer. That leaves time for a rollback. */
const REACTION_MS = 100;

/** A timer is a backoff if its handler still runs after this time. Otherwise it is a timeout that was not needed. */
const BACKOFF_CHECK_MS = 10_000;

/** Whether a crash, freeze or partition can cause this error. Any other outage is part of the test's fakes. */
function mayFollowFault(error: { readonly name?: unknown; readonly code?: unknown }): boolean {
  if (isQuorateError(error)) return isTemporary(error) && error.code !== 'rate-limited';
  return error.name === 'TimeoutError' || error.code === 'ETIMEDOUT';
}

/** Adds time in which a process can poll for work that has become due, and then do it. */
const withMargin = (ms: number): number => Math.ceil(ms + Math.min(Math.max(ms / 4, 10_000), 60_000));

/** Names the retries of a source after one kind of error. Messages are left out, since they vary between runs. */
const kindOf = (source: string, error: unknown): string =>
  [source, ...causesOf(error).map((cause) => String(Reflect.get(cause, 'code') ?? cause.name))].join(' ');

/** Whether a retry of this kind is still pending at the end of a run without faults. */
export type IsUsualRetry = (kind: string, delayMs: number) => boolean;

/** How `exploreFaults` wants one run to wait. */
export interface RecoverySettings {
  /** Absent under random faults, which have no run to compare with. */
  readonly isUsualRetry?: IsUsualRetry;
  /** How much longer `withFaults` waits, even without a fault. */
  readonly extraWaitMs?: number;
}

export class Recovery {
  readonly settings: RecoverySettings;
  /** The time by which the app will have taken over or retried all work that faults have interrupted. */
  endsAt = 0;
  /** The total time by which long leases and backoffs have delayed `endsAt`. */
  overtimeMs = 0;
  /** The largest `overtimeMs` of any call of `withFaults`. */
  maxOvertimeMs = 0;
  /** Whether a long lease or backoff was not waited for, because `waitForRecovery` is off. */
  wasCutShort = false;
  /** The kinds of retries that were still pending when `withFaults` returned. */
  readonly pendingRetries = new Set<string>();
  /** When the last retry of each kind is due. */
  readonly #retryTimes = new Map<string, number>();
  readonly #timeline: Timeline;
  readonly #indirectRetries = new Map<string, number>();
  /** The process whose call got an injected error, until it schedules a retry or has recovered. */
  #rejected: { readonly owner: SimulatedProcess; readonly at: number; readonly error: Error } | undefined;
  #isActive = false;
  #waits = false;
  #hasLongLease = false;

  constructor(timeline: Timeline, settings: RecoverySettings = {}) {
    this.#timeline = timeline;
    this.settings = settings;
  }

  /** Whether skipped time counts against leases, down to their last `UNSKIPPED_MS`. Otherwise they stand still. */
  get expiresLeases(): boolean {
    return this.#hasLongLease;
  }

  /** Starts or ends the tracking of faults. */
  reset(isActive: boolean, waitForRecovery = false): void {
    const now = this.#timeline.clock.now();
    for (const [kind, dueAt] of this.#retryTimes) if (!isActive && dueAt > now) this.pendingRetries.add(kind);
    this.#isActive = isActive;
    this.#waits = waitForRecovery;
    this.#hasLongLease = false;
    this.#rejected = undefined;
    this.#indirectRetries.clear();
    this.endsAt = this.overtimeMs = 0;
  }

  /** How long a process must be frozen or dead, until others have taken over all its leases. */
  takeoverMs(owner: SimulatedProcess): number {
    return Math.max(MIN_FAULT_MS, ...(this.#waits ? owner.takeoverTimes.map(withMargin) : []));
  }

  /** Records that a process crashes or freezes. */
  expectTakeover(owner: SimulatedProcess): void {
    if (!this.#isActive) return;
    this.#extend(MIN_FAULT_MS);
    for (const ms of owner.takeoverTimes) {
      this.#hasLongLease ||= this.#waits && ms > UNSKIPPED_MS;
      this.#expectWorkIn(ms);
    }
  }

  /** Records that a call of a process gets an injected error. */
  expectFailure(owner: SimulatedProcess, error: Error): void {
    this.#rejected = { owner, at: this.#timeline.clock.now(), error };
    this.#extend(MIN_FAULT_MS);
  }

  /** Waits for a retry if a fault has caused it. */
  expectRetry(owner: SimulatedProcess, source: string, delayMs: number, error: unknown): void {
    const now = this.#timeline.clock.now();
    const kind = kindOf(source, error);
    this.#retryTimes.set(kind, Math.max(this.#retryTimes.get(kind) ?? 0, now + delayMs));
    if (this.endsAt === 0 || delayMs === Infinity) return;
    const isDirect = this.#isDirectRetry(owner, source, delayMs, error);
    if (isDirect && withMargin(delayMs) > MIN_FAULT_MS) this.#rejected = undefined;
    if (isDirect || this.#isIndirectRetry(source, delayMs, error)) this.#expectWorkIn(delayMs);
  }

  /** Waits for a timer that a handler sets right after an injected error: the backoff of the user's own retry. */
  expectTimer(owner: SimulatedProcess, ms: number, isRunning: () => boolean): void {
    const { clock } = this.#timeline;
    if (this.#rejected?.owner !== owner || clock.now() >= this.#rejected.at + REACTION_MS) return;
    if (ms > BACKOFF_CHECK_MS)
      clock.after(BACKOFF_CHECK_MS, () => this.#isActive && isRunning() && this.#expectWorkIn(ms - BACKOFF_CHECK_MS));
  }

  /** Whether a retry follows an injected error. If it also occurs without faults, it must have that error. */
  #isDirectRetry(owner: SimulatedProcess, source: string, delayMs: number, error: unknown): boolean {
    if (this.#rejected?.owner !== owner || this.#timeline.clock.now() >= this.#rejected.at + MIN_FAULT_MS) return false;
    if (error === undefined || causesOf(error).includes(this.#rejected.error)) return true;
    return !this.settings.isUsualRetry?.(kindOf(source, error), delayMs);
  }

  /**
   * Whether a retry is a later effect of a fault. Without a run to compare with, only a timeout or an outage counts,
   * or a failure whose error is unknown.
   */
  #isIndirectRetry(source: string, delayMs: number, error: unknown): boolean {
    const isUnusual =
      this.settings.isUsualRetry === undefined
        ? error === undefined || causesOf(error).some(mayFollowFault)
        : !this.settings.isUsualRetry(kindOf(source, error), delayMs);
    if (!isUnusual) return false;
    const count = (this.#indirectRetries.get(source) ?? 0) + 1;
    this.#indirectRetries.set(source, count);
    return count <= MAX_INDIRECT_RETRIES;
  }

  #expectWorkIn(ms: number): void {
    const doneInMs = withMargin(ms);
    if (!this.#waits) return void (this.wasCutShort ||= doneInMs > MIN_FAULT_MS);
    this.#timeline.preventSkipsBefore(doneInMs, doneInMs - ms + UNSKIPPED_MS);
    this.#extend(doneInMs);
  }

  #extend(ms: number): void {
    const now = this.#timeline.clock.now();
    this.overtimeMs += Math.max(now + ms - Math.max(this.endsAt, now + MIN_FAULT_MS), 0);
    this.maxOvertimeMs = Math.max(this.maxOvertimeMs, this.overtimeMs);
    this.endsAt = Math.max(this.endsAt, now + ms);
  }
}

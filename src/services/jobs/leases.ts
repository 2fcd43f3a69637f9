/**
 * Lease renewal for a worker. Each attempt at a job is a `JobRun`, which holds a lease on the job until its result is
 * stored or the lease is lost.
 */
import { reasonOf } from '../../core/reason.ts';
import type { Report } from '../../core/report.ts';
import {
  Batch,
  Deadlines,
  exponentialMs,
  sleepInBackground,
  retryForever,
  onLeaseSkip,
} from '../../core/waiting/index.ts';
import { markAsMaintenance } from '../../engines/client/engine-calls.ts';
import { ATTEMPT_MS, BACK_OFF } from '../engine-client/link.ts';
import type { Claim, Claimed, Exchanged, Settlement } from './engine.ts';
import type { JobsLink } from './link.ts';
import { leaseLost, type JobRun } from './run.ts';
import { maxBatchOf } from './values.ts';

/** The minimum timeout for a write to the engine, however short the lease. */
const MIN_ATTEMPT_MS = 1000;

/**
 * After the event loop was blocked, an expired lease gets this grace period to be renewed. It is split into several
 * sleeps, so that it spans several event-loop turns.
 */
const EXPIRY_GRACE = { pauses: 10, pauseMs: 50 };

/** How often an attempt that has ended checks whether the transaction of its `Queue.complete` has ended too. */
const COMPLETION_POLL_MS = 50;

interface Settings {
  readonly link: JobsLink;
  readonly queue: string;
  readonly ttlMs: number;
  readonly report: Report;
  /** Aborts when the worker abandons its pending writes. */
  readonly signal: AbortSignal;
}

const RECLAIMED_REASON = 'the job was started again, or removed';

/** A queued update of a job attempt (a run). */
interface PendingWrite {
  readonly run: JobRun;
  /** Whether the attempt still held the job's lease. Set when the engine responds. */
  heldLease: boolean;
  /** Whether the update was not sent, because the transaction that completes the job is still open. */
  isPostponed?: boolean;
}

/** A claim that waits to be sent with the next writes. */
interface PendingClaim {
  readonly createClaim: () => Claim;
  readonly resolve: (claimed: Claimed | null) => void;
}

/** The engine's response, with the time at which the request was sent. */
interface SettleResult extends Exchanged {
  readonly sentAt: number;
  /** The reason to report for runs that lost their job. */
  readonly lossReason: string;
}

/**
 * Renews the leases of one worker's runs (attempts at jobs), and writes their progress and results in batches. An
 * exchange is one request that carries both these writes and a claim for new jobs.
 */
export class Leases {
  readonly #settings: Settings;
  /** The runs that may still own their job, by job id. */
  readonly #runs = new Map<string, JobRun>();
  readonly #batch: Batch<PendingWrite>;
  readonly #deadlines: Deadlines<JobRun>;
  /** The engine's last error; cleared by its next response. */
  #lastError: unknown;
  /** When the next renewal tick is due, and how late the last one was. */
  #tick = { dueAt: Infinity, lateMs: 0 };
  #isRenewing = false;
  /** Whether a renewal of all runs is waiting to be sent. */
  #isRenewingAll = false;
  /** The search for cancelled jobs, with whether another one was requested meanwhile. */
  #search: { isOutdated: boolean } | undefined;
  /** Whether a finished run's result is waiting to be sent. */
  #hasPendingResult = false;
  #pendingClaim: PendingClaim | undefined;

  constructor(settings: Settings) {
    const { clock } = settings.link;
    const maxBatch = maxBatchOf(settings.link.engine);
    this.#settings = settings;
    this.#batch = new Batch(maxBatch, (writes) => this.#send(writes), { clock, weightOf: ({ run }) => run.weight });
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#runs.size,
      isOpen: (run, deadline) => this.#isTracked(run) && run.validUntil === deadline,
      expire: (run) => void this.#expire(run),
    });
    onLeaseSkip(clock, () => this.#runs.forEach((run) => void this.write(run)));
    void this.#renewLoop();
  }

  /** Keeps renewing a run's lease until its result is stored. */
  hold(run: JobRun): void {
    const { id } = run.stored;
    const previous = this.#runs.get(id);
    if (previous !== undefined && this.#explainsAbsence(previous)) this.#markCompleted(previous);
    else previous?.release(leaseLost(id, RECLAIMED_REASON));
    this.#runs.set(id, run);
    this.#deadlines.add(run, run.validUntil);
  }

  /** Sends a run's progress or result. Resolves with whether the run still owned its job. Never rejects. */
  async write(run: JobRun): Promise<boolean> {
    const write: PendingWrite = { run, heldLease: false };
    const isResult = run.nextState !== undefined;
    this.#hasPendingResult ||= isResult;
    await this.#batch.add(write);
    const { link, signal } = this.#settings;
    if (write.isPostponed !== true || !isResult || signal.aborted) return write.heldLease;
    await sleepInBackground(link.clock, COMPLETION_POLL_MS, signal);
    return this.write(run);
  }

  /** Whether a claim can share a request with pending results. */
  get canExchange(): boolean {
    return this.#hasPendingResult && this.#settings.link.engine.exchange !== undefined;
  }

  /**
   * Piggybacks a claim for new jobs on the next batch of writes, without retrying it. Resolves with `null` if the claim
   * got no response. Call it only if {@link canExchange}.
   */
  exchange(createClaim: () => Claim): Promise<Claimed | null> {
    return new Promise((resolve) => (this.#pendingClaim = { createClaim, resolve }));
  }

  /** Renews expired leases. Await it before a claim, or the worker would reclaim its own running jobs. */
  renewExpired(): Promise<unknown> {
    return Promise.all(this.#expiringWithin(0).map((run) => this.write(run)));
  }

  /** Learns which jobs were cancelled, from the answers to renewals. Never rejects. */
  async findCancelled(): Promise<void> {
    const { link, queue, signal } = this.#settings;
    const { engine } = link;
    if (engine.stillRunning === undefined || this.#runs.size === 0) return this.#renewAll();
    if (this.#search !== undefined) return void (this.#search.isOutdated = true);
    // Read first, since an engine without notifications asks for this at every poll.
    const search = (this.#search = { isOutdated: false });
    const runs = [...this.#runs.values()];
    const held = runs.map((run) => run.held);
    const answers = await link
      .attempt(signal, (signal) => engine.stillRunning!(queue, held, { signal }))
      .catch(() => []); // the renewals report the error
    for (const [index, run] of runs.entries())
      if (answers[index] !== true && run.nextState === undefined) void this.write(run);
    this.#search = undefined;
    if (search.isOutdated) return this.findCancelled();
  }

  #renewAll(): void {
    if (this.#isRenewingAll) return;
    this.#isRenewingAll = this.#runs.size > 0;
    for (const run of this.#runs.values()) void this.write(run);
  }

  #expiringWithin(ms: number): JobRun[] {
    const until = this.#settings.link.clock.now() + ms;
    return [...this.#runs.values()].filter(({ validUntil }) => validUntil <= until);
  }

  #isTracked(run: JobRun): boolean {
    return this.#runs.get(run.stored.id) === run;
  }

  async #renewLoop(): Promise<void> {
    const { link, ttlMs, signal } = this.#settings;
    const { clock } = link;
    while (!signal.aborted) {
      this.#tick = { dueAt: clock.now() + ttlMs / 6, lateMs: clock.now() - this.#tick.dueAt };
      await sleepInBackground(clock, ttlMs / 6, signal);
      if (this.#isRenewing) continue;
      const due = this.#expiringWithin((ttlMs * 2) / 3);
      this.#isRenewing = true;
      void Promise.all(due.map((run) => this.write(run))).then(() => (this.#isRenewing = false));
    }
    this.#deadlines.close();
  }

  /**
   * Aborts the handler of a run whose lease has expired. A handler that never read its signal cannot be stopped, so the
   * engine decides whether its result counts.
   */
  async #expire(run: JobRun): Promise<void> {
    const { link, signal } = this.#settings;
    const expiry = leaseLost(run.stored.id, this.#expiryReason());
    run.leaseError = expiry;
    const pauses = this.#blockedMs() > 0 ? EXPIRY_GRACE.pauses : 0;
    for (let count = 0; count < pauses; count++) await sleepInBackground(link.clock, EXPIRY_GRACE.pauseMs, signal);
    if (run.leaseError !== expiry || run.isStored) return;
    run.isOverdue = true;
    if (run.hasSignal) run.abort(expiry);
  }

  /** How long the event loop has just been blocked; 0 if that was too short to cost a lease. */
  #blockedMs(): number {
    const { link, ttlMs } = this.#settings;
    const blockedMs = Math.max(this.#tick.lateMs, link.clock.now() - this.#tick.dueAt);
    return blockedMs >= ttlMs / 3 ? blockedMs : 0;
  }

  #expiryReason(): string {
    const { ttlMs } = this.#settings;
    const blockedMs = this.#blockedMs();
    if (blockedMs > 0) {
      const remedy = 'move long computations to a worker thread, or raise ttlMs';
      return `the event loop was blocked or the process frozen for ${Math.round(blockedMs)} ms; ${remedy}`;
    }
    if (this.#lastError === undefined) return `the engine did not renew it within ${ttlMs} ms`;
    return `it was not renewed within ${ttlMs} ms: ${reasonOf(this.#lastError)}`;
  }

  async #send(writes: readonly PendingWrite[]): Promise<void> {
    const { ttlMs } = this.#settings;
    const pendingClaim = this.#pendingClaim;
    this.#pendingClaim = undefined;
    this.#hasPendingResult = false;
    this.#isRenewingAll = false;
    if (writes.some(({ run }) => run.completion !== undefined)) await this.#checkCompletions(writes);
    const sent = writes.filter(({ run, isPostponed }) => this.#isTracked(run) && isPostponed !== true);
    const runs = [...new Set(sent.map(({ run }) => run))];
    if (runs.length === 0) return pendingClaim?.resolve(null);
    const settlements = runs.map((run) => run.takeSettlement(ttlMs));
    const { answers, claimed, sentAt, lossReason } = await this.#settle(settlements, pendingClaim);
    // A completion that has overtaken a write is the reason for its refusal.
    const refused = runs.filter((run, index) => answers[index] === false && run.completion !== undefined);
    if (refused.length > 0) await this.#checkCompletions(refused.map((run) => ({ run, heldLease: false })));
    for (const [index, run] of runs.entries()) {
      const answer = answers[index] ?? false;
      run.wasExchanged = claimed !== null;
      if (run.completion === 'committed') continue;
      if (typeof answer === 'string') run.cancel(answer);
      if (answer === false) this.#lose(run, lossReason);
      else if (settlements[index]!.type === 'renew') this.#extend(run, sentAt + ttlMs);
      else run.isStored = true;
      if (this.#isTracked(run) && (run.isStored || answer === false)) this.#runs.delete(run.stored.id);
    }
    for (const write of sent) write.heldLease = write.run.isStored || this.#isTracked(write.run);
    this.#lastError = undefined;
    pendingClaim?.resolve(claimed);
  }

  /**
   * Finds out whether the calls of `Queue.complete` were committed. An open transaction has locked its job, so a write
   * to that job is postponed: it would hold up the whole batch.
   */
  async #checkCompletions(writes: readonly PendingWrite[]): Promise<void> {
    const { link, queue } = this.#settings;
    const checked = writes.filter(({ run }) => run.completion !== undefined && this.#isTracked(run));
    if (checked.length === 0) return;
    const held = checked.map(({ run }) => run.held);
    const states = await this.#retry((timeoutMs) =>
      link.attempt(
        this.#settings.signal,
        (signal) => link.engine.completionStates!(queue, held, { signal: markAsMaintenance(signal) }),
        timeoutMs,
      ),
    ).catch(() => []); // the worker has ended, so the write fails too
    for (const [index, write] of checked.entries()) {
      const state = states[index];
      write.isPostponed = state === 'open';
      if (state === 'committed' || (state === 'gone' && this.#explainsAbsence(write.run)))
        this.#markCompleted(write.run);
    }
  }

  /** Whether a job that is gone was completed and then deleted. During the lease, no other worker can have taken it. */
  #explainsAbsence(run: JobRun): boolean {
    return run.completion === 'written' && this.#settings.link.clock.now() < run.validUntil;
  }

  #markCompleted(run: JobRun): void {
    run.completion = 'committed';
    run.isStored = true;
    if (this.#isTracked(run)) this.#runs.delete(run.stored.id);
  }

  #extend(run: JobRun, validUntil: number): void {
    run.validUntil = validUntil;
    run.leaseError = undefined;
    run.isOverdue = false;
    this.#deadlines.add(run, validUntil);
  }

  #lose(run: JobRun, reason: string): void {
    const isLate = this.#settings.link.clock.now() >= run.validUntil;
    run.release(run.leaseError ?? leaseLost(run.stored.id, isLate ? this.#expiryReason() : reason));
  }

  /** Sends settlements until the engine answers or the worker aborts. */
  async #settle(settlements: readonly Settlement[], pendingClaim: PendingClaim | undefined): Promise<SettleResult> {
    const { link, queue, signal } = this.#settings;
    const { clock, engine } = link;
    let attempts = 0;
    const attempt = async (timeoutMs: number | undefined) => {
      const sentAt = clock.now();
      // After a failure the worker retries its claim separately, so that a failing claim cannot block writes.
      const mayClaim = attempts++ === 0 && pendingClaim !== undefined && this.#expiringWithin(0).length === 0;
      if (!mayClaim) pendingClaim?.resolve(null);
      const claim = mayClaim ? pendingClaim.createClaim() : null;
      const isMaintenance = claim === null || settlements.some(({ type }) => type === 'renew');
      const request = (signal: AbortSignal): Promise<Exchanged> =>
        engine.exchange?.(queue, settlements, claim, { signal }) ??
        engine.settle(queue, settlements, { signal }).then((answers) => ({ answers, claimed: null }));
      return {
        ...(await link.attempt(
          signal,
          (attemptSignal) => request(isMaintenance ? markAsMaintenance(attemptSignal) : attemptSignal),
          timeoutMs,
        )),
        sentAt,
        lossReason: RECLAIMED_REASON,
      };
    };
    return this.#retry(attempt).catch((error: unknown) => ({
      answers: [],
      claimed: null,
      sentAt: 0,
      lossReason: reasonOf(error),
    }));
  }

  /**
   * Retries a request until it succeeds or the worker aborts. The timeout is short enough to retry a hung request
   * before the leases expire.
   */
  #retry<Result>(request: (timeoutMs: number | undefined) => Promise<Result>): Promise<Result> {
    const { link, ttlMs, report, signal } = this.#settings;
    const { clock, random } = link;
    let failures = 0;
    const attempt = (): Promise<Result> => {
      const shortMs = exponentialMs(Math.max(MIN_ATTEMPT_MS, ttlMs / 4), failures++);
      // `undefined` selects the link's timeout, which grows on a slow network.
      return request(shortMs < ATTEMPT_MS ? shortMs : undefined);
    };
    const maxBackoffMs = Math.min(BACK_OFF.maxBackoffMs, ttlMs / 6);
    const retryOptions = { ...BACK_OFF, maxBackoffMs, clock, random, signal };
    return retryForever(retryOptions, attempt, (error) => report((this.#lastError = error)));
  }
}

/**
 * Claims jobs in a transaction. In the schema (`tables.ts`), `line` is a job's `queue/key`, and `standing` is its
 * position within that key. `tier` (a rank) and `moment` (a timestamp) order the jobs in a stage. A job is `BEHIND`
 * until it is the next of its key, and `HELD` while that key is at `keyConcurrency`. A wake-up row makes the next claim
 * recheck a key.
 */
import { numberOrNull, raw, sql, type Sql } from '../../../engines/sql/template.ts';
import { KEY_FULL_DELAY_MS } from '../engine-parts.ts';
import { MAX_RESPONSE_BYTES, MAX_BATCH, type Claim, type JobLimits } from '../engine.ts';
import { Buckets } from './buckets.ts';
import { ENTRY_COLUMNS, type JobEntry } from './rows.ts';
import type { JobChange, JobSession } from './session.ts';
import { DELAYED, HELD, positionOf, READY, RUNNING, STARTED, THROTTLED, qualify } from './tables.ts';
import { allocateSerials, nextToken } from './tokens.ts';
import { selectHeld, selectWakeups, readKeyHeads, readQueuedByKey, processWakeups, type KeyHead } from './wakeups.ts';

/** The jobs that a claim has started, with their rows as they were before the claim. */
interface StartedJobs {
  readonly entries: readonly JobEntry[];
  /** The `seq` of the jobs whose lease had expired. */
  readonly expiredSeqs: ReadonlySet<number>;
  /** The serial numbers for the fencing tokens of keyed jobs, by `seq`. */
  readonly serials: ReadonlyMap<number, number>;
  readonly nextInMs: number | null;
}

const NO_JOBS: StartedJobs = { entries: [], expiredSeqs: new Set(), serials: new Map(), nextInMs: null };

/** The delay before the next claim when other transactions have locked the ready jobs. */
export const LOCKED_RETRY_MS = 10;

/**
 * How long a retried claim's deduplication row (its receipt) is kept. During this time, the original request cannot
 * start jobs if it arrives late.
 */
const RECEIPT_MS = 86_400_000;

/** How many batches a claim reads at most, when per-key limits postpone the jobs that it finds. */
const MAX_ROUNDS = 8;

const ONE_MORE_ATTEMPT = raw('attempts + 1');

/** Whether the queue has limits that require claims to be serialized. */
export function hasLimits({ concurrency, rate, keyConcurrency = 1, keyRate }: JobLimits): boolean {
  return (concurrency ?? rate ?? keyRate) !== undefined || keyConcurrency > 1;
}

/** The longest time for which the key rate limit can postpone a job. */
function longestWaitMs({ keyRate }: JobLimits): number {
  return keyRate === undefined ? 0 : Math.ceil(keyRate.windowMs / keyRate.limit);
}

/**
 * The condition for jobs that are throttled beyond {@link longestWaitMs}, by a rate that has since been raised or
 * removed.
 */
function isOverThrottled(session: JobSession, limits: JobLimits): Sql {
  return sql`AND tier = ${THROTTLED} AND moment > ${session.now} + ${longestWaitMs(limits)}`;
}

/** The work that a claim would find in a queue, and when more becomes due. `Infinity` means never. */
interface QueueSummary {
  readonly now: number;
  readonly isPaused: boolean;
  /** Whether wake-up rows (the table `notes`) or held jobs are waiting to be processed. */
  readonly hasWakeups: boolean;
  readonly hasReady: boolean;
  readonly dueAt: number;
  readonly throttledUntil: number;
  readonly hasOverThrottled: boolean;
  readonly leaseEndsAt: number;
  /** The number of running jobs. It is counted only under a `concurrency` limit. */
  readonly running: number;
}

/**
 * Reads a queue's summary, without taking a lock.
 *
 * @param leasesAfter - `leaseEndsAt` ignores the leases that end at or before this time
 */
export async function readSummary(
  session: JobSession,
  queue: string,
  limits: JobLimits,
  leasesAfter = -1,
): Promise<QueueSummary> {
  const { concurrency, keyConcurrency = 1 } = limits;
  const earliestTimeSql = (stage: number, condition?: Sql): Sql => session.firstTime(queue, stage, condition);
  const [row] = await session.run`SELECT ${session.now} AS now,
    (SELECT paused FROM ${session.table('queues')} WHERE queue = ${queue}) AS paused,
    ${session.count(selectWakeups(session, queue, 1))} + ${keyConcurrency > 1 ? session.count(selectHeld(session, queue, keyConcurrency, 1)) : 0} AS notes,
    ${earliestTimeSql(DELAYED, sql`AND tier = ${THROTTLED}`)} AS throttled, ${earliestTimeSql(DELAYED, isOverThrottled(session, limits))} AS over_throttled,
    ${earliestTimeSql(READY)} AS ready, ${earliestTimeSql(DELAYED, raw('AND tier = 0'))} AS due, ${earliestTimeSql(RUNNING, sql`AND tier = 0 AND moment > ${leasesAfter}`)} AS lease,
    ${concurrency === undefined ? 0 : session.count(session.first(concurrency, session.selectByStage(raw('seq'), queue, RUNNING)))} AS running`;
  return {
    now: Number(row!['now']),
    isPaused: Number(row!['paused']) === 1,
    hasWakeups: Number(row!['notes']) > 0,
    hasReady: row!['ready'] !== null,
    dueAt: numberOrNull(row!['due']) ?? Infinity,
    throttledUntil: numberOrNull(row!['throttled']) ?? Infinity,
    hasOverThrottled: numberOrNull(row!['over_throttled']) !== null,
    leaseEndsAt: numberOrNull(row!['lease']) ?? Infinity,
    running: Number(row!['running']),
  };
}

/** How long until a job may start, if the rates allow it. */
export function msUntilClaimable(summary: QueueSummary, { concurrency = Infinity }: JobLimits): number {
  const { now, isPaused, hasWakeups, hasReady, hasOverThrottled, dueAt, throttledUntil, leaseEndsAt, running } =
    summary;
  if (isPaused) return Infinity;
  const freeAt = hasWakeups || hasReady || hasOverThrottled ? now : Math.min(dueAt, throttledUntil);
  const waitingAt = running >= concurrency ? Infinity : freeAt;
  return Math.max(0, Math.min(waitingAt, leaseEndsAt) - now);
}

/**
 * The key of a claim's receipt: a row in the `rates` table that deduplicates retries of the claim. Each request writes
 * it before starting jobs.
 */
export const receiptKeyOf = (queue: string, claim: Claim): string => `claim:${qualify(queue, claim.id)}`;

/**
 * Serves a claim at most once, in a transaction. Its requests are serialized by the lock on its receipt row: a retry
 * sees the jobs of an earlier request, and a first request that arrives after its retry starts nothing.
 */
export async function startOnce(session: JobSession, queue: string, claim: Claim): Promise<StartedJobs> {
  const receiptKey = receiptKeyOf(queue, claim);
  if (claim.isRepeat) {
    await session.upsert('rates', 'line', 'full_at', [
      { line: receiptKey, queue, full_at: sql`${session.now} + ${RECEIPT_MS}` },
    ]);
    const entries = await reclaim(session, queue, claim);
    if (entries.length > 0)
      return { ...NO_JOBS, entries, serials: await allocateSerials(session, queue, entries), nextInMs: 0 };
  } else {
    await session.upsert('rates', 'line', 'queue', [{ line: receiptKey, queue, full_at: 0 }]);
    const repeats =
      await session.run`SELECT line FROM ${session.table('rates', 'PRIMARY')} WHERE line = ${receiptKey} AND full_at > 0`;
    if (repeats.length > 0) return NO_JOBS;
  }
  return start(session, queue, claim);
}

/** Renews and returns the jobs that are already running under this claim. */
export async function reclaim(session: JobSession, queue: string, claim: Claim): Promise<readonly JobEntry[]> {
  const running = await session.entries(
    session.selectByStage(session.entryColumns, queue, RUNNING, sql`AND claim = ${claim.id}`),
  );
  const locked = await session.find(
    running.map(({ path }) => path),
    'wait',
  );
  const stillOwned = running.filter(
    ({ path }) => locked.get(path)?.claim === claim.id && locked.get(path)!.stage === RUNNING,
  );
  const moment = sql`${session.now} + ${Math.ceil(claim.ttlMs)}`;
  await session.update(stillOwned.map(({ seq }) => ({ seq, moment })));
  return stillOwned;
}

/** Starts jobs, in a transaction. Only a claim with limits waits for the lock of its queue. */
export async function start(session: JobSession, queue: string, claim: Claim): Promise<StartedJobs> {
  const { limits } = claim;
  const isLocked = hasLimits(limits) && (await session.lockQueue(queue, 'wait'));
  const summary = await readSummary(session, queue, limits);
  const { now } = summary;
  if (summary.isPaused) return NO_JOBS;
  if (summary.hasWakeups && (isLocked || (await session.lockQueue(queue, 'skip'))))
    await processWakeups(session, queue, limits.keyConcurrency ?? 1, now);
  const isDueInTier = (tier: number): Sql => sql`AND tier = ${tier} AND moment <= ${now}`;
  const lockBatch = (stage: number, columns: Sql, condition: Sql): Promise<JobEntry[]> =>
    session.entries(session.first(MAX_BATCH, session.selectByStage(columns, queue, stage, condition), 'skip'));
  const makeReady = async (condition: Sql): Promise<void> => {
    const due = await lockBatch(DELAYED, ENTRY_COLUMNS, condition);
    await session.update(
      due.map(({ seq, priority, moment }) => ({ seq, stage: READY, tier: -priority, moment: Math.min(moment, now) })),
    );
  };
  if (summary.dueAt <= now) await makeReady(isDueInTier(0));
  if (summary.throttledUntil <= now) await makeReady(isDueInTier(THROTTLED));
  if (summary.hasOverThrottled) await makeReady(isOverThrottled(session, limits));
  const selector = new JobSelector(session, queue, claim, summary);
  await selector.takeExpired(
    summary.leaseEndsAt <= now ? await lockBatch(RUNNING, session.entryColumns, isDueInTier(0)) : [],
  );
  for (let round = 0; round < MAX_ROUNDS && (await selector.takeReady()); round++);
  return selector.end();
}

/** Selects the jobs for one claim within the queue's limits, and buffers the resulting writes. */
class JobSelector {
  readonly #session: JobSession;
  readonly #queue: string;
  readonly #claim: Claim;
  readonly #now: number;
  readonly #buckets: Buckets;
  readonly #selectedJobs: JobEntry[] = [];
  readonly #changes: JobChange[] = [];
  /** The taken jobs that are not written yet. */
  readonly #unwrittenStarts: JobEntry[] = [];
  readonly #serials = new Map<number, number>();
  /** The keys that need a wake-up row, because their next job was moved to `HELD`. */
  readonly #keysToWake = new Set<string>();
  /** The free slots of keys that have more started jobs than a lowered `keyConcurrency` allows. */
  readonly #keySlots = new Map<string | null, number>();
  /** How many more jobs the queue's `concurrency` allows. */
  #freeSlots: number;
  #bytes = 0;
  /** The shortest time that a job with an expired lease must wait for its key's limits. */
  #expiredWaitMs = Infinity;

  constructor(session: JobSession, queue: string, claim: Claim, { now, running }: QueueSummary) {
    this.#session = session;
    this.#queue = queue;
    this.#claim = claim;
    this.#now = now;
    this.#buckets = new Buckets(session, queue, claim.limits, now);
    this.#freeSlots = (claim.limits.concurrency ?? Infinity) - running;
  }

  /** How many more jobs this claim may take, given `maxJobs`, the response size and the queue's rate. */
  get #remainingJobs(): number {
    return this.#bytes > MAX_RESPONSE_BYTES || this.#buckets.waitMs > 0
      ? 0
      : this.#claim.maxJobs - this.#selectedJobs.length;
  }

  /** Reads the heads of the jobs' keys, and counts the free slots of the keys that are over their limit. */
  async #readKeyHeads(entries: readonly JobEntry[]): Promise<Map<string, KeyHead>> {
    const [session, { keyConcurrency = 1 }] = [this.#session, this.#claim.limits];
    const heads = await readKeyHeads(session, keysOf(entries));
    const overLimit = [...heads.keys()].filter((line) => heads.get(line)!.started > keyConcurrency);
    // Counting requires the queue lock. This claim already holds job locks, so waiting for it could deadlock.
    const isLocked = overLimit.length > 0 && (await session.lockQueue(this.#queue, 'skip'));
    for (const [line, { leases }] of await readKeyHeads(session, overLimit))
      this.#keySlots.set(line, isLocked ? keyConcurrency - leases.filter((end) => end > this.#now).length : 0);
    return heads;
  }

  #isKeyFull({ line, standing }: JobEntry): boolean {
    return standing === STARTED && (this.#keySlots.get(line) ?? 1) <= 0;
  }

  /** Takes jobs whose lease has expired. They already count towards `concurrency`. */
  async takeExpired(expired: readonly JobEntry[]): Promise<void> {
    await this.#buckets.read(keysOf(expired));
    await this.#readKeyHeads(expired);
    for (const entry of expired) {
      const waitMs = this.#isKeyFull(entry) ? KEY_FULL_DELAY_MS : this.#buckets.waitMsOf(entry.line);
      if (waitMs === 0 && this.#remainingJobs > 0) this.#selectJob(entry);
      else this.#expiredWaitMs = Math.min(this.#expiredWaitMs, waitMs);
    }
  }

  /** Takes the first ready jobs, and returns whether any had to be postponed. */
  async takeReady(): Promise<boolean> {
    const [session, { keyConcurrency = 1 }] = [this.#session, this.#claim.limits];
    const limit = Math.min(this.#remainingJobs, this.#freeSlots);
    if (limit <= 0) return false;
    await this.#write();
    const ready = await session.entries(
      session.first(limit, session.selectByStage(session.entryColumns, this.#queue, READY), 'skip'),
    );
    const unstartedKeys = keysOf(ready.filter(({ standing }) => standing !== STARTED));
    const heads = await this.#readKeyHeads(ready);
    const depth = Math.min(keyConcurrency, limit) - 1;
    const queued = await readQueuedByKey(session, depth > 0 ? unstartedKeys : [], depth, session.entryColumns);
    await this.#buckets.read(keysOf(ready));
    let hasPostponed = false;
    while (ready.length > 0 && Math.min(this.#remainingJobs, this.#freeSlots) > 0) {
      const entry = ready.shift()!;
      const { seq, line } = entry;
      if (this.#isKeyFull(entry)) {
        this.#changes.push({ seq, stage: DELAYED, tier: 0, moment: this.#now + KEY_FULL_DELAY_MS });
        hasPostponed = true;
        continue;
      }
      const head = line === null || entry.standing === STARTED ? undefined : heads.get(line)!;
      const waitMs = this.#buckets.waitMsOf(line);
      const isHeld = head !== undefined && head.started >= keyConcurrency;
      if (isHeld || waitMs > 0) {
        if (entry.stage !== READY) continue; // still `BEHIND`; its key's wake-up row will unblock it
        this.#changes.push(
          isHeld
            ? { seq, stage: HELD, tier: head.started }
            : {
                seq,
                stage: DELAYED,
                tier: THROTTLED,
                moment: this.#now + Math.min(waitMs, longestWaitMs(this.#claim.limits)),
              },
        );
        if (isHeld) this.#keysToWake.add(line!);
        hasPostponed = true;
        continue;
      }
      this.#selectJob(entry);
      this.#freeSlots--;
      if (head === undefined) continue;
      head.started++;
      this.#addSuccessor(queued.get(line!)?.shift(), ready);
    }
    return hasPostponed;
  }

  /** Inserts the successor of a started job into `ready` by priority, if it is due. */
  #addSuccessor(entry: JobEntry | undefined, ready: JobEntry[]): void {
    if (entry === undefined) return;
    const { stage, tier } = positionOf(entry, this.#now, this.#now);
    if (stage !== READY) return;
    const before = ready.findIndex((other) => other.priority < -tier);
    ready.splice(before === -1 ? ready.length : before, 0, entry);
  }

  #selectJob(entry: JobEntry): void {
    const slots = this.#keySlots.get(entry.line);
    if (slots !== undefined) this.#keySlots.set(entry.line, slots - 1);
    this.#unwrittenStarts.push(entry);
    this.#buckets.charge(entry.line);
    this.#selectedJobs.push(entry);
    this.#bytes += entry.bytes;
  }

  async #write(): Promise<void> {
    const { id: claim, ttlMs } = this.#claim;
    const entries = this.#unwrittenStarts.splice(0);
    for (const [seq, number] of await allocateSerials(this.#session, this.#queue, entries))
      this.#serials.set(seq, number);
    const keylessToken = nextToken(this.#session);
    const starts = entries.map(({ seq, line }) => ({
      seq,
      stage: RUNNING,
      tier: 0,
      moment: this.#now + Math.ceil(ttlMs),
      standing: STARTED,
      claim,
      attempts: ONE_MORE_ATTEMPT,
      token: line === null ? keylessToken : nextToken(this.#session, this.#serials.get(seq)),
    }));
    await this.#session.update([...this.#changes.splice(0), ...starts]);
  }

  /** Flushes the remaining writes, and returns the claim's result. */
  async end(): Promise<StartedJobs> {
    const [session, queue, { limits }] = [this.#session, this.#queue, this.#claim];
    const hasWorked = this.#selectedJobs.length + this.#changes.length > 0;
    await this.#write();
    await session.insert(
      'notes',
      Array.from(this.#keysToWake, (line) => ({ queue, line, moment: this.#now })),
    );
    await this.#buckets.write();
    const summary = await readSummary(session, queue, limits, this.#expiredWaitMs === Infinity ? -1 : this.#now);
    const waitMs = Math.max(Math.min(msUntilClaimable(summary, limits), this.#expiredWaitMs), this.#buckets.waitMs);
    const expiredSeqs = new Set(this.#selectedJobs.filter(({ stage }) => stage === RUNNING).map(({ seq }) => seq));
    return {
      entries: this.#selectedJobs,
      expiredSeqs,
      serials: this.#serials,
      nextInMs: waitMs === Infinity ? null : waitMs || (hasWorked ? 0 : LOCKED_RETRY_MS),
    };
  }
}

const keysOf = (entries: readonly JobEntry[]): string[] => [...new Set(entries.flatMap(({ line }) => line ?? []))];

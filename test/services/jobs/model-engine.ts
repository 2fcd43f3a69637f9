import { ClosedError, type Clock } from '../../../src/entries/core.ts';
import type * as Seam from '../../../src/entries/jobs.ts';
import { MAX_RESPONSE_BYTES, MAX_BATCH, queueFull } from '../../../src/services/jobs/engine.ts';

type Mutable<Value> = { -readonly [Name in keyof Value]: Value[Name] };

interface Row {
  readonly job: Mutable<Seam.StoredJob>;
  /** Sequence number, assigned when the job is added and again when it finishes. */
  order: number;
  hasStarted: boolean;
  /** When the job stopped being blocked by its key; `null` while it is blocked. */
  freeSince: number | null;
  claim: string | null;
  leaseUntil: number;
  readonly outcomes: (Seam.ChildOutcome | undefined)[];
  readonly parent: { readonly row: Row; readonly index: number } | null;
}

class QueueData {
  readonly rows = new Map<string, Row>();
  readonly schedules = new Map<string, string>();
  /** When each rate limit bucket will be full again, by window and key. */
  readonly fullAt = new Map<string, number>();
  isPaused = false;
}

const isUnfinished = ({ job }: Row): boolean => job.state === 'waiting' || job.state === 'running';

function bytesOf(item: object): number {
  return Object.values(item).reduce(
    (sum: number, text) => sum + (typeof text === 'string' ? Buffer.byteLength(text) : 0),
    0,
  );
}

/** Returns the items up to and including the first that exceeds `MAX_RESPONSE_BYTES`. */
function takeWithinLimit<Item extends object>(items: readonly Item[]): Item[] {
  let bytesLeft = MAX_RESPONSE_BYTES;
  return items.filter((item) => bytesLeft >= 0 && Number.isFinite((bytesLeft -= bytesOf(item))));
}

/**
 * A minimal engine that scans all jobs on every call. It is the reference for the real engines, and worker tests run on
 * it.
 */
export class ModelEngine implements Seam.JobEngine {
  readonly name = 'the model';
  readonly caps = { wakes: true, transactions: false, exactMaxJobs: true };
  readonly #clock: Clock;
  readonly #reopensParents: boolean;
  readonly #queues = new Map<string, QueueData>();
  readonly #watchers = new Set<() => void>();
  #order = 0;
  #isClosed = false;

  /** By default, behaves like a custom engine that implements none of the `roundTrips` rules. */
  constructor(clock: Clock, { reopensParents = false } = {}) {
    this.#reopensParents = reopensParents;
    this.#clock = clock;
  }

  async add(jobs: readonly Seam.NewJob[]) {
    return this.#add(jobs);
  }

  #add(jobs: readonly Seam.NewJob[]) {
    const seen = new Set<string>();
    const isNew = jobs.map(
      ({ queue, id }) => !this.#queue(queue).rows.has(id) && seen.size < seen.add(`${queue}/${id}`).size,
    );
    const flat = (job: Seam.NewJob): Seam.NewJob[] => [...(job.children?.jobs.flatMap(flat) ?? []), job];
    const sizes = new Map<string, number>();
    for (const { queue, maxJobs } of jobs.filter((_, at) => isNew[at]).flatMap(flat)) {
      sizes.set(queue, (sizes.get(queue) ?? this.#rows(queue).filter(isUnfinished).length) + 1);
      if (sizes.get(queue)! > maxJobs) throw queueFull(queue, maxJobs);
    }
    for (const job of jobs.filter((_, at) => isNew[at])) this.#insert(job, null);
    return this.#notifyWatchers(isNew);
  }

  #insert(newJob: Seam.NewJob, parent: Row['parent']): void {
    const { queue, id, key, priority, input, meta, children } = newJob;
    const now = this.#now;
    const runAt = children === null ? Math.max(now + newJob.delayMs, newJob.runAt) : null;
    const job = {
      ...{
        queue,
        id,
        key,
        priority,
        input,
        meta,
        state: 'waiting' as const,
        attempts: 0,
        token: 0,
        addedAt: now,
        runAt,
      },
      ...{ children: children?.jobs.length ?? 0, finishedAt: null, progress: null, checkpoint: null, outcome: null },
      ...(parent && { isChild: true as const }),
    };
    const row: Row = {
      job,
      order: 0,
      hasStarted: false,
      freeSince: null,
      claim: null,
      leaseUntil: 0,
      outcomes: [],
      parent,
    };
    children?.jobs.forEach((child, index) => this.#insert(child, { row, index }));
    row.order = this.#order++;
    this.#queue(queue).rows.set(id, row);
    if (key === null) row.freeSince = now;
    else this.#unblock(queue, 1);
  }

  /** Sets `freeSince` on the jobs that their keys no longer block, and returns the unblocked waiting jobs. */
  #unblock(queue: string, keyConcurrency: number): Row[] {
    const [started, passed] = [new Map<string | null, number>(), new Set<string>()];
    const open = this.#rows(queue).filter(isUnfinished);
    for (const { job, hasStarted } of open) if (hasStarted) started.set(job.key, (started.get(job.key) ?? 0) + 1);
    return open.filter((row) => {
      const { key, state } = row.job;
      if (key !== null && !row.hasStarted) {
        if (passed.size === passed.add(key).size || (started.get(key) ?? 0) >= keyConcurrency) return false;
      }
      row.freeSince ??= this.#now;
      return state === 'waiting';
    });
  }

  async claim(queue: string, claim: Seam.Claim) {
    const { fullAt, isPaused } = this.#queue(queue);
    const { concurrency = Infinity, rate, keyConcurrency = 1, keyRate } = claim.limits;
    const now = this.#now;
    const running = () => this.#rows(queue).filter(({ job }) => job.state === 'running');
    const alreadyClaimed = claim.isRepeat ? running().filter((row) => row.claim === claim.id) : [];
    for (const row of alreadyClaimed) row.leaseUntil = now + claim.ttlMs;
    if (alreadyClaimed.length > 0)
      return { jobs: alreadyClaimed.map(({ job }) => ({ ...job, wasLost: false })), nextInMs: 0 };
    const rules = ({ job }: Row) => [
      [`${rate?.windowMs}`, rate] as const,
      [`${keyRate?.windowMs}/${job.key}`, job.key === null ? undefined : keyRate] as const,
    ];
    const sinceOf = (row: Row) =>
      row.job.state === 'running' ? row.leaseUntil : Math.max(row.job.runAt ?? Infinity, row.freeSince!);
    const allowedAt = (row: Row) =>
      Math.max(
        sinceOf(row),
        ...rules(row).map(([key, rule]) =>
          rule ? (fullAt.get(key) ?? 0) - rule.windowMs + rule.windowMs / rule.limit : 0,
        ),
      );
    const jobs: Seam.Claimed['jobs'][number][] = [];
    let bytesLeft = MAX_RESPONSE_BYTES;
    const inOrder = () =>
      this.#unblock(queue, keyConcurrency).sort((a, b) => b.job.priority - a.job.priority || sinceOf(a) - sinceOf(b));
    const leased = running();
    const lost = leased.filter(({ leaseUntil }) => leaseUntil <= now);
    for (let waiting = inOrder(); !isPaused;) {
      const mayStart = (row: Row) => allowedAt(row) <= now + 0.001;
      const startable = leased.length < concurrency ? waiting : [];
      const row = lost.find(mayStart) ?? startable.find(mayStart);
      if (row === undefined || jobs.length === claim.maxJobs || bytesLeft < 0) {
        const nextInMs = Math.max(0, Math.ceil(Math.min(...[...leased, ...startable].map(allowedAt)) - now));
        return { jobs, nextInMs: nextInMs === Infinity ? null : nextInMs };
      }
      for (const [key, rule] of rules(row))
        if (rule) fullAt.set(key, Math.max(now, fullAt.get(key) ?? 0) + rule.windowMs / rule.limit);
      const wasLost = row.job.state === 'running';
      Object.assign(row, { hasStarted: true, claim: claim.id, leaseUntil: now + claim.ttlMs });
      Object.assign(row.job, { state: 'running', attempts: row.job.attempts + 1, token: row.job.token + 1 });
      jobs.push({ ...row.job, wasLost });
      bytesLeft -= bytesOf(row.job);
      if (!wasLost) leased.push(row);
      waiting = row.job.key === null ? waiting.filter((other) => other !== row) : inOrder();
    }
    return { jobs, nextInMs: null };
  }

  async settle(queue: string, settlements: readonly Seam.Settlement[]) {
    const { rows } = this.#queue(queue);
    const answers = settlements.map((settlement) => {
      const row = rows.get(settlement.id);
      if (row?.claim !== settlement.claim) return false;
      const { job } = row;
      if (job.state !== 'running') return settlement.type !== 'renew';
      for (const name of ['progress', 'checkpoint', 'outcome'] as const) job[name] = settlement[name] ?? job[name];
      if (settlement.isUncounted === true) job.attempts--;
      if (settlement.type === 'renew') row.leaseUntil = this.#now + settlement.ttlMs;
      else if (settlement.type === 'retry')
        Object.assign(job, { state: 'waiting', runAt: this.#now + settlement.delayMs });
      else this.#finish(row, settlement.type);
      return true;
    });
    return this.#notifyWatchers(answers);
  }

  #finish(row: Row, state: Seam.ChildOutcome['state']): void {
    const { job, parent } = row;
    Object.assign(job, { state: state === 'removed' ? 'dead' : state, finishedAt: this.#now });
    row.order = this.#order++;
    if (job.key !== null) this.#unblock(job.queue, 1);
    if (parent === null) return;
    parent.row.outcomes[parent.index] = { state, outcome: state === 'removed' ? null : job.outcome };
    if (parent.row.outcomes.filter(Boolean).length === parent.row.job.children) parent.row.job.runAt ??= this.#now;
  }

  async get(queue: string, id: string) {
    const row = this.#queue(queue).rows.get(id);
    return row === undefined ? null : { ...row.job };
  }

  async states(queue: string, ids: readonly string[]) {
    const { rows } = this.#queue(queue);
    return ids.map((id) => rows.get(id)?.job.state ?? null);
  }

  async list(queue: string, { state, after, limit }: Parameters<Seam.JobEngine['list']>[1]) {
    const rows = this.#rows(queue).filter(({ job, order }) => job.state === state && order < Number(after ?? Infinity));
    const jobs = takeWithinLimit(
      rows
        .reverse()
        .slice(0, limit)
        .map(({ job }) => ({ ...job })),
    );
    return { jobs, next: rows.length > jobs.length ? String(rows[jobs.length - 1]!.order) : null };
  }

  async childOutcomes(queue: string, id: string, from: number) {
    return takeWithinLimit((this.#queue(queue).rows.get(id)?.outcomes.slice(from) ?? []) as Seam.ChildOutcome[]);
  }

  async counts(queue: string) {
    const counts = { waiting: 0, running: 0, done: 0, dead: 0, delayed: 0, oldestMs: 0 };
    for (const { job } of this.#rows(queue)) counts[job.state]++;
    for (const { job, freeSince } of this.#unblock(queue, 1)) {
      if (job.runAt === null) continue;
      if (job.runAt > this.#now) counts.delayed++;
      counts.oldestMs = Math.max(counts.oldestMs, this.#now - Math.max(job.runAt, freeSince!));
    }
    return { ...counts, isPaused: this.#queue(queue).isPaused };
  }

  async queues() {
    this.#queue('');
    const used = [...this.#queues].filter(
      ([, { rows, schedules, isPaused }]) => rows.size + schedules.size > 0 || isPaused,
    );
    return used.map(([name]) => name).sort();
  }

  async setPaused(queue: string, isPaused: boolean) {
    this.#queue(queue).isPaused = isPaused;
    this.#notifyWatchers(undefined);
  }

  async retry(queue: string, ids: readonly string[]) {
    const { rows } = this.#queue(queue);
    const answers = ids.map((id) => {
      const row = rows.get(id);
      if (row?.job.state !== 'dead') return false;
      Object.assign(row, { order: this.#order++, hasStarted: false, freeSince: null, claim: null });
      Object.assign(row.job, { state: 'waiting', attempts: 0, runAt: row.job.runAt && this.#now, finishedAt: null });
      if (this.#reopensParents) this.#reopenParent(row);
      return true;
    });
    this.#unblock(queue, 1);
    return this.#notifyWatchers(answers);
  }

  #reopenParent({ job, parent }: Row): void {
    if (parent === null) return;
    const { row, index } = parent;
    const mayWait = row.job.state === 'waiting' && (row.job.key === null || !row.hasStarted);
    if (!mayWait && row.job.state !== 'dead') return;
    row.outcomes[index] = undefined;
    row.job.runAt = null;
    if (mayWait && row.job.key === job.key) row.order = this.#order++;
  }

  async remove(queue: string, ids: readonly string[]) {
    const { rows } = this.#queue(queue);
    for (const row of ids.map((id) => rows.get(id)))
      if (row !== undefined && isUnfinished(row)) this.#finish(row, 'removed');
    return this.#notifyWatchers(ids.map((id) => rows.delete(id)));
  }

  async sweep(queue: string, { state, maxAgeMs, maxCount }: Parameters<Seam.JobEngine['sweep']>[1]) {
    const all = this.#rows(queue).filter(({ job }) => job.state === state);
    const old = all
      .filter(({ job }, at) => all.length - at > maxCount || this.#now - job.finishedAt! > maxAgeMs)
      .slice(0, MAX_BATCH);
    for (const { job } of old) this.#queue(queue).rows.delete(job.id);
    return old.length;
  }

  async schedules(queue: string, only: string | null) {
    const found = [...this.#queue(queue).schedules].filter(([name]) => only === null || name === only).sort();
    return { now: this.#now, schedules: found.map(([name, text]) => ({ name, text })) };
  }

  async changeSchedule(queue: string, { name, expected, text, jobs }: Seam.ScheduleChange) {
    const { schedules } = this.#queue(queue);
    const set = (text: string | null) => (text === null ? schedules.delete(name) : schedules.set(name, text));
    if ((schedules.get(name) ?? null) !== expected) return false;
    this.#add(jobs);
    set(text);
    return true;
  }

  watch(_queue: string, _topic: string, wake: () => void) {
    const watcher = () => wake();
    this.#watchers.add(watcher);
    queueMicrotask(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  async close() {
    this.#isClosed = true;
  }

  get #now(): number {
    return Math.floor(this.#clock.wall());
  }

  #queue(name: string): QueueData {
    if (this.#isClosed) throw new ClosedError(this.name);
    if (!this.#queues.has(name)) this.#queues.set(name, new QueueData());
    return this.#queues.get(name)!;
  }

  #rows(queue: string): Row[] {
    return [...this.#queue(queue).rows.values()].sort((a, b) => a.order - b.order);
  }

  #notifyWatchers<Value>(value: Value): Value {
    for (const wake of this.#watchers) wake();
    return value;
  }
}

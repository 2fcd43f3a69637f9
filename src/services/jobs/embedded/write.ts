/**
 * The state transitions of jobs in the embedded engine. A row's `at` is the time that it is indexed by: when the job
 * can start, when its lease expires, or when it finished. It is `null` while the job waits for its key or its children.
 */
import { MIN_RESTORED_INDEX } from '../../../host/log/restored-index.ts';
import { dueAtOf, cancelMarkOf, CANCEL_MARKS } from '../engine-parts.ts';
import { CANCELLED_OUTCOME, MAX_BATCH, queueFull } from '../engine.ts';
import type { CancelMode, ChildOutcome, NewJob, Settlement } from '../engine.ts';
import { historyOf, isCancelled, oldestCancelled } from './history.ts';
import {
  sortableInt,
  firstRow,
  isQueuedByKey,
  indexKey,
  pack,
  sortablePriority,
  rowAt,
  statsOf,
  PAYLOADS,
  prefixRange,
  type ReadableState,
  type Row,
  type QueueStats,
  type Topic,
  type WritableState,
} from './rows.ts';

/** The approximate memory overhead of a job, a schedule or a token bucket, excluding its strings. */
export const ENTRY_BYTES = 300;

/**
 * Applies the changes of one command, and keeps rows, indexes and counts consistent. `state.lines` is the FIFO index of
 * each key's unstarted jobs, and `state.forgotten` counts deleted queues.
 */
export class JobWriter {
  readonly state: WritableState;
  readonly now: number;
  /** The net number of bytes that this command has added; negative if it has freed space. */
  growth = 0;
  /** The queues in which this command has added or replaced jobs. */
  readonly queuesAddedTo = new Set<string>();
  readonly #statsByQueue = new Map<string, QueueStats>();
  /** A local copy of the `state.sequence` counter. `commit` writes it back once, instead of on every increment. */
  #sequence: number;

  constructor(state: WritableState) {
    this.state = state;
    this.now = state.context.time;
    this.#sequence = state.sequence.value;
  }

  /** A mutable copy of a queue's stats, which `commit` stores. */
  stats(queue: string): QueueStats {
    let stats = this.#statsByQueue.get(queue);
    if (stats !== undefined) return stats;
    this.#statsByQueue.set(queue, (stats = { ...statsOf(this.state, queue) }));
    stats.history = historyOf(this.state, stats);
    return stats;
  }

  /** Wakes the watchers of a queue's topic. */
  wake(queue: string, topic: Topic): void {
    this.stats(queue)[topic] = this.state.context.index;
  }

  /** Stores the buffered stats and counters. Call it once, at the end of the command. */
  commit(): void {
    const { queues, forgotten, bytes, sequence } = this.state;
    for (const [queue, stats] of this.#statsByQueue) {
      if (stats.delayed > 0) this.#pruneDelays(queue, stats);
      const { waiting, running, done, dead, delayed, schedules, isPaused } = stats;
      stats.history!.jobs = done + dead;
      stats.history!.finished = stats.finished;
      // Called only to advance `stats.failedUntil`, the cursor from which eviction searches the dead jobs for cancelled
      // jobs. Eviction advances it too, but loses that progress if its command fails with `queue-full`.
      oldestCancelled(this.state, queue, stats);
      // Workers may be waiting for a slot under the queue's `concurrency`.
      if (waiting > 0 && running < statsOf(this.state, queue).running) this.wake(queue, 'ready');
      if (waiting + running + done + dead + delayed + schedules > 0 || isPaused) queues.set(queue, stats);
      else if (queues.delete(queue)) forgotten.add();
    }
    if (this.growth !== 0) bytes.add(this.growth);
    if (this.#sequence > sequence.value) sequence.add(this.#sequence - sequence.value);
  }

  #pruneDelays(queue: string, stats: QueueStats): void {
    const { delays } = this.state;
    let remaining = MAX_BATCH;
    for (const [key, count] of delays.entries({
      from: indexKey(queue, ''),
      to: indexKey(queue, sortableInt(this.now + 1)),
    })) {
      delays.delete(key);
      stats.delayed -= count;
      if (--remaining === 0) return;
    }
  }

  /** Adds a job whose id is new, after its children. @throws QuorateError with code `queue-full` */
  add(job: NewJob, parent: Row['parent'] = null): void {
    const { queue, id, key, priority, maxJobs } = job;
    const { now, state } = this;
    const number = ++this.#sequence;
    const children = job.children?.jobs ?? [];
    children.forEach((child, index) => this.add(child, [number, index]));
    const stats = this.stats(queue);
    if (++stats.waiting + stats.running > maxJobs) throw queueFull(queue, maxJobs);
    this.queuesAddedTo.add(queue);
    state.numbers.set(indexKey(queue, id), number);
    this.growth += rowBytes(job);
    this.#setPayload('input', number, job.input);
    if (job.meta !== '') this.#setPayload('meta', number, job.meta);
    this.#enqueue({
      number,
      queue,
      id,
      key,
      priority,
      addedAt: now,
      state: 'waiting',
      order: children.length === 0 ? number : ++this.#sequence,
      runAt: children.length === 0 ? dueAtOf(job, now) : null,
      at: null,
      claim: null,
      attempts: 0,
      token: 0,
      wasLost: false,
      children: children.length,
      openChildren: children.length,
      parent,
    });
  }

  /** Overwrites an unstarted job's contents and due time. The job keeps its id and its position within its key. */
  replace(row: Row, job: NewJob): void {
    const { input, meta, priority } = job;
    this.queuesAddedTo.add(row.queue);
    this.#unindex(row);
    this.#setPayload('input', row.number, input);
    this.#setPayload('meta', row.number, meta);
    const replaced = { ...row, priority, runAt: dueAtOf(job, this.now, row.addedAt), at: null };
    // A debounced job that is ready and has exceeded `maxDelayMs` keeps its position in the ready queue. If each
    // replacement moved it to the back of a backlog, it would never run.
    if (row.at !== null && row.at <= this.now && replaced.runAt < this.now) this.move(replaced, 'waiting', row.at);
    else this.#enqueue(replaced);
  }

  /** Makes a waiting job due now, if it is due later. */
  runNow(row: Row): void {
    if (row.runAt === null || row.runAt <= this.now) return;
    this.#unindex(row);
    this.#enqueue({ ...row, runAt: this.now, at: null });
  }

  /** Stores a waiting job that is not indexed yet. A keyed job that has never started is queued behind its key. */
  #enqueue(row: Row): void {
    const { queue, key, runAt } = row;
    this.wake(queue, 'ready');
    if (!isQueuedByKey(row)) return this.move(row, 'waiting', runAt === null ? null : Math.max(runAt, this.now));
    this.state.rows.set(row.number, pack(row));
    this.state.lines.set(orderKeyOf(row), row.number);
    this.advance(queue, key!);
  }

  /**
   * Blocks or unblocks the first queued job of a key, according to `keyConcurrency`. Returns the job if it became
   * ready.
   */
  advance(queue: string, key: string): Row | undefined {
    const { state } = this;
    const queueKey = indexKey(queue, key);
    const first = firstRow(state, state.lines, prefixRange(queueKey));
    if (first === undefined || first.runAt === null) return undefined;
    const isFree = (state.started.get(queueKey) ?? 0) < this.stats(queue).keyConcurrency;
    if (isFree === (first.at !== null)) return undefined;
    this.move(first, 'waiting', isFree ? Math.max(first.runAt, this.now) : null);
    return isFree ? first : undefined;
  }

  /** Changes a row's state and `at` time, and updates the indexes. */
  move(row: Row, to: Row['state'], at: Row['at']): void {
    this.#unindex(row);
    const stats = this.stats(row.queue);
    stats[row.state]--;
    stats[to]++;
    row.state = to;
    row.at = at;
    if (!isUnfinished(row)) row.order = ++this.#sequence;
    this.state.rows.set(row.number, pack(row));
    if (at === null) return;
    this.#indexOf(row).set(stateKeyOf(row), row.number);
    this.#countDelay(row, 1);
    this.#countHistory(row, 1);
  }

  /** Postpones a ready job, so that claims skip it until its key's rate limit allows a start. */
  throttle(row: Row, until: number): void {
    this.move(row, 'waiting', until);
    this.state.throttled.set(timeKeyOf(row), row.number);
  }

  #unindex(row: Row): void {
    if (row.at === null) return;
    if (row.state === 'waiting' && row.key !== null) this.state.throttled.delete(timeKeyOf(row));
    this.#indexOf(row).delete(stateKeyOf(row));
    this.#countDelay(row, -1);
    this.#countHistory(row, -1);
  }

  /**
   * Adds a finished job to, or subtracts it from, the size counters of the memory quota. Jobs that finished before
   * `history.since` are only counted, not measured.
   */
  #countHistory(row: Row, sign: number): void {
    if (isUnfinished(row)) return;
    const history = this.stats(row.queue).history!;
    if (row.order <= history.since) history[row.state === 'done' ? 'uncountedDone' : 'uncountedDead'] += sign;
    else if (row.state === 'done') history.doneBytes += sign * jobBytes(this.state, row);
    else if (isCancelled(this.state, row.number)) history.cancelledBytes += sign * jobBytes(this.state, row);
  }

  /** The index that holds the jobs in this row's state. */
  #indexOf({ state }: Row): WritableState['ready'] {
    return this.state[state === 'waiting' ? 'ready' : state === 'running' ? 'leases' : 'finished'];
  }

  #countDelay({ queue, state, at }: Row, change: number): void {
    if (state !== 'waiting' || at! <= this.now) return;
    addToCount(this.state.delays, indexKey(queue, sortableInt(at!)), change);
    this.stats(queue).delayed += change;
  }

  /** Starts a job under a claim. Returns the next job of its key, if that has become ready. */
  start(row: Row, claim: string, leaseExpiresAt: number): Row | undefined {
    const { queue, key } = row;
    const wasQueuedByKey = isQueuedByKey(row);
    row.wasLost = row.state === 'running';
    row.claim = claim;
    row.attempts++;
    row.token = this.#nextToken(row);
    this.move(row, 'running', leaseExpiresAt);
    if (!wasQueuedByKey) return undefined;
    this.state.lines.delete(orderKeyOf(row));
    const started = addToCount(this.state.started, indexKey(queue, key!), 1);
    return started < this.stats(queue).keyConcurrency ? this.advance(queue, key!) : undefined;
  }

  /**
   * Returns the next fencing token. The counters alone could repeat a token that was issued between a backup and its
   * restore. The log index is included to stay above such tokens. Stored format: it also exceeds the tokens of 0.2.
   */
  #nextToken({ key, token }: Row): number {
    const { index } = this.state.context;
    if (key !== null) return index + ++this.#sequence;
    return Math.max(token + 1, index < MIN_RESTORED_INDEX ? 0 : index);
  }

  /**
   * Applies a worker's report (renew, retry, done or dead) to a running job. Returns the cancel mode if the job was
   * cancelled while it ran, and otherwise `true`.
   */
  settle(row: Row, settlement: Settlement): true | CancelMode {
    const { type, progress, checkpoint, outcome } = settlement;
    const cancelMode = cancelMarkOf(this.state.outcome.get(row.number));
    if (progress !== undefined) this.#setPayload('progress', row.number, progress);
    if (checkpoint !== undefined) this.#setPayload('checkpoint', row.number, checkpoint);
    if (settlement.isUncounted === true) row.attempts--;
    if (cancelMode === undefined || (cancelMode === 'dead' && type === 'done')) {
      if (cancelMode !== undefined) this.#deletePayload('outcome', row.number);
      if (outcome !== undefined) this.#setPayload('outcome', row.number, outcome);
      this.#applySettlement(row, settlement);
    } else if (type === 'renew') this.#applySettlement(row, settlement);
    else this.#endCancelled(row, cancelMode);
    return cancelMode ?? true;
  }

  #applySettlement(row: Row, settlement: Settlement): void {
    const { now } = this;
    if (settlement.type === 'renew') {
      if (now + settlement.ttlMs < row.at!) this.wake(row.queue, 'ready');
      this.move(row, 'running', now + settlement.ttlMs);
    } else if (settlement.type === 'retry') {
      if (settlement.keepsRunAt !== true) row.runAt = now + settlement.delayMs;
      this.move(row, 'waiting', row.runAt);
      this.wake(row.queue, 'ready');
    } else {
      this.move(row, settlement.type, now);
      this.#onEnded(row, settlement.type);
    }
  }

  /** See `JobEngine.cancel`. */
  cancel(row: Row, mode: CancelMode): boolean | 'marked' {
    if (mode === 'dead' && !isUnfinished(row)) return false;
    if (row.state !== 'running' || (mode === 'removed' && row.key === null)) {
      this.#endCancelled(row, mode);
      return true;
    }
    if (this.state.outcome.get(row.number) !== CANCEL_MARKS.removed)
      this.#setPayload('outcome', row.number, CANCEL_MARKS[mode]);
    this.wake(row.queue, 'cancelled');
    return 'marked';
  }

  #endCancelled(row: Row, mode: CancelMode): void {
    this.wake(row.queue, 'finished');
    if (mode === 'removed') return this.remove(row);
    const before = { ...row }; // finishing changes `order`, which is needed to find the job in `lines`
    this.#setPayload('outcome', row.number, CANCELLED_OUTCOME);
    this.move(row, 'dead', this.now);
    this.#onEnded(before, 'dead');
  }

  /** Unblocks the key and the parent of a job that has finished or was removed. */
  #onEnded(row: Row, endState: ChildOutcome['state']): void {
    const { queue, key, parent } = row;
    const { state } = this;
    if (key !== null) {
      if (isQueuedByKey(row)) state.lines.delete(orderKeyOf(row));
      else addToCount(state.started, indexKey(queue, key), -1);
      this.advance(queue, key);
      if (this.stats(queue).waiting > 0) this.wake(queue, 'ready');
    }
    this.wake(queue, 'finished');
    if (parent === null || !state.rows.has(parent[0])) return;
    const outcome = endState === 'removed' ? null : (state.outcome.get(row.number) ?? null);
    const before = state.children.get([...parent]);
    state.children.set([...parent], { state: endState, outcome });
    this.growth += bytesOfChild({ outcome }) - (before === undefined ? 0 : bytesOfChild(before));
    if (before === undefined) this.#onChildEnded(rowAt(state, parent[0]));
  }

  #onChildEnded(parent: Row): void {
    if (--parent.openChildren === 0) parent.runAt = this.now;
    if (parent.openChildren === 0 && isUnfinished(parent)) this.#enqueue(parent);
    else this.state.rows.set(parent.number, pack(parent));
  }

  /** Requeues a dead job. */
  requeueDead(row: Row): void {
    const runAt = row.attempts === 0 ? Math.max(row.runAt ?? 0, this.now) : this.now;
    Object.assign(row, { claim: null, attempts: 0, runAt: row.openChildren > 0 ? null : runAt });
    this.#enqueueLast(row);
    this.#reopenParent(row);
    // Jobs with the same key run in order, and a parent waits for its children. An ancestor queued ahead of this job
    // under the same key would deadlock, so move it behind the job.
    for (let ancestor = this.#parentOf(row); ancestor !== undefined; ancestor = this.#parentOf(ancestor)) {
      if (
        ancestor.state !== 'waiting' ||
        !isQueuedByKey(ancestor) ||
        ancestor.queue !== row.queue ||
        ancestor.key !== row.key
      )
        continue;
      this.state.lines.delete(orderKeyOf(ancestor));
      this.#enqueueLast(ancestor);
    }
  }

  #parentOf({ parent }: Row): Row | undefined {
    return parent !== null && this.state.rows.has(parent[0]) ? rowAt(this.state, parent[0]) : undefined;
  }

  /**
   * Makes a parent wait again for a dead child that is being retried. A parent that has already started under a key is
   * left alone: the child may need the same key, which would deadlock.
   */
  #reopenParent(child: Row): void {
    const parent = this.#parentOf(child);
    if (parent === undefined || parent.state === 'running' || parent.state === 'done') return;
    if (parent.state === 'waiting' && parent.key !== null && !isQueuedByKey(parent)) return;
    this.growth -= bytesOfChild(this.state.children.get([...child.parent!])!);
    this.state.children.delete([...child.parent!]);
    parent.openChildren++;
    parent.runAt = null;
    if (parent.state === 'waiting') this.move(parent, 'waiting', null);
    else this.state.rows.set(parent.number, pack(parent));
  }

  #enqueueLast(row: Row): void {
    this.move(row, 'waiting', null);
    row.order = ++this.#sequence;
    this.#enqueue(row);
  }

  remove(row: Row): void {
    const { queue, id, number } = row;
    const { state } = this;
    this.#unindex(row);
    this.stats(queue)[row.state]--;
    state.numbers.delete(indexKey(queue, id));
    state.rows.delete(number);
    this.growth -= rowBytes(row);
    for (const name of PAYLOADS) this.#deletePayload(name, number);
    for (const [childKey, child] of row.children === 0 ? [] : state.children.entries({ prefix: [number] })) {
      state.children.delete(childKey);
      this.growth -= bytesOfChild(child);
    }
    if (row.state === 'running') this.wake(queue, 'cancelled');
    if (isUnfinished(row)) this.#onEnded(row, 'removed');
  }

  #setPayload(name: (typeof PAYLOADS)[number], number: number, text: string): void {
    const payloads = this.state[name];
    this.growth += text.length - (payloads.get(number)?.length ?? 0);
    payloads.set(number, text);
  }

  #deletePayload(name: (typeof PAYLOADS)[number], number: number): void {
    const text = this.state[name].get(number);
    if (text === undefined) return;
    this.growth -= text.length;
    this.state[name].delete(number);
  }
}

function rowBytes({ id, key }: Pick<Row, 'id' | 'key'>): number {
  return ENTRY_BYTES + id.length + 2 * (key?.length ?? 0);
}

/** The size of a job for `maxBytes`, excluding the outcomes of its children. */
export function jobBytes(state: ReadableState, row: Row): number {
  return PAYLOADS.reduce((sum, name) => sum + (state[name].get(row.number)?.length ?? 0), rowBytes(row));
}

function isUnfinished({ state }: Row): boolean {
  return state === 'waiting' || state === 'running';
}

/** A job's key in `lines`, the index of each key's unstarted jobs. */
function orderKeyOf({ queue, key, order }: Row): string {
  return indexKey(queue, key!, sortableInt(order));
}

/** A job's key in the indexes that are sorted by time: `leases` and `throttled`. */
function timeKeyOf({ queue, at, order }: Row): string {
  return indexKey(queue, sortableInt(at!) + sortableInt(order));
}

/** A job's key in the index for its state: `ready`, `leases` or `finished`. */
function stateKeyOf(row: Row): string {
  const { queue, state, priority, at, order } = row;
  if (state === 'waiting') return indexKey(queue, sortablePriority(priority) + sortableInt(at!) + sortableInt(order));
  return state === 'running' ? timeKeyOf(row) : indexKey(queue, state, sortableInt(order));
}

function bytesOfChild({ outcome }: Pick<ChildOutcome, 'outcome'>): number {
  return ENTRY_BYTES / 2 + (outcome?.length ?? 0);
}

/** Adds to a counter, and returns the new value. A counter that reaches 0 is deleted. */
function addToCount(counts: WritableState['started'], key: string, change: number): number {
  const sum = (counts.get(key) ?? 0) + change;
  if (sum === 0) counts.delete(key);
  else counts.set(key, sum);
  return sum;
}

/**
 * The worker loop of the task queue. It reads due reminders (entries of the queue's due-time index), claims their
 * tasks, runs the handler, and stores each result or failure.
 */
import { isTemporary } from '../../../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../../../core/errors.ts';
import type { Report } from '../../../../core/report.ts';
import {
  backOffMs,
  onAbort,
  sleepInBackground,
  retryForever,
  waitAtMost,
  WakeablePause,
  observeLease,
} from '../../../../core/waiting/index.ts';
import { Runner } from '../../../../core/waiting/runner.ts';
import { addWork, DRAIN_MS } from '../../../../core/waiting/work.ts';
import { reportUnlessOutage } from '../../background.ts';
import { internalsOf } from '../../internals.ts';
import { backgroundRetryOptions, retryCall, retryWhenLost } from '../../waits.ts';
import { ReminderBuffer } from './reminder-buffer.ts';
import type { TaskRules } from './rules.ts';
import type { Reminder, StoredTask, TaskTable } from './table.ts';
import { RunningTask, type WorkerIdentity } from './task.ts';

/** Options of {@link TaskWorker}. */
export interface TaskWorkerOptions {
  readonly table: TaskTable;
  readonly rules: TaskRules;
  readonly handler: (task: RunningTask) => unknown;
  /** How many tasks run at once. */
  readonly concurrency: number;
  /** How long a handler may take. */
  readonly timeoutMs: number;
  readonly ttlMs: number;
  /** Receives store errors. */
  readonly report: Report;
  /** Names the handler in errors. */
  readonly name: string;
  readonly random: () => number;
  /** Stops the worker. */
  readonly stop: AbortSignal;
}

/** The longest interval between polls, since wake-ups can be lost. */
const MAX_SLEEP_MS = 10_000;

/** The backoff when other workers have claimed all due tasks. */
const IDLE_BACKOFF = { backoffMs: 40, maxBackoffMs: 1000 };

/** A task that is ready to run, with its reminder: the entry in the due-time index that points to the task. */
interface ReadyTask {
  readonly task: StoredTask;
  readonly reminder: Reminder;
}

/** Claims due tasks in order, and runs them. */
export class TaskWorker {
  readonly #options: TaskWorkerOptions;
  readonly #buffer: ReminderBuffer;
  readonly #runner: Runner;
  readonly #wakeUp: WakeablePause;
  /** Woken when one of this worker's tasks ends. */
  readonly #slotFreed: WakeablePause;
  /** The in-flight claims and tasks. */
  readonly #inFlight = new Set<Promise<void>>();
  #draining: Promise<unknown> | undefined;
  #freeSlots: number;
  /** The number of consecutive reads that found due reminders but made no progress. */
  #idleReads = 0;
  #identity: WorkerIdentity | null = null;

  constructor(options: TaskWorkerOptions) {
    const { table, timeoutMs, report, name } = options;
    const why = `the handler took longer than timeoutMs (${timeoutMs} ms); allow more time, or split the task`;
    const createTimeoutError = (): Error => new QuorateError('timeout', why, { outcome: 'unknown' });
    this.#options = options;
    this.#runner = new Runner({
      name,
      clock: table.store.clock,
      timeoutMs,
      createTimeoutError,
      report,
    });
    this.#freeSlots = options.concurrency;
    // The session expires after one TTL, and other workers check it once per TTL.
    observeLease(table.store.clock, 2 * options.ttlMs, () => this.#freeSlots < options.concurrency);
    this.#buffer = new ReminderBuffer(table);
    this.#wakeUp = new WakeablePause(table.store.clock);
    this.#slotFreed = new WakeablePause(table.store.clock);
  }

  /** Resolves once the worker is stopped and its tasks have ended. */
  async run(): Promise<void> {
    const { table, stop, concurrency, report } = this.#options;
    const release = addWork({ kind: 'handlers', owner: table.store, drain: () => this.#drain() });
    try {
      const register = (): Promise<unknown> => retryCall(table.store, stop, () => this.#register());
      await retryWhenLost(table.store, stop, register); // a permanent error at startup is thrown to the caller
      void this.#watchWakeUps();
      void this.#checkLateLoop();
      for (;;) await retryForever(backgroundRetryOptions(table.store, stop), () => this.#step(), report);
    } catch (error) {
      if (!stop.aborted) throw error;
    } finally {
      while (this.#freeSlots < concurrency) await this.#slotFreed.wait(Infinity);
      release();
      await this.#identity?.session.close();
    }
  }

  /** Takes no more tasks, and gives the running ones time to end. */
  #drain(): Promise<unknown> {
    const ended = async (): Promise<void> => {
      while (this.#inFlight.size > 0) await Promise.allSettled(this.#inFlight);
    };
    return (this.#draining ??= waitAtMost({ clock: this.#options.table.store.clock, timeoutMs: DRAIN_MS }, ended()));
  }

  #track(work: Promise<void>): Promise<void> {
    this.#inFlight.add(work);
    return work.finally(() => this.#inFlight.delete(work));
  }

  /** Watches for wake-ups from processes that add tasks. */
  async #watchWakeUps(): Promise<void> {
    const { table, stop, report } = this.#options;
    try {
      for await (const event of table.store.watch(table.wakeUpPrefix, { signal: stop, onError: report })) {
        this.#buffer.onTaskAdded(event.type === 'put' ? Number(event.entry.text) || 0 : 0);
        this.#wakeUp.wake();
      }
    } catch (error) {
      if (!stop.aborted && !isQuorateError(error, 'closed')) report(error);
      this.#wakeUp.wake(); // the next step finds that the store is closed
    }
  }

  /** Once per `ttlMs`, checks that the workers of tasks marked as overdue are still alive. */
  async #checkLateLoop(): Promise<void> {
    const { table, rules, ttlMs, stop, report } = this.#options;
    for (;;) {
      await sleepInBackground(table.store.clock, ttlMs, stop);
      try {
        stop.throwIfAborted();
        await rules.checkLateTasks(stop);
      } catch (error) {
        if (stop.aborted || isQuorateError(error, 'closed')) return;
        reportUnlessOutage(report)(error);
      }
    }
  }

  async #step(): Promise<void> {
    const { stop, report } = this.#options;
    while (this.#freeSlots === 0 && !stop.aborted) await this.#slotFreed.wait(Infinity, stop);
    stop.throwIfAborted();
    const identity = await this.#register();
    if (this.#buffer.needsRefill && !(await this.#refillBuffer())) return;
    try {
      const reminders = this.#buffer.take(this.#freeSlots);
      const checks = await Promise.allSettled(reminders.map((reminder) => this.#handleReminder(reminder)));
      // Preserve order: start no task that comes after one that could not be read.
      const firstUnreadable = checks.findIndex(
        ({ status }, index) => status === 'rejected' && reminders[index]!.isStart,
      );
      const ready = checks
        .slice(0, firstUnreadable < 0 ? undefined : firstUnreadable)
        .flatMap((check) => (check.status === 'fulfilled' && check.value !== null ? [check.value] : []));
      const chosen = ready.filter(
        (candidate, index) => index === ready.findIndex(({ reminder }) => reminder.name === candidate.reminder.name),
      );
      if (chosen.length > this.#freeSlots) this.#buffer.clear(); // the next read returns the remaining tasks first
      if (this.#draining !== undefined) return await this.#sleep(Infinity);
      await this.#track(this.#claimAndStart(chosen.slice(0, this.#freeSlots), identity));
      for (const check of checks) if (check.status === 'rejected') throw check.reason;
    } catch (error) {
      this.#buffer.clear();
      if (this.#idleReads > 0 || stop.aborted || !isTemporary(error)) throw error;
      report(error); // the worker is making progress, so the store is up and no backoff is needed
    }
  }

  /** Reads reminders, and returns whether any are due. If none are, sleeps before returning. */
  async #refillBuffer(): Promise<boolean> {
    const { stop, random } = this.#options;
    if (this.#idleReads > 0) await this.#sleep(backOffMs(IDLE_BACKOFF, this.#idleReads, random));
    const waitMs = await this.#buffer.read(this.#freeSlots, stop);
    this.#idleReads = waitMs > 0 ? 0 : this.#idleReads + 1;
    if (waitMs > 0) await this.#sleep(waitMs);
    return waitMs === 0;
  }

  /** Waits for a wake-up, for at most `MAX_SLEEP_MS`. */
  #sleep(ms: number): Promise<void> {
    return this.#wakeUp.wait(Math.min(ms, MAX_SLEEP_MS), this.#options.stop);
  }

  /**
   * Registers this worker as alive. After a lost session it registers under a new name, since others may have taken its
   * tasks.
   */
  async #register(): Promise<WorkerIdentity> {
    const { table, ttlMs, stop, report } = this.#options;
    if (this.#identity?.session.signal.aborted === false) return this.#identity;
    const session = await table.store.openSession({ ttlMs, signal: stop, onError: report });
    try {
      const name = encodeURIComponent(session.id);
      const key = table.workerKey(name);
      const token = await table.store.put(key, '', { session, signal: stop });
      const workerEnded = new AbortController();
      const end = (): void => workerEnded.abort(session.signal.reason);
      const endOnceStopped = (): unknown => (stop.aborted ? end() : onAbort(stop, end));
      if (session.signal.aborted) endOnceStopped();
      else onAbort(session.signal, endOnceStopped);
      return (this.#identity = { name, session, guard: { key, token }, ended: workerEnded.signal });
    } catch (error) {
      await session.close();
      throw error;
    }
  }

  /** Handles a reminder. Resolves with its task if that is ready to run. */
  async #handleReminder(reminder: Reminder): Promise<ReadyTask | null> {
    const { rules, stop } = this.#options;
    const found = await rules
      .handleReminder(reminder, stop)
      .catch((error: unknown) => this.#postponeOnError(reminder, error));
    if (found !== null && typeof found === 'object') return { task: found, reminder };
    if (found === false) this.#onMissed(reminder);
    else if (this.#buffer.markHandled(reminder)) this.#idleReads = 0;
    return null;
  }

  /**
   * Handles a reminder that yielded no task, usually because another worker claimed it first. If this worker has done
   * work since its last read, the rest of the buffer is probably stale too, so it is cleared.
   */
  #onMissed(reminder: Reminder): void {
    this.#buffer.markMissed(reminder);
    if (this.#idleReads === 0 && reminder.isStart) this.#buffer.clear();
  }

  /**
   * Postpones a task that causes a permanent error, and rethrows other errors. The task is kept because a newer release
   * may have written it, in which case an upgraded worker can run it.
   */
  async #postponeOnError(reminder: Reminder, error: unknown): Promise<null> {
    const { table, stop, report } = this.#options;
    if (!this.#isTaskError(error)) throw error;
    await table.postpone(reminder, table.now() + MAX_SLEEP_MS, null, stop);
    report(error);
    return null;
  }

  /** Whether an error concerns one task, so that the worker can continue with others. */
  #isTaskError(error: unknown): boolean {
    return !(this.#options.stop.aborted || isTemporary(error) || isQuorateError(error, 'closed'));
  }

  /** Claims tasks concurrently, and starts their handlers in order. */
  async #claimAndStart(ready: readonly ReadyTask[], identity: WorkerIdentity): Promise<void> {
    const { rules, stop, report } = this.#options;
    const claim = ({ task, reminder }: ReadyTask): Promise<StoredTask | null> =>
      rules.claim(task, reminder, identity.name, stop).catch((error: unknown) => {
        if (!this.#isTaskError(error)) throw error;
        // The task is not postponed: a waiting task keeps its original reminder, so each postponement would add a
        // duplicate.
        report(error);
        return null;
      });
    const claims = await Promise.allSettled(ready.map(claim));
    for (const [index, claimed] of claims.entries()) {
      if (claimed.status === 'rejected' || claimed.value === null) continue;
      this.#freeSlots--;
      this.#idleReads = 0;
      void this.#track(this.#run(claimed.value, ready[index]!.reminder, identity));
    }
    for (const claimed of claims) if (claimed.status === 'rejected') throw claimed.reason;
  }

  #releaseSlot(): void {
    this.#freeSlots++;
    this.#slotFreed.wake();
  }

  async #run(claimed: StoredTask, reminder: Reminder, identity: WorkerIdentity): Promise<void> {
    const { table, rules, stop, report } = this.#options;
    const { ended: workerEnded } = identity;
    const postponedReminder = table
      .postpone(reminder, rules.firstCheckAt(claimed), claimed, workerEnded)
      .catch((error: unknown) => reportUnlessOutage(report)(error) ?? reminder);
    const task = new RunningTask(table, rules, claimed, identity, stop);
    let handlerSucceeded = false;
    try {
      const returned = (await this.#runHandler(task)) ?? null;
      handlerSucceeded = true;
      const outcome = rules.outcomeOf(claimed.record, returned);
      const stored = await task.flushCheckpoints();
      if (task.parts !== null) await rules.split(stored, task.parts, workerEnded);
      else await rules.finish(stored, await postponedReminder, outcome, workerEnded);
    } catch (error) {
      if (handlerSucceeded && (isTemporary(error) || task.signal.aborted)) reportUnlessOutage(report)(error);
      else if (!stop.aborted && !isQuorateError(task.signal.reason, 'closed'))
        rules.reportFailure(claimed.record, error);
      // Record the failed attempt; this does nothing if the result was stored after all. It is retried until it
      // succeeds, because no other worker takes over a running task while this worker is alive.
      const fail = async (): Promise<void> =>
        this.#fail(await task.flushCheckpoints(), await postponedReminder, error, workerEnded);
      const onFailure = (storeError: unknown): void => {
        report(storeError);
        // A stopping worker may give up: other workers take over the task once this worker's session has ended.
        if (stop.aborted && !isTemporary(storeError)) throw storeError;
      };
      // This rejects only once the worker has stopped, so the error is ignored.
      await retryForever(backgroundRetryOptions(table.store, workerEnded), fail, onFailure).catch(() => {});
    } finally {
      task.end();
      const { lateMark } = await postponedReminder;
      // Errors can be ignored, because `checkLateTasks` removes leftover marks.
      if (lateMark !== undefined) await table.unmarkLate(lateMark, workerEnded).catch(() => {});
      this.#releaseSlot();
    }
  }

  /**
   * Runs the handler. Only a timeout fails the attempt. If the task's signal aborts for another reason, the store
   * decides whether the result counts.
   */
  #runHandler(task: RunningTask): Promise<unknown> {
    return this.#runner.run({ what: `the task ${task.id}`, stuckWaitMs: 0 }, ({ signal }) => {
      onAbort(signal, () => task.abort(signal.reason));
      return internalsOf(this.#options.table.store).holders.runHandler(() => this.#options.handler(task));
    });
  }

  async #fail(stored: StoredTask, reminder: Reminder, error: unknown, workerEnded: AbortSignal): Promise<void> {
    const { rules, stop } = this.#options;
    const { record, revision } = stored;
    if (!stop.aborted) return void (await rules.retry(stored, reminder, error, workerEnded));
    // The worker stopped, so this attempt does not count.
    const interrupted = { ...record, attempts: record.attempts - 1 };
    await rules.requeue(interrupted, revision, reminder, { afterMs: 0, signal: workerEnded });
  }
}

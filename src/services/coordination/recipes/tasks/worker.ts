import { isTemporary } from '../../../../base/core/error-meaning.js';
import { isQuorateError, QuorateError } from '../../../../base/core/errors.js';
import type { Report } from '../../../../base/core/report.js';
import { backOffMs, onAbort, retryForever, waitAtMost, WakeablePause } from '../../../../base/waiting/index.js';
import { unlessAway } from '../../background.js';
import { inBackground, retryCall } from '../../waits.js';
import { toJson } from '../json.js';
import type { TaskRules } from './rules.js';
import type { Reminder, StoredTask, TaskTable } from './table.js';
import { RunningTask, type WorkerIdentity } from './task.js';

/** What {@link TaskWorker} is made with. */
export interface TaskWorkerOptions {
  readonly table: TaskTable;
  readonly rules: TaskRules;
  readonly handler: (task: RunningTask) => unknown;
  /** How many tasks run at once. */
  readonly concurrency: number;
  /** How long a handler may take. */
  readonly timeoutMs: number;
  readonly ttlMs: number;
  /** Gets trouble with the store. */
  readonly report: Report;
  readonly random: () => number;
  /** Ends it. */
  readonly stop: AbortSignal;
}

/** How many reminders are read at once, besides one for each task that can begin. */
const BATCH = 32;

/** The longest time between two looks at the timetable: the bell may fail. */
const MAX_SLEEP_MS = 10_000;

/** The pauses when no task could begin, since other workers were faster. */
const IDLE = { backoffMs: 40, maxBackoffMs: 1000 };

/** Takes tasks whose time has come, and runs them. */
export class TaskWorker {
  readonly #options: TaskWorkerOptions;
  readonly #bell: WakeablePause;
  /** Is woken when a task has ended here. */
  readonly #room: WakeablePause;
  #free: number;
  /** How often in a row no task could begin, though some were due. */
  #idleSteps = 0;
  #identity: WorkerIdentity | null = null;

  constructor(options: TaskWorkerOptions) {
    this.#options = options;
    this.#free = options.concurrency;
    this.#bell = new WakeablePause(options.table.store.clock);
    this.#room = new WakeablePause(options.table.store.clock);
  }

  /** Resolves when it was stopped, and its tasks have ended. */
  async run(): Promise<void> {
    const { table, stop, concurrency, report } = this.#options;
    try {
      await retryCall(table.store, stop, () => this.#register()); // what is wrong from the beginning is thrown
      void this.#listen();
      for (;;) await retryForever(inBackground(table.store, stop), () => this.#step(), report);
    } catch (error) {
      if (!stop.aborted) throw error;
    } finally {
      while (this.#free < concurrency) await this.#room.wait(Infinity);
      await this.#identity?.session.close();
    }
  }

  /** Hears the bell. */
  async #listen(): Promise<void> {
    const { table, stop, report } = this.#options;
    try {
      for await (const _ of table.store.watch(table.bellKey, { signal: stop, onError: report })) this.#bell.wake();
    } catch (error) {
      if (!stop.aborted && !isQuorateError(error, 'closed')) report(error);
      this.#bell.wake(); // the next step finds that the store is closed
    }
  }

  async #step(): Promise<void> {
    const { table, stop, random } = this.#options;
    while (this.#free === 0 && !stop.aborted) await this.#room.wait(Infinity, stop);
    stop.throwIfAborted();
    const identity = await this.#register();
    const reminders = await table.reminders(BATCH + this.#free, stop);
    const now = table.now();
    const due = reminders.filter((reminder) => reminder.due <= now);
    if (due.length === 0) return this.#sleep((reminders[0]?.due ?? Infinity) - now);
    const starts = due.filter(({ isStart }) => isStart);
    const first = Math.floor(random() * starts.length); // workers that look at the same time begin with different ones
    const chosen = [...starts.slice(first), ...starts.slice(0, first)].slice(0, this.#free);
    const looks = due.filter(({ isStart }) => !isStart);
    const begun = await Promise.all([...chosen, ...looks].map((reminder) => this.#look(reminder, identity)));
    this.#idleSteps = begun.includes(true) ? 0 : this.#idleSteps + 1;
    if (this.#idleSteps > 0) await this.#sleep(backOffMs(IDLE, this.#idleSteps, random));
  }

  /** Waits for the bell, but not for long. */
  #sleep(ms: number): Promise<void> {
    return this.#bell.wait(Math.min(ms, MAX_SLEEP_MS), this.#options.stop);
  }

  /** Lets others see that this worker is alive. Again after its session was lost: as a new one, since its tasks may belong to others. */
  async #register(): Promise<WorkerIdentity> {
    const { table, ttlMs, stop, report } = this.#options;
    if (this.#identity?.session.signal.aborted === false) return this.#identity;
    const session = await table.store.openSession({ ttlMs, signal: stop, onError: report });
    try {
      const name = encodeURIComponent(session.id);
      const key = table.workerKey(name);
      const token = await table.store.put(key, '', { session, signal: stop });
      const over = new AbortController();
      const end = (): void => over.abort(session.signal.reason);
      const ended = (): unknown => (stop.aborted ? end() : onAbort(stop, end));
      if (session.signal.aborted) ended();
      else onAbort(session.signal, ended);
      return (this.#identity = { name, session, guard: { key, token }, over: over.signal });
    } catch (error) {
      await session.close();
      throw error;
    }
  }

  /** Does what is due for a task; says whether it runs here now. */
  async #look(reminder: Reminder, identity: WorkerIdentity): Promise<boolean> {
    const { rules, table, stop, report } = this.#options;
    try {
      const task = await rules.look(reminder, stop);
      return task !== null && (await this.#begin(task, reminder, identity));
    } catch (error) {
      if (!isQuorateError(error, 'malformed')) throw error;
      report(error);
      await table.postpone(reminder, table.now() + MAX_SLEEP_MS, null, stop); // perhaps of a later version, whose workers know it
      return false;
    }
  }

  async #begin(task: StoredTask, reminder: Reminder, identity: WorkerIdentity): Promise<boolean> {
    if (this.#free <= 0) return false;
    this.#free--;
    let claimed: StoredTask | null = null;
    try {
      claimed = await this.#options.rules.claim(task, identity.name, this.#options.stop);
    } finally {
      if (claimed === null) this.#leave();
    }
    if (claimed === null) return false;
    void this.#run(claimed, reminder, identity);
    return true;
  }

  #leave(): void {
    this.#free++;
    this.#room.wake();
  }

  async #run(claimed: StoredTask, reminder: Reminder, identity: WorkerIdentity): Promise<void> {
    const { table, rules, stop, report } = this.#options;
    const { over } = identity;
    const postponed = table
      .postpone(reminder, rules.firstLook(claimed), claimed, over)
      .catch((error: unknown) => unlessAway(report)(error) ?? reminder);
    const task = new RunningTask(table, rules, claimed, identity, stop);
    let isHandled = false;
    try {
      const result = (await this.#handle(task)) ?? null;
      isHandled = true;
      toJson('the result', result);
      const stored = await task.settled();
      if (task.parts !== null) await rules.split(stored, task.parts, over);
      else await rules.finish(stored, await postponed, result, over);
    } catch (error) {
      if (isHandled && (isTemporary(error) || task.signal.aborted)) unlessAway(report)(error);
      else if (!stop.aborted && !isQuorateError(task.signal.reason, 'closed'))
        rules.reportFailure(claimed.record, error);
      // If the result was stored, this changes nothing. Otherwise it must succeed: the task would wait as long as this worker lives.
      const fail = async (): Promise<void> => this.#fail(await task.settled(), await postponed, error, over);
      await retryForever(inBackground(table.store, over), fail, report).catch(() => {}); // it is stopped
    } finally {
      task.end();
      this.#leave();
    }
  }

  /** Runs the handler until its time is over: one that does not look at the signal keeps no task and no place. */
  async #handle(task: RunningTask): Promise<unknown> {
    const { handler, timeoutMs, table } = this.#options;
    if (timeoutMs === Infinity) return handler(task);
    const handling = Promise.resolve().then(async () => ({ result: await handler(task) }));
    const handled = await waitAtMost({ clock: table.store.clock, timeoutMs }, handling);
    if (handled !== undefined) return handled.result;
    const why = `the handler took longer than timeoutMs (${timeoutMs} ms); allow more time, or split the task`;
    const error = new QuorateError('timeout', why, { outcome: 'unknown' });
    task.giveUp(error);
    throw error;
  }

  async #fail(stored: StoredTask, reminder: Reminder, error: unknown, over: AbortSignal): Promise<void> {
    const { rules, stop } = this.#options;
    const { record, revision } = stored;
    if (!stop.aborted) return void (await rules.retry(stored, reminder, error, over));
    const interrupted = { ...record, attempts: record.attempts - 1 }; // by this worker, and not by itself
    await rules.wait(interrupted, revision, reminder, { afterMs: 0, signal: over });
  }
}

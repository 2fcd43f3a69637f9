/**
 * Defines, lists and removes the schedules of a job queue. By default, each process that defines a schedule runs a loop
 * that adds its jobs. With `runBy: 'workers'`, the queue's workers add them instead.
 */
import { evictOldest } from '../../../core/collections/evict.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import { asOneCall } from '../../../core/outcome.ts';
import { refuseUnknownKeys } from '../../../core/unknown-keys.ts';
import { checkSignal, Lifetime } from '../../../core/waiting/index.ts';
import type { WarningCode } from '../../../core/warning-codes.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { createDraft } from '../draft.ts';
import { MAX_BATCH, type ScheduleChange } from '../engine.ts';
import type { JobsLink } from '../link.ts';
import type { QueueRules } from '../rules.ts';
import { checkDefinition, DEFINITION_KEYS, type Definition, type ScheduleDefinition } from './definition.ts';
import { ScheduleLoop, type ScheduleSnapshot } from './loop.ts';
import { checksumOf, redefine } from './plan.ts';
import { ScheduleQuota } from './quota.ts';
import type { ScheduleInfo } from './record.ts';
import { createScheduleChange, checkSize, createScheduleSnapshot, readPage } from './stored.ts';

/** What this process knows about its work on a schedule. */
export interface ScheduleStatus {
  /**
   * `delegated` with `runBy: 'workers'`: the handle runs nothing, and the queue's workers report the problems. Only a
   * schedule in a store is ever `draining`. A schedule also closes with its engine.
   */
  readonly state: 'scheduling' | 'delegated' | 'draining' | 'closed';
  /**
   * Why the schedule cannot start runs, for example because the engine is unavailable or another process removed the
   * schedule. Missed and skipped slots are listed until the next slot. Empty when all is well, and after `close`.
   */
  readonly problems: readonly string[];
}

/**
 * A handle for a schedule that this process takes part in running. It keeps the process alive until it is closed. With
 * `runBy: 'workers'` the handle holds nothing, and need not be closed.
 *
 * A definer whose definition differs from the stored one marks the schedule as contested, and any definer of the stored
 * one removes the mark. If the mark stays for two minutes, the first definer stores its own definition, unless its
 * `version` is lower. Definers that were running during a change do this only if the mark was removed before, so they
 * keep following a script's change, or a canary that ran for under 30 seconds. While definers disagree, this costs
 * about two writes for each poll.
 *
 * A definition replaces a stored schedule that is damaged. A schedule in a newer format is left alone. Both are
 * reported, and `schedules()` shows them with a `problem`.
 *
 * While a queue is paused, a schedule with `missed: 'skip'` misses its slots; it notices the pause within 10 seconds.
 * Other schedules keep adding jobs, as far as `overlap` allows.
 *
 * While a queue is full, the slot waits and `queue-full` is reported. After 30 seconds it counts as missed.
 *
 * If the clock jumps forward, the slots in between are missed. If it jumps backwards, no slot repeats: the schedule
 * waits until the clock has caught up. Its definers report `clock-offset` if that takes more than 30 seconds.
 *
 * With the same `version`, or none, a definition that was replaced within the last day does not come back at once, as
 * when an old replica restarts during a rolling update. The call warns, and the replica follows the stored definition.
 * The last eight definitions are remembered. A process that has itself defined the stored schedule in a queue can roll
 * back at once, and so can any call with `runBy: 'workers'`.
 *
 * In a queue, a slot costs one write, and one or two reads in each definer. In a store, it costs three writes and a
 * lock. Each definer also polls each schedule about every 15 seconds. With `runBy: 'workers'`, only the workers poll,
 * and they read one index for all their schedules.
 */
export interface Schedule extends AsyncDisposable {
  readonly name: string;
  /**
   * Stops running the schedule in this process. The schedule stays stored, and other replicas continue. Closing twice
   * is harmless.
   */
  close(): Promise<void>;
}

/** What a queue's `schedule` returns: a {@link Schedule} that also tells its status. */
export interface RunningSchedule extends Schedule {
  /** Returns the state of the schedule in this process, as of its latest poll. This makes no request. */
  status(): ScheduleStatus;
}

/** The maximum number of schedules per queue. */
const MAX_SCHEDULES = 100_000;
/**
 * The limit for schedules with `runBy: 'definers'`. It is lower, because the processes that defined them poll each one
 * separately.
 */
const MAX_POLLED = 1000;

/** The state that all `Queue` objects with the same name share. */
export interface SharedSchedules {
  readonly loops: Map<string, { readonly loop: ScheduleLoop; handles: number }>;
  /** For each schedule name, the checksum of the definition that this process last passed to `define`. */
  readonly definedChecksums: Map<string, number>;
  /** The quota for new schedules, by `runBy`. */
  readonly quotas: Readonly<Record<'definers' | 'workers', ScheduleQuota>>;
}

function checkName(option: string, name: unknown): void {
  if (typeof name === 'string' && /^[\w.:-]{1,64}$/.test(name)) return;
  throw new InvalidOptionError(option, name, '1 to 64 letters, digits, underscores, dots, colons or hyphens');
}

/** The schedules of a queue. */
export class QueueSchedules {
  readonly #link: JobsLink;
  readonly #rules: QueueRules;
  readonly #shared: SharedSchedules;

  constructor(link: JobsLink, rules: QueueRules) {
    this.#link = link;
    this.#rules = rules;
    this.#shared = link.schedules.getOrInsertComputed(rules.name, () => ({
      loops: new Map(),
      definedChecksums: new Map(),
      quotas: { definers: new ScheduleQuota(link.clock), workers: new ScheduleQuota(link.clock) },
    }));
  }

  /** See `Queue.schedule`. */
  async define(name: string, options: ScheduleDefinition & CallOptions): Promise<RunningSchedule> {
    checkName('the name of the schedule', name);
    refuseUnknownKeys('a schedule', options, `${DEFINITION_KEYS} signal`);
    const signal = checkSignal(options.signal);
    const { engine } = this.#link;
    const definition = checkSize(checkDefinition(options));
    if (definition.runBy === 'workers' && engine.dueSchedules === undefined) {
      const message = `runBy: 'workers' needs an engine with dueSchedules, which ${engine.name} lacks; leave runBy out`;
      throw new QuorateError('not-supported', message);
    }
    await createDraft(this.#link, this.#rules, options.input, {}).check();
    return asOneCall(signal, async (write) => {
      const now = await write(this.#store(name, definition, signal));
      evictOldest(this.#shared.definedChecksums.set(name, checksumOf(definition)), MAX_POLLED);
      return definition.runBy === 'workers' ? this.#delegate(name) : this.#joinLoop(name, definition, now);
    });
  }

  /** See `Queue.schedules`. */
  async list<Input>(options: CallOptions & { after?: string | null; limit?: number }): Promise<ScheduleInfo<Input>[]> {
    const { after = null, limit = Number.MAX_SAFE_INTEGER } = options;
    const { engine } = this.#link;
    if (after !== null) checkName('after', after);
    checkNumber('limit', limit, { min: 1 });
    const all: ScheduleInfo<Input>[] = [];
    while (all.length < limit) {
      const page = { after: all.at(-1)?.name ?? after, limit: Math.min(limit - all.length, MAX_BATCH) };
      const { infos } = await this.#link.call(options.signal, (signal) =>
        readPage<Input>(engine, this.#rules.name, page, signal),
      );
      all.push(...infos);
      if (infos.length === 0) break;
    }
    return all;
  }

  /** See `Queue.unschedule`. */
  async remove(name: string, signal: AbortSignal | undefined): Promise<boolean> {
    checkName('the name of the schedule', name);
    const entry = this.#shared.loops.get(name);
    let existed = false;
    for (;;) {
      const [stored] = (await this.#get(name, signal)).schedules;
      existed ||= stored !== undefined;
      if (stored === undefined || (await this.#change(createScheduleChange(name, stored.text, null), signal))) break;
    }
    await entry?.loop.close();
    return existed;
  }

  #get(name: string, callerSignal: AbortSignal | undefined): ReturnType<JobsLink['engine']['schedules']> {
    return this.#link.call(callerSignal, (signal) => this.#link.engine.schedules(this.#rules.name, name, { signal }));
  }

  #change(change: ScheduleChange, callerSignal: AbortSignal | undefined): Promise<boolean> {
    return this.#link.call(callerSignal, (signal) =>
      this.#link.engine.changeSchedule(this.#rules.name, change, { signal }),
    );
  }

  /** Stores a definition, unless the stored one takes precedence. Returns the engine's time. */
  async #store(name: string, definition: Definition, signal: AbortSignal | undefined): Promise<number> {
    const { definedChecksums, quotas } = this.#shared;
    const runBy = definition.runBy ?? 'definers';
    for (;;) {
      const { now, schedules } = await this.#get(name, signal);
      const expected = schedules[0]?.text ?? null;
      const { record, warning } = redefine(name, expected, definition, now, definedChecksums.get(name));
      if (warning !== undefined) {
        if (record === undefined && runBy === 'workers' && warning.code !== 'invalid-option') throw warning;
        this.#link.reporter.warn(warning.code as WarningCode, warning.message);
      }
      if (record === undefined) return now;
      const write = (): Promise<boolean> => this.#change(createScheduleChange(name, expected, record), signal);
      const countFree = (): Promise<number> => this.#countFree(name, definition, signal);
      if (await (expected === null ? quotas[runBy].create(countFree, write, signal) : write())) return now;
    }
  }

  /** How many more schedules with this `runBy` the queue accepts. @throws QuorateError with code `too-large` */
  async #countFree(name: string, { runBy }: Definition, callerSignal: AbortSignal | undefined): Promise<number> {
    const { engine } = this.#link;
    const queue = this.#rules.name;
    let free: number;
    if (runBy === 'workers') {
      const page = { after: null, limit: 0 };
      const { count } = await this.#link.call(callerSignal, (signal) => engine.listSchedules!(queue, page, { signal }));
      free = MAX_SCHEDULES - count;
    } else {
      const all = await this.list({ signal: callerSignal });
      const polled = all.filter(({ definition }) => definition?.runBy !== 'workers');
      free = Math.min(MAX_SCHEDULES - all.length, MAX_POLLED - polled.length);
    }
    // If a concurrent call has just created this schedule, it needs no quota.
    if (free > 0 || (await this.#get(name, callerSignal)).schedules.length > 0) return free;
    const limits = `${MAX_POLLED} schedules, or ${MAX_SCHEDULES} with runBy: 'workers'`;
    const remedy = 'remove some with unschedule, or use another queue';
    throw new QuorateError('too-large', `the queue ${queue} has reached its limit of ${limits}; ${remedy}`);
  }

  /** Creates the handle of a schedule that the workers run. */
  #delegate(name: string): RunningSchedule {
    const lifetime = new Lifetime('the schedule');
    const close = (): Promise<void> => lifetime.close();
    const status = (): ScheduleStatus => ({
      state: lifetime.isClosed || this.#link.isClosing ? 'closed' : 'delegated',
      problems: [],
    });
    return { name, status, close, [Symbol.asyncDispose]: close };
  }

  /** Starts or joins the schedule's loop, and returns a new handle. A process runs one loop per name. */
  #joinLoop(name: string, definition: Definition, now: number): RunningSchedule {
    const entry = this.#shared.loops.get(name) ?? this.#start(name, definition, now);
    if (entry.handles++ > 0) entry.loop.wake(definition);
    const lifetime = new Lifetime('the schedule');
    const close = (): Promise<void> => lifetime.close(() => --entry.handles === 0 && entry.loop.close());
    const status = (): ScheduleStatus =>
      lifetime.isClosed || entry.loop.isClosed
        ? { state: 'closed', problems: [] }
        : { state: 'scheduling', problems: entry.loop.problems };
    return { name, status, close, [Symbol.asyncDispose]: close };
  }

  #start(name: string, definition: Definition, startedAt: number): { readonly loop: ScheduleLoop; handles: number } {
    const { clock, random, reporter } = this.#link;
    const { loops } = this.#shared;
    const report = reporter.failures(`the schedule ${name} of ${this.#rules.name} needs attention`);
    const unregister = this.#link.adopt({ close: () => loop.close() });
    const onEnd = (): void => void (loops.delete(name), unregister());
    const read = (signal: AbortSignal): Promise<ScheduleSnapshot> => this.#read(name, signal);
    const loop = new ScheduleLoop({ name, definition, startedAt, clock, random, report, onEnd, read });
    return loops.set(name, { loop, handles: 0 }).get(name)!;
  }

  async #read(name: string, closed: AbortSignal): Promise<ScheduleSnapshot> {
    const link = this.#link;
    const { now, schedules } = await link.attempt(closed, (signal) =>
      link.engine.schedules(this.#rules.name, name, { signal }),
    );
    return createScheduleSnapshot(link, this.#rules, { name, now, text: schedules[0]?.text ?? null }, closed);
  }
}

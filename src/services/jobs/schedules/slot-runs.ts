import { stringifyStored } from '../../../core/codec/stored-json.ts';
import { ClosedError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, pickOptions } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type Report } from '../../../core/report.ts';
import { retryForever, withAnySignal, Lifetime } from '../../../core/waiting/index.ts';
import { Attempt, checkMaxStuck, drain, Runner } from '../../../core/waiting/runner.ts';
import { addWork } from '../../../core/waiting/work.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import { createStoreReporter } from '../../coordination/background.ts';
import { internalsOf } from '../../coordination/internals.ts';
import type { Grant } from '../../coordination/recipes/grant.ts';
import { Mutex } from '../../coordination/recipes/mutex.ts';
import type { OwnerOptions } from '../../coordination/recipes/queue.ts';
import type { CoordinationStore, WriteOptions } from '../../coordination/store.ts';
import { backgroundRetryOptions, retryWatch } from '../../coordination/waits.ts';
import { readRecord, type OpenRuns, type ScheduleRecord } from './record.ts';
import { isoOf } from './timing.ts';

/** What the handler of {@link openSchedule} gets. */
export interface SlotRun<Input = unknown> {
  /** The time for which this run was scheduled, in milliseconds since the Unix epoch. */
  readonly slot: number;
  /** The input of the stored definition. */
  readonly input: Input;
  /**
   * The number of this attempt, from 1. It rises when a replica dies while running this slot. The slot is abandoned
   * after 5 attempts.
   */
  readonly attempt: number;
  /** A fencing token, higher than that of every earlier run. */
  readonly token: bigint;
  /**
   * A signal that aborts when the handler must stop: after `timeoutMs`, `drainMs` after `close`, or when the run's lock
   * is lost.
   */
  readonly signal: AbortSignal;
}

/** The handler of a schedule. Called for each slot, which is a time at which the schedule is due. */
export type SlotHandler<Input = unknown> = (run: SlotRun<Input>) => unknown;

/** Options for running slots. Each run holds a `Mutex`, configured by `ttlMs`, `owner` and `unsafe`. */
export interface SlotRunOptions extends OwnerOptions {
  /**
   * How long a run may take, in milliseconds. Then its signal aborts, and the run counts as failed.
   *
   * @defaultValue 3600000
   */
  readonly timeoutMs?: number;
  /**
   * How long a handler that ignores its aborted signal holds up the next run, in milliseconds. May be `Infinity`.
   *
   * @defaultValue ten times `timeoutMs`, and at least 600000
   */
  readonly maxStuckMs?: number;
  /** How long `close` lets runs finish, in milliseconds. @defaultValue 8000 */
  readonly drainMs?: number;
}

const LOCK_KEYS = 'ttlMs owner unsafe onError log';
export const RUN_KEYS = `${LOCK_KEYS} timeoutMs maxStuckMs drainMs`;

/** Limits the retries of a slot whose handler crashes the process. */
const MAX_ATTEMPTS = 5;

export function keyOf(name: string): string {
  return `schedules/${name}`;
}

/** Writes a record conditionally. Returns false if the key's revision has changed. */
export async function putRecord(
  store: CoordinationStore,
  key: string,
  record: ScheduleRecord,
  options: WriteOptions,
): Promise<boolean> {
  return (await nullOnError('conflict', store.put(key, stringifyStored(record), options))) !== null;
}

/**
 * Runs the open slots of a schedule in a store: the scheduled times whose run has not finished. All replicas queue for
 * a slot's lock, and the holder runs the slot if it is still open.
 */
export class SlotRuns {
  readonly #store: CoordinationStore;
  readonly #name: string;
  readonly #handler: SlotHandler;
  readonly #lockOptions: OwnerOptions;
  readonly #runner: Runner;
  readonly #maxStuckMs: number;
  readonly #drainMs: number;
  readonly #reportStore: Report;
  readonly #reportRun: Report<[{ readonly slot: number }]>;
  readonly #pendingSlots = new Map<number, Promise<void>>();
  /** The last error of the store for each pending slot. */
  readonly #storeProblems = new Map<number, string>();
  readonly #lifetime = new Lifetime('the schedule');
  /** Why the latest run in this process failed. */
  #runProblem: string | undefined;
  #running = 0;
  /** The three stages of `close`, in order: start no more runs, abort the handlers, abandon pending writes. */
  readonly #draining = new AbortController();
  readonly #stopping = new AbortController();
  readonly #ended = new AbortController();
  readonly #release: () => void;

  /** @throws InvalidOptionError; QuorateError with code `no-fencing` */
  constructor(store: CoordinationStore, name: string, handler: SlotHandler, options: SlotRunOptions) {
    const { timeoutMs = 3_600_000, drainMs = 8000 } = options;
    this.#store = store;
    this.#name = name;
    this.#handler = handler;
    this.#lockOptions = pickOptions(options, LOCK_KEYS);
    checkNumber('timeoutMs', timeoutMs, { min: 1, max: Infinity, integer: false });
    this.#maxStuckMs = checkMaxStuck(options.maxStuckMs, timeoutMs);
    this.#drainMs = checkNumber('drainMs', drainMs, { min: 0, max: Infinity, integer: false });
    this.#reportStore = createStoreReporter(store, options, `the schedule ${name} needs attention`);
    this.#reportRun = createStoreReporter(store, options, `a run of the schedule ${name} failed`, ({ slot }) => ({
      slot: isoOf(slot),
    }));
    this.#runner = new Runner({
      name: `the handler of the schedule ${name}`,
      clock: store.clock,
      timeoutMs,
      report: this.#reportStore,
    });
    this.#lockOf(0); // validates the lock options early
    const isBusy = (): boolean => this.#pendingSlots.size > 0;
    this.#release = addWork({ kind: 'handlers', owner: store, isBusy, drain: () => this.close() });
  }

  get state(): 'scheduling' | 'draining' | 'closed' {
    return this.#ended.signal.aborted ? 'closed' : this.#draining.signal.aborted ? 'draining' : 'scheduling';
  }

  /** The number of handlers that are running. */
  get running(): number {
    return this.#running;
  }

  get problems(): string[] {
    return [...this.#storeProblems.values(), this.#runProblem].filter((problem) => problem !== undefined);
  }

  /** Queues for the lock of each slot that may run now. */
  runOpenSlots({ definition, open }: ScheduleRecord): void {
    for (const [slot] of definition.overlap === 'allow' ? open : open.slice(0, 1)) {
      if (this.#pendingSlots.has(slot) || this.#draining.signal.aborted) continue;
      const pending = this.#lockAndRun(slot).finally(() => {
        this.#pendingSlots.delete(slot);
        this.#storeProblems.delete(slot);
      });
      this.#pendingSlots.set(slot, pending);
    }
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    const { clock } = this.#store;
    const closed = new ClosedError('the schedule', { outcome: 'unknown' });
    this.#draining.abort(closed);
    await drain(clock, this.#drainMs, Promise.all(this.#pendingSlots.values()), () => this.#stopping.abort(closed));
    this.#ended.abort(closed);
    this.#release();
  }

  #lockOf(slot: number): Mutex {
    return new Mutex(this.#store, `schedule.${this.#name}.${slot}`, this.#lockOptions);
  }

  /** Locks and runs a slot, retrying until it is no longer open or the schedule closes. */
  async #lockAndRun(slot: number): Promise<void> {
    const { signal } = this.#draining;
    const attempt = (): Promise<void> => this.#lockOf(slot).run((grant) => this.#runIfOpen(slot, grant), { signal });
    const report = this.#storeReporterOf(slot);
    // Rejects only on close.
    await retryForever(backgroundRetryOptions(this.#store, signal), attempt, report).catch(() => {});
  }

  #storeReporterOf(slot: number): Report {
    return (error) => {
      this.#storeProblems.set(slot, reasonOf(error));
      this.#reportStore(error);
    };
  }

  #reportFailedRun(slot: number, error: unknown): void {
    this.#runProblem = `the run of ${isoOf(slot)}: ${reasonOf(error)}`;
    this.#reportRun(error, { slot });
  }

  /**
   * Records a new attempt, runs the handler, and removes the slot's entry. An entry is `[slot, 1, attempts, token]`,
   * where the token identifies the lock holder.
   */
  async #runIfOpen(slot: number, grant: Grant): Promise<void> {
    const token = String(grant.token);
    const start = (open: OpenRuns): OpenRuns => {
      // Check the lock after the record was read. If another replica takes over later and updates the record, this
      // conditional write fails, even in a store that cannot guard writes with a lock.
      grant.requireHeld();
      const [, , attempts, holderToken] = open;
      return holderToken === token ? open : [slot, 1, (attempts ?? 0) + 1, token];
    };
    const guard = this.#store.caps.guards ? { guard: grant } : {};
    const record = await this.#updateSlot(slot, start, guard);
    const attempt = record?.open.find(([other]) => other === slot)?.[2];
    if (attempt === undefined) return;
    let finalEntry: OpenRuns | null = null;
    if (attempt > MAX_ATTEMPTS) {
      const why = `its replica died or lost its lock ${MAX_ATTEMPTS} times; check the handler, or raise ttlMs`;
      const message = `the slot ${isoOf(slot)} of the schedule ${this.#name} was abandoned: ${why}`;
      this.#reportFailedRun(slot, new QuorateError('job-failed', message, { outcome: 'unknown' }));
    } else if (!(await this.#run(record!, slot, attempt, grant))) finalEntry = [slot, 1, attempt - 1];
    // This write does not require the lock: a finished run should be recorded even if the lock was just lost. The token
    // comparison skips the write if another attempt has started.
    await this.#updateSlot(slot, (open) => (open[3] === token ? finalEntry : open));
  }

  /** Runs the handler. Returns `false` if `close` interrupted it. @throws SessionLostError */
  async #run({ definition }: ScheduleRecord, slot: number, attempt: number, grant: Grant): Promise<boolean> {
    const { input, overlap } = definition;
    const stuckWaitMs = overlap === 'allow' ? 0 : this.#maxStuckMs;
    const runOptions = {
      what: `the handler of the schedule ${this.#name}`,
      item: `the slot ${isoOf(slot)}`,
      stuckWaitMs,
    };
    const run = new Attempt();
    const slotRun = run.addSignalTo({ slot, input, attempt, token: grant.token });
    const handle = (): Promise<unknown> => internalsOf(this.#store).holders.runHandler(() => this.#handler(slotRun));
    grant.requireHeld();
    if (this.#draining.signal.aborted) return false;
    this.#running++;
    try {
      await withAnySignal([grant.signal, this.#stopping.signal], (signal) =>
        this.#runner.run({ ...runOptions, signal, holdUntil: signal }, handle, run),
      );
      this.#runProblem = undefined;
    } catch (error) {
      if (grant.signal.aborted && error === grant.signal.reason) throw error;
      if (this.#stopping.signal.aborted && error === this.#stopping.signal.reason) return false;
      this.#reportFailedRun(slot, error);
    } finally {
      this.#running--;
    }
    return true;
  }

  /** Replaces or removes a slot's entry, and returns the updated record. Retries while the store is unavailable. */
  async #updateSlot(
    slot: number,
    change: (open: OpenRuns) => OpenRuns | null,
    options: WriteOptions = {},
  ): Promise<ScheduleRecord | null> {
    const [store, key, { signal }] = [this.#store, keyOf(this.#name), this.#ended];
    const attempt = async (): Promise<ScheduleRecord | null> => {
      for (;;) {
        const entry = await store.get(key, { signal });
        const old = entry && readRecord(this.#name, entry.text);
        if (old === null || old instanceof QuorateError) return null; // `ScheduleLoop` reports this
        const open = old.open.map((item) => (item[0] === slot ? change(item) : item));
        if (open.every((item, index) => item === old.open[index])) return old;
        const record = { ...old, open: open.filter((item) => item !== null) };
        if (await putRecord(store, key, record, { ...options, ifRevision: entry!.revision, signal })) return record;
      }
    };
    const record = await retryWatch(store, signal, this.#storeReporterOf(slot), attempt);
    this.#storeProblems.delete(slot);
    if (record !== null) this.runOpenSlots(record);
    return record;
  }
}

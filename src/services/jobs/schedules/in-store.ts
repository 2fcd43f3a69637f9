/**
 * Schedules that need no job queue. The schedule is a record in a coordination store, whose `open` field lists the
 * scheduled times (slots) whose runs have not finished.
 */
import { checkHandler } from '../../../core/callback-results.ts';
import { checkStorable } from '../../../core/codec/stored-json.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { asOneCall, type TrackWrite } from '../../../core/outcome.ts';
import { Reporter } from '../../../core/report.ts';
import { systemRandom } from '../../../core/system.ts';
import { refuseUnknownKeys } from '../../../core/unknown-keys.ts';
import { checkSignal, onAbort, withTimeout } from '../../../core/waiting/index.ts';
import type { WarningCode } from '../../../core/warning-codes.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { createStoreReporter } from '../../coordination/background.ts';
import { internalsOf } from '../../coordination/internals.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { retryCall, signalOf } from '../../coordination/waits.ts';
import { checkName } from '../../engine-client/strings.ts';
import { checkDefinition, DEFINITION_KEYS, type ScheduleDefinition } from './definition.ts';
import type { Schedule, ScheduleStatus } from './in-queue.ts';
import { ScheduleLoop, type ScheduleSnapshot } from './loop.ts';
import { redefine } from './plan.ts';
import { scheduleInfoOf, type ScheduleInfo } from './record.ts';
import { keyOf, putRecord, RUN_KEYS, SlotRuns, type SlotHandler, type SlotRunOptions } from './slot-runs.ts';

/** Options of {@link openSchedule}. `signal` aborts only the opening call, not the schedule. */
export interface StoreScheduleOptions extends SlotRunOptions, CallOptions {}

/** What this process knows about its work on a {@link StoreSchedule}. */
export interface StoreScheduleStatus extends ScheduleStatus {
  readonly state: 'scheduling' | 'draining' | 'closed';
  /** The number of handlers that are running in this process. */
  readonly running: number;
}

/**
 * A schedule that is kept in a coordination store, and calls its handler directly, without a job queue. Created by
 * {@link openSchedule}.
 */
export interface StoreSchedule<Input = unknown> extends Schedule {
  /** Returns the stored schedule, or `null` if it was removed. */
  info(options?: CallOptions): Promise<ScheduleInfo<Input> | null>;
  /** Removes the schedule for all replicas, and closes it in this process. Returns whether it existed. */
  remove(options?: CallOptions): Promise<boolean>;
  /**
   * Starts no more runs, and waits up to `drainMs` for those in progress. Runs that have not finished by then are
   * aborted, and run again in another replica.
   */
  close(): Promise<void>;
}

/** What `openSchedule` returns: a {@link StoreSchedule} that also tells its status. */
export interface RunningStoreSchedule<Input = unknown> extends StoreSchedule<Input> {
  /**
   * Returns the state of the schedule in this process. This makes no request. `problems` also has the error of a failed
   * run, until a later run succeeds in this process.
   */
  status(): StoreScheduleStatus;
}

/** How long `openSchedule` waits for an unavailable store. */
const OPEN_TIMEOUT_MS = 30_000;

/**
 * Runs a handler for each slot of a schedule, in one of the replicas that have opened it. A slot runs again only if its
 * replica stops or loses its lock before the handler returns. If the handler throws, the error is reported and the slot
 * is not run again: for retries, use `Queue.schedule`.
 *
 * A store has no clock, so the replica whose clock reaches a slot first starts the run. The process stays alive until
 * `close`.
 *
 * @param name - up to 64 letters, digits and `_.-`
 * @throws InvalidOptionError; TimeoutError if the store does not answer within 30 s; QuorateError with code
 * `no-fencing`, `not-encodable` or `too-large`
 */
export async function openSchedule<Input = undefined>(
  store: CoordinationStore,
  name: string,
  definition: ScheduleDefinition<Input>,
  handler: SlotHandler<Input>,
  options: StoreScheduleOptions = {},
): Promise<RunningStoreSchedule<Input>> {
  checkOptionKeys('openSchedule', options, `${RUN_KEYS} signal`);
  refuseUnknownKeys('a schedule', definition, DEFINITION_KEYS);
  const [{ clock }, key] = [store, keyOf(checkName('the name of the schedule', name))];
  const { log, random = systemRandom, closed } = internalsOf(store);
  const warner = new Reporter({ log: options.log ?? log });
  const checked = checkDefinition(definition);
  checkStorable(`the input of the schedule ${name}`, definition.input);
  if (checked.runBy !== undefined)
    throw new InvalidOptionError('runBy', checked.runBy, 'left out, since a store has no workers; use Queue.schedule');
  const runs = new SlotRuns(store, name, checkHandler('handler', handler) as SlotHandler, options);
  const define = async (signal: AbortSignal, write: TrackWrite): Promise<void> => {
    for (;;) {
      const entry = await store.get(key, { signal });
      const { record, warning } = redefine(name, entry?.text ?? null, checked, Math.floor(clock.wall()));
      if (warning !== undefined) warner.warn(warning.code as WarningCode, warning.message);
      if (
        record === undefined ||
        (await write(putRecord(store, key, record, { ifRevision: entry?.revision ?? 0n, signal })))
      )
        return;
    }
  };
  const startedAt = Math.floor(clock.wall());
  const timeout = { clock, signal: checkSignal(options.signal), what: store.engine, timeoutMs: OPEN_TIMEOUT_MS };
  await asOneCall(timeout.signal, (write) =>
    withTimeout(timeout, (signal) => retryCall(store, signal, () => define(signal, write))),
  );
  const loop = new ScheduleLoop({
    name,
    definition: checked,
    startedAt,
    clock,
    random,
    report: createStoreReporter(store, options, `the schedule ${name} needs attention`),
    read: (signal) => readSnapshot(store, key, runs, signal),
    onRecord: (record) => runs.runOpenSlots(record),
    onEnd: () => (unwatch(), void runs.close()),
  });
  const unwatch = onAbort(closed.signal, () => void loop.close());
  const close = async (): Promise<void> => void (await Promise.all([loop.close(), runs.close()]));
  return {
    name,
    status: () => statusOf(loop, runs),
    async info(callOptions) {
      const entry = await store.get(key, { signal: signalOf('info', callOptions, warner) });
      return entry && scheduleInfoOf(name, entry.text, Math.floor(clock.wall()));
    },
    async remove(callOptions) {
      const existed = await store.delete(key, { signal: signalOf('remove', callOptions, warner) });
      await close();
      return existed;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

function statusOf(loop: ScheduleLoop, { state, running, problems }: SlotRuns): StoreScheduleStatus {
  return { state, running, problems: state === 'closed' ? [] : [...new Set([...loop.problems, ...problems])] };
}

async function readSnapshot(
  store: CoordinationStore,
  key: string,
  runs: SlotRuns,
  signal: AbortSignal,
): Promise<ScheduleSnapshot> {
  const entry = await store.get(key, { signal });
  return {
    now: Math.floor(store.clock.wall()),
    text: entry?.text ?? null,
    stillOpen: async ({ open }) => open, // each run removes its own entry when it finishes
    async replace(advanced, slots) {
      // An entry of `open` is `[slot, number of runs]`. In a store, each run has its own entry.
      const record = { ...advanced, open: [...advanced.open, ...slots.map((slot) => [slot, 1] as const)] };
      const isStored = await putRecord(store, key, record, { ifRevision: entry!.revision, signal });
      if (isStored) runs.runOpenSlots(record);
      return isStored;
    },
  };
}

import { QuorateError } from '../../../base/core/errors.js';
import { checkNumber } from '../../../base/core/options.js';
import { defineState } from '../../../replication/state/define.js';
import { MAX_BATCH, MAX_CALL_BYTES } from '../engine.js';
import type { Claim, JobLimits, JobState, NewJob, ScheduleChange, Settlement, StoredSchedule } from '../engine.js';
import type { Outcome } from '../values.js';
import { claimJobs, nextInMs, type Terms } from './claim.js';
import { countsOf, outcomesOf, outdated, pageOf, sentJob, type SentJob, type SweepRule } from './read.js';
import { collections, named, rowAt, rowOf, within, type Readable, type Writable } from './rows.js';
import { ENTRY_BYTES, Write } from './write.js';

/** The size limit of an embedded job engine. */
export interface JobsLimits {
  /**
   * The limit on the total size of all jobs, including finished ones, in bytes; at most 2 GiB. A job counts as the
   * length of its strings plus about 300 bytes. Above the limit, `add` rejects with `queue-full`, but workers keep
   * running. The leader's limit applies, so give all members the same value. Allow a heap of four times this size: a
   * member has a second copy of the data while it receives a snapshot.
   *
   * @defaultValue 2 GiB. With `openJobs`: about a quarter of the Node.js heap limit, up to 2 GiB.
   */
  readonly maxBytes?: number;
}

/** What the commands of a member know of its process. */
interface Settings extends JobsLimits {
  /** For how long the cluster has had its leader. @defaultValue for ever */
  readonly ledForMs?: () => number;
}

const MAX_BYTES = 2 * 1024 ** 3;

/** The result of a command may have 16 KiB. */
const MOST_RESULT_BYTES = 16_000;

/** A result of this length is kept however full the state is. */
const SMALL_OUTCOME = 1024;

/** What a claim returns: its jobs, or only their numbers if they are too large for a result. */
type ClaimResult = { readonly nextInMs: number | null } & (
  | { readonly jobs: readonly SentJob[] }
  | { readonly numbers: readonly number[] }
);

/** The state of an embedded engine. */
export type JobsState = ReturnType<typeof jobsState>;

/** Defines the state. @throws InvalidOptionError */
// eslint-disable-next-line @typescript-eslint/explicit-module-boundary-types -- it is inferred from the functions
export function jobsState({ maxBytes = MAX_BYTES, ledForMs = () => Infinity }: Settings = {}) {
  checkNumber('maxBytes', maxBytes, { min: 1, max: MAX_BYTES });
  const termsOf = ({ context }: Readable, queue: string, limits: JobLimits): Terms => {
    return { queue, limits, ledSince: context.time - Math.floor(ledForMs()) };
  };
  return defineState(
    collections,
    {
      ...commands,
      add: writing((write, jobs: readonly NewJob[]) => addJobs(write, jobs, maxBytes)),
      settle: writing((write, queue: string, settlements: readonly Settlement[]) =>
        settlements.map((settlement) => settleJob(write, queue, fitted(write, settlement, maxBytes))),
      ),
      changeSchedule: writing((write, queue: string, { name, expected, text, jobs }: ScheduleChange) => {
        if ((write.state.schedules.get(named(queue, name)) ?? null) !== expected) return false;
        addJobs(write, jobs, maxBytes);
        write.setSchedule(queue, name, text);
        return true;
      }),
      claim(state, queue: string, claim: Claim): ClaimResult {
        const [write, terms] = [new Write(state), termsOf(state, queue, claim.limits)];
        const { jobs, bytes } = claimJobs(write, terms, claim);
        write.commit();
        const given = bytes <= MOST_RESULT_BYTES ? { jobs } : { numbers: jobs.map(([number]) => number) };
        return { ...given, nextInMs: nextInMs(state, terms) };
      },
    },
    {
      ...queries,
      nextInMs: (state, queue: string, limits: JobLimits) => nextInMs(state, termsOf(state, queue, limits)),
    },
  );
}

function writing<Args extends unknown[], Result>(command: (write: Write, ...args: Args) => Result) {
  return (state: Writable, ...args: Args): Result => {
    const write = new Write(state);
    const result = command(write, ...args);
    write.commit();
    return result;
  };
}

function addJobs(write: Write, jobs: readonly NewJob[], maxBytes: number): boolean[] {
  const { numbers, bytes, buckets } = write.state;
  const added = jobs.map((job) => !numbers.has(named(job.queue, job.id)) && (write.add(job), true));
  const held = bytes.value + buckets.size * ENTRY_BYTES;
  if (write.growth === 0 || held + write.growth <= maxBytes) return added;
  const found = `all queues hold ${held} bytes, and ${write.growth} more exceed the limit of ${maxBytes}`;
  const remedy = 'add workers, keep fewer finished jobs, or raise maxBytes and the heap of the members';
  throw new QuorateError('queue-full', `${found}; ${remedy}`);
}

function settleJob(write: Write, queue: string, settlement: Settlement): boolean {
  const row = rowOf(write.state, queue, settlement.id);
  if (row?.claim !== settlement.claim) return false;
  if (row.state !== 'running') return settlement.type !== 'renew';
  write.settle(row, settlement);
  return true;
}

/** Workers go on beyond `maxBytes`, but their results must not fill the heap: the member could then not even restart. */
function fitted(write: Write, settlement: Settlement, maxBytes: number): Settlement {
  const { type, outcome = '' } = settlement;
  const held = write.state.bytes.value + write.growth;
  if (type !== 'done' || outcome.length <= SMALL_OUTCOME || held + outcome.length <= 1.5 * maxBytes + MAX_CALL_BYTES)
    return settlement;
  const message = `the result was not kept, since all queues hold ${held} bytes; keep fewer finished jobs, or raise maxBytes (${maxBytes})`;
  const error = { name: 'QuorateError', message, code: 'too-large' };
  return { ...settlement, outcome: JSON.stringify({ error } satisfies Outcome) };
}

const commands = {
  setPaused: writing((write, queue: string, isPaused: boolean) => {
    write.tally(queue).isPaused = isPaused;
    write.wake(queue, 'ready');
  }),
  retry: writing((write, queue: string, ids: readonly string[]) =>
    ids.map((id) => {
      const row = rowOf(write.state, queue, id);
      return row?.state === 'dead' && (write.revive(row), true);
    }),
  ),
  remove: writing((write, queue: string, ids: readonly string[]) =>
    ids.map((id) => {
      const row = rowOf(write.state, queue, id);
      return row !== undefined && (write.remove(row), write.wake(queue, 'finished'), true);
    }),
  ),
  sweep: writing((write, queue: string, rule: SweepRule) => {
    const rows = outdated(write.state, queue, rule, MAX_BATCH);
    for (const row of rows) write.remove(row);
    return rows.length;
  }),
};

const queries = {
  /** Those of some jobs that still run under a claim. */
  claimed: (state: Readable, claim: string, numbers: readonly number[]): SentJob[] =>
    numbers
      .filter((number) => state.rows.has(number) && rowAt(state, number).claim === claim)
      .map((number) => sentJob(state, number)),
  get(state: Readable, queue: string, id: string): SentJob | null {
    const number = state.numbers.get(named(queue, id));
    return number === undefined ? null : sentJob(state, number);
  },
  states: (state: Readable, queue: string, ids: readonly string[]): (JobState | null)[] =>
    ids.map((id) => rowOf(state, queue, id)?.state ?? null),
  page: pageOf,
  childOutcomes: outcomesOf,
  counts: countsOf,
  hasOutdated: (state: Readable, queue: string, rule: SweepRule) => outdated(state, queue, rule, 1).length > 0,
  queues({ queues }: Readable): string[] {
    const names: string[] = [];
    for (const name of queues.keys()) if (names.push(name) === MAX_BATCH) break;
    return names;
  },
  schedules({ schedules, context }: Readable, queue: string, only: string | null) {
    const range = only === null ? within(queue) : { from: named(queue, only), to: named(queue, `${only}\0`) };
    const found = Array.from(schedules.entries(range), ([key, text]) => ({ name: key.slice(queue.length + 1), text }));
    return { now: context.time, schedules: found as StoredSchedule[] };
  },
  /** Differs after each change that those who watch a topic must hear of, also if the queue has come and gone. */
  news: ({ queues, forgotten }: Readable, queue: string, topic: 'ready' | 'finished'): number =>
    queues.get(queue)?.[topic] ?? -1 - forgotten.value,
};

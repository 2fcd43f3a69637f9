import { QuorateError } from '../../../base/core/errors.js';
import type { Usage } from '../../../replication/state/capacity.js';
import { MAX_CALL_BYTES, type Claim, type Settlement } from '../engine.js';
import type { Outcome } from '../values.js';
import { firstRow, named, within, type Readable, type Row, type Tally } from './rows.js';
import { ENTRY_BYTES, type Write } from './write.js';

/** A result of this length is kept however full the state is. */
const SMALL_OUTCOME = 1024;

/** Finding the oldest done job reads all queues. To spread that cost, at least one job is removed per this many queues. */
const QUEUES_PER_REMOVAL = 16;

const REMEDY = 'add workers, retry or remove dead jobs, lower keep.done, or raise maxBytes and the heap of the members';

/** How much of the quota is in use. */
export function usageOf(state: Readable, maxBytes: number): Usage {
  return { resource: 'jobs', used: state.bytes.value, limit: maxBytes, remedy: REMEDY };
}

/**
 * Removes done jobs until the state is within `maxBytes`, or no larger than before the command. So the work
 * stays in proportion to the command, even if results have filled the state far beyond the limit.
 *
 * @throws QuorateError with code `queue-full` if that is not possible. The removals are undone with the command.
 */
export function requireRoom(write: Write, maxBytes: number): void {
  const { growth, state } = write;
  const held = state.bytes.value + state.buckets.size * ENTRY_BYTES;
  const fits = (): boolean => write.growth <= 0 || held + write.growth <= maxBytes;
  if (!fits()) removeDone(write, fits);
  if (fits()) return;
  const found = `all queues hold ${held} bytes, and ${growth} more exceed the limit of ${maxBytes}`;
  throw new QuorateError('queue-full', `${found}; ${REMEDY}`);
}

/** Evicts done jobs of all queues, oldest first, until that is enough or none may be evicted. */
function removeDone(write: Write, isEnough: () => boolean): void {
  const { queues } = write.state;
  const heads = [...queues].flatMap(([queue, tally]) => oldestEvictable(write, queue, tally));
  let least = Math.floor(queues.size / QUEUES_PER_REMOVAL);
  while (heads.length > 0 && (least-- > 0 || !isEnough())) {
    const oldest = heads.reduce((a, b) => (a.order < b.order ? a : b));
    write.remove(oldest);
    heads.splice(heads.indexOf(oldest), 1, ...oldestEvictable(write, oldest.queue, write.tally(oldest.queue)));
  }
}

function oldestEvictable({ state, now }: Write, queue: string, { done, keepDone }: Readonly<Tally>): [Row] | [] {
  if (done === 0) return [];
  const row = firstRow(state, state.finished, within(named(queue, 'done')))!;
  const isKept = keepDone !== undefined && done <= keepDone.maxCount && now - row.at! < keepDone.maxAgeMs;
  return isKept ? [] : [row];
}

/** Whether a claim must store its retention. A queue without jobs stores nothing. */
export function changesRetention({ queues }: Readable, queue: string, given: Claim['keepDone']): boolean {
  const stored = queues.get(queue)?.keepDone;
  return queues.has(queue) && (stored?.maxAgeMs !== given?.maxAgeMs || stored?.maxCount !== given?.maxCount);
}

/** Workers go on beyond `maxBytes`, but their results must not fill the heap: the member could then not even restart. */
export function fitted(write: Write, settlement: Settlement, maxBytes: number): Settlement {
  const { type, outcome = '' } = settlement;
  if (type !== 'done' || outcome.length <= SMALL_OUTCOME) return settlement;
  const held = write.state.bytes.value + write.growth;
  if (held + outcome.length <= 1.5 * maxBytes + MAX_CALL_BYTES) return settlement;
  const message = `the result was not kept, since all queues hold ${held} bytes; keep fewer finished jobs, or raise maxBytes (${maxBytes})`;
  const error = { name: 'QuorateError', message, code: 'too-large' };
  return { ...settlement, outcome: JSON.stringify({ error } satisfies Outcome) };
}

/**
 * Operator commands that skip or retry a stuck record or replay dead letters, from any process. Only the group's
 * consumers can run the handler and move the position, so these functions send them a request, and wait briefly for
 * its effect.
 */
import { QuorateError } from '../../core/errors.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { MAX_RECORDS, type GroupRequest, type StoredRecord } from './engine.ts';
import { causeOfCopy, decodeDeadLetter } from './groups/dead-letters.ts';
import { findDeadRange, pollUntilFound, type StuckRecord } from './groups/group.ts';
import type { Log } from './log.ts';
import { scanDeadLetters } from './operate.ts';
import type { Stream } from './stream.ts';

/** How long to wait for consumers to act, in milliseconds. The request stays valid afterwards. */
const WAIT_MS = 5000;

type StuckPosition = CallOptions & { readonly partition: number; readonly offset: number };

/**
 * Moves a stuck record to the dead letters. `isDone` is `false` if no consumer has done so yet.
 *
 * @throws QuorateError with code `not-found` if the group is not stuck there; `not-supported` for a projection
 */
export async function skipStuckRecord(
  stream: Stream,
  group: string,
  at: StuckPosition,
): Promise<{ readonly isDone: boolean }> {
  const { log } = stream.parts.appender;
  const { partition, offset, since, canSkip } = await requireStuck(stream, group, at);
  if (!canSkip) {
    const problem = `${subjectOf(stream, group)} is a projection, which skips no records`;
    throw new QuorateError('not-supported', `${problem}; fix its handler`);
  }
  await send(log, group, { type: 'skip', partition, offset, since }, at.signal);
  return { isDone: await waitBriefly(log, at.signal, async () => (await findStuck(stream, group, at)) === undefined) };
}

/**
 * Ends the backoff of a stuck record. `isDone` is `false` if no consumer has finished another attempt yet. `error` is
 * set if that attempt has failed. The group is then still stuck, unless it was the last attempt (`isDead`).
 *
 * @throws QuorateError with code `not-found` if the group is not stuck there
 */
export async function retryStuckRecord(
  stream: Stream,
  group: string,
  at: StuckPosition,
): Promise<{ readonly isDone: boolean; readonly error?: string; readonly isDead?: true }> {
  const { log } = stream.parts.appender;
  const { partition, offset, attempts } = await requireStuck(stream, group, at);
  const letters = await findDeadRange(stream.parts.deadLetterAppender(group).log, group, at.signal);
  await send(log, group, { type: 'skip', partition, offset, since: -1, retryAtAttempts: attempts }, at.signal);
  let error: string | undefined;
  const isDone = await waitBriefly(log, at.signal, async () => {
    const record = await findStuck(stream, group, at);
    error = record?.error;
    return record?.attempts !== attempts;
  });
  if (!isDone) return { isDone };
  if (error !== undefined) return { isDone, error };
  error = await findErrorOfNewLetter(stream, group, at, letters?.until ?? 0);
  return error === undefined ? { isDone } : { isDone, error, isDead: true };
}

/** Returns the error of a record, if it has become a dead letter at or after the offset `from` of the dead letters. */
async function findErrorOfNewLetter(
  stream: Stream,
  group: string,
  { partition, offset, signal }: StuckPosition,
  from: number,
): Promise<string | undefined> {
  let error: string | undefined;
  await scanDeadLetters(stream, group, { after: String(from), signal }, (stored) => {
    const letter = decodeDeadLetter(stored);
    if (letter.partition === partition && letter.record.offset === offset) error = letter.error;
    return error !== undefined;
  });
  return error;
}

async function findStuck(stream: Stream, group: string, at: StuckPosition): Promise<StuckRecord | undefined> {
  const { stuck } = await stream.group(group).status({ signal: at.signal });
  return stuck?.find(({ partition, offset }) => partition === at.partition && offset === at.offset);
}

async function requireStuck(stream: Stream, group: string, at: StuckPosition): Promise<StuckRecord> {
  const record = await findStuck(stream, group, at);
  if (record !== undefined) return record;
  const problem = `${subjectOf(stream, group)} is not stuck at offset ${at.offset} of partition ${at.partition}`;
  throw new QuorateError('not-found', `${problem}; check its status again`);
}

/**
 * Gives all dead letters, or the oldest with the record id `id`, one more attempt. `replayed` is their number, and
 * `dead` the number of dead letters afterwards. `isDone` is `false` if the consumers have not finished yet. `error` is
 * set if the letter `id` has failed again.
 *
 * @throws QuorateError with code `conflict` if no consumer runs, or another replay does; `not-found`; `too-large`
 */
export async function replayDeadLetters(
  stream: Stream,
  group: string,
  { id, signal }: CallOptions & { readonly id?: string | undefined } = {},
): Promise<{ readonly replayed: number; readonly dead: number; readonly isDone: boolean; readonly error?: string }> {
  const { members, dead } = await stream.group(group).status({ signal });
  if (dead === 0 && id !== undefined) throw noSuchLetterError(stream, group, id);
  if (dead === 0) return { replayed: 0, dead, isDone: true };
  const [{ log }, subject] = [stream.parts.deadLetterAppender(group), subjectOf(stream, group)];
  if (members.length === 0)
    throw new QuorateError('conflict', `${subject} has no consumer to handle its dead letters; start one first`);
  const isIdle = async (): Promise<boolean> =>
    (await log.call(signal, (info, signal) => log.link.engine.groups.get(info, group, { signal }))).members.length ===
    0;
  if (!(await waitBriefly(log, signal, isIdle)))
    throw new QuorateError('conflict', `${subject} is already replaying dead letters; wait until it has finished`);
  const readRange = async () => (await findDeadRange(log, group, signal)) ?? { from: 0, until: 0, count: 0 };
  const range = await readRange();
  const { until, only } =
    id === undefined ? { ...range, only: undefined } : await selectLetter(stream, group, id, range, signal);
  const deadLetterStreamId = await log.call(signal, async (info) => info.id);
  const request = {
    type: 'replay-dead',
    id: log.link.newId(),
    deadLetterStreamId,
    untilOffset: until,
    onlyOffset: only?.offset,
  } as const;
  await send(stream.parts.appender.log, group, request, signal);
  const isDone = await waitBriefly(log, signal, async () => (await readRange()).from >= until);
  if (isDone && (await wasCopied(stream, group, only, signal)))
    throw new QuorateError('conflict', `${subject} ran another replay instead; try again`, { outcome: 'unknown' });
  const result = { replayed: id === undefined ? range.count : 1, dead: (await readRange()).count, isDone };
  if (!isDone || only === undefined) return result;
  const { partition, record } = decodeDeadLetter(only);
  const error = await findErrorOfNewLetter(stream, group, { partition, offset: record.offset, signal }, range.until);
  return error === undefined ? result : { ...result, error };
}

/**
 * Detects that a concurrent replay request ran instead of ours. A replay of a single dead letter appends copies of the
 * other letters without handling them. So this looks for a copy of `only`, or for any copy if all letters were
 * requested.
 */
async function wasCopied(
  stream: Stream,
  group: string,
  only: StoredRecord | undefined,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const wanted = only && { ...decodeDeadLetter(only), ...causeOfCopy(only) };
  let isFound = false;
  await scanDeadLetters(stream, group, { signal }, (letter) => {
    const { record, deadAt } = decodeDeadLetter(letter); // only a copy has `deadAt`
    isFound = wanted ? record.id === wanted.record.id && deadAt === wanted.deadAt : deadAt !== undefined;
    return isFound;
  });
  return isFound;
}

/**
 * Finds the dead letter to replay (`only`), and the offset at which the replay ends (`until`). Records can be removed
 * only from the start of a stream. So unless the letter is the oldest, the replay covers all letters and appends the
 * others again, which keeps the order of each key.
 */
async function selectLetter(
  stream: Stream,
  group: string,
  id: string,
  range: { readonly until: number; readonly count: number },
  signal: AbortSignal | undefined,
): Promise<{ readonly until: number; readonly only: StoredRecord }> {
  let only: StoredRecord | undefined;
  let visited = 0;
  const next = await scanDeadLetters(stream, group, { signal }, (letter) => {
    visited++;
    if (decodeDeadLetter(letter).record.id === id) only = letter;
    return only !== undefined;
  });
  if (only === undefined && next === null) throw noSuchLetterError(stream, group, id);
  if (only !== undefined && visited === 1) return { until: only.offset + 1, only };
  if (only !== undefined && range.count <= MAX_RECORDS) return { until: Math.max(range.until, only.offset + 1), only };
  const problem = `${subjectOf(stream, group)} has too many dead letters to replay one from the middle`;
  throw new QuorateError('too-large', `${problem}; replay the oldest, or all`);
}

function send(log: Log, group: string, request: GroupRequest, callerSignal: AbortSignal | undefined): Promise<void> {
  const { groups, name } = log.link.engine;
  return log.call(callerSignal, async (info, signal) => {
    if (groups.request !== undefined) return groups.request(info, group, request, { signal });
    throw new QuorateError('not-supported', `${name} cannot send requests to consumers; use replayDead or seek`);
  });
}

/** Returns whether `check` became true within `WAIT_MS`. */
function waitBriefly(log: Log, signal: AbortSignal | undefined, check: () => Promise<boolean>): Promise<boolean> {
  const { clock, closed } = log.link;
  const deadline = clock.now() + WAIT_MS;
  return pollUntilFound(
    log,
    signal ?? closed,
    async () => (await check()) || (clock.now() < deadline ? undefined : false),
  );
}

function subjectOf({ name }: Stream, group: string): string {
  return `the group ${group} of the stream ${name}`;
}

function noSuchLetterError(stream: Stream, group: string, id: string): QuorateError {
  return new QuorateError('not-found', `${subjectOf(stream, group)} has no dead letter ${id}; list them again`);
}

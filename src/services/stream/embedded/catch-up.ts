import { isBytes } from '../../../base/core/bytes.js';
import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError, MalformedError, QuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { Report } from '../../../base/core/report.js';
import { backOffMs, pauseInBackground } from '../../../base/waiting/index.js';
import { BACK_OFF } from '../../engine-client/link.js';
import type { Disk } from './disk.js';
import { SEGMENT_NAME, type Partition, type Segment } from './partition.js';
import type { StreamsState } from './state.js';

/** Small enough not to delay heartbeats. */
const PIECE_BYTES = 256 * 1024;

/** How many rounds of requests to all members may fail without a report. Members start one by one. */
const QUIET_ROUNDS = 6;

/** Asks a member that has applied `index` for a piece of a file. The answer is `null` if a later command has dropped the file. */
export interface PieceRequest {
  readonly index: number;
  readonly name: string;
  readonly position: number;
  readonly length: number;
  /** Above 0, it passes the request on to another member, which this number chooses. */
  readonly relay: number;
}

/** @throws MalformedError */
export function parsePieceRequest(body: unknown): PieceRequest {
  const { index, name, position, length, relay } = Object(body) as PieceRequest;
  const isValid = [index, position, length, relay].every((number) => Number.isSafeInteger(number) && number >= 0);
  if (isValid && typeof name === 'string' && SEGMENT_NAME.test(name))
    return { index, name, position, length: Math.min(length, PIECE_BYTES), relay };
  throw new MalformedError('the request for a file of records is invalid');
}

/** A segment file of which this member has only the first part. */
export interface Gap extends Segment {
  readonly partition: Partition;
  readonly have: number;
}

/** How a member reaches the files of the others. */
export interface Sources {
  readonly clock: Clock;
  readonly random: () => number;
  readonly signal: AbortSignal;
  readonly report: Report;
  /** How many bytes fit into an answer of this member. Default: any number. */
  readonly maxBytesFrom?: (member: NodeId) => number;
  readonly others: () => readonly NodeId[];
  readonly ask: (member: NodeId, request: PieceRequest) => Promise<unknown>;
}

/**
 * Makes the files fit a state from a snapshot, as far as this disk can: removes what the state does not have, and finds what is missing.
 *
 * @param trusted - up to which position a file is known to be right. What is beyond is checked record by record
 */
export async function findGaps(disk: Disk, state: StreamsState, trusted: (file: Segment) => number): Promise<Gap[]> {
  const [sizes, segments] = [await disk.list(), state.segments()];
  for (const name of sizes.keys()) if (!segments.has(name)) await disk.remove(name);
  const gaps: Gap[] = [];
  for (const segment of segments.values()) {
    const { name, from, to } = segment;
    const end = from + (sizes.get(name) ?? 0);
    if (end > to) await disk.truncate(name, to - from);
    let have = Math.min(trusted(segment), to);
    if (have > end) have = from; // it may end within a record
    if (have < to && end > from) {
      disk.adopt(name);
      have = await checkedUpTo({ ...segment, have });
    }
    if (have < to) gaps.push({ ...segment, have });
  }
  return gaps;
}

/** Where the records end that are whole and right. */
async function checkedUpTo({ partition, have, to }: Gap): Promise<number> {
  let end = have;
  const scan = partition.scan(have, to, (frame) => frame.hasBody() && (end += frame.end - frame.at) > 0);
  await scan.catch((error: unknown) => isQuorateError(error, 'journal-corrupt') || Promise.reject(error));
  return end;
}

/** Code `journal-missing-file`. */
export function missingFile({ name, from, have }: Gap, more: string): QuorateError {
  const what = `the file of records ${name} is missing or damaged from byte ${have - from} on`;
  return new QuorateError('journal-missing-file', `${what}, and ${more}`);
}

/**
 * Fetches the rest of a file, from whichever member has it, however long that takes. All members write the same bytes.
 *
 * @throws the reason of the signal; what the disk throws
 */
export async function fillGap(disk: Disk, index: number, first: Gap, sources: Sources): Promise<void> {
  const { clock, random, signal, report } = sources;
  let gap = first;
  for (let round = 1; ; round++) {
    // A new member knows only the leader, whose copy may be damaged.
    const relay = round % 2 === 0 ? round / 2 : 0;
    for (const member of sources.others()) {
      const pieceBytes = Math.min(PIECE_BYTES, sources.maxBytesFrom?.(member) ?? Infinity);
      if (
        await download(disk, gap, pieceBytes, (piece) =>
          sources.ask(member, { ...piece, index, relay }).catch(() => undefined),
        )
      )
        return;
      gap = { ...gap, have: await checkedUpTo(gap) };
      if (gap.have === gap.to) return;
    }
    if (round > QUIET_ROUNDS)
      report(missingFile(gap, 'no other member has sent it yet; start the others, or restore a backup'));
    await pauseInBackground(clock, backOffMs(BACK_OFF, round, random), signal);
    signal.throwIfAborted();
  }
}

/** Copies as much as a member gives. Resolves with whether the file is dropped there: then this member will drop it before anybody reads it. */
async function download(
  disk: Disk,
  { name, from, to, have }: Gap,
  pieceBytes: number,
  ask: (piece: Omit<PieceRequest, 'index' | 'relay'>) => Promise<unknown>,
): Promise<boolean> {
  for (let position = have - from; position < to - from;) {
    const length = Math.min(pieceBytes, to - from - position);
    const piece = await ask({ name, position, length });
    if (piece === null) return disk.truncate(name, to - from).then(() => true);
    if (!isBytes(piece) || piece.length !== length) break;
    await disk.write(name, position, piece);
    position += length;
  }
  return false;
}

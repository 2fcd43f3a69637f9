import { isBytes, joinBytes } from '../../../base/core/bytes.js';
import type { Clock } from '../../../base/core/clock.js';
import { MalformedError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { Report } from '../../../base/core/report.js';
import { findDamage, type Range, type RecordFile } from '../../../io/driver/record-files.js';
import type { Disk } from './disk.js';
import { SEGMENT_NAME } from './partition.js';
import type { StreamsState } from './state.js';

/** Small enough not to delay heartbeats. */
const PIECE_BYTES = 256 * 1024;

/**
 * Asks a member that has applied `index` for a piece of a file. The answer is `null` if a later command
 * has dropped the file.
 * The length 0 says that the sender got no intact copy, so the receiver verifies its own.
 */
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

/** A range of a file that this member may lack. */
export interface Gap extends Range {
  readonly name: string;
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
 * Makes the files fit a state from a snapshot, as far as this disk can: removes what the state does not have, and finds what may be missing.
 *
 * @param trusted - up to which position a file is known to be right
 */
export async function findGaps(disk: Disk, state: StreamsState, trusted: (file: RecordFile) => number): Promise<Gap[]> {
  const segments = state.segments();
  await disk.setManifest(state.index, segments.values()); // so that no backup passes until the gaps are filled
  const sizes = await disk.list();
  for (const name of sizes.keys()) if (!segments.has(name)) await disk.remove(name);
  const gaps: Gap[] = [];
  for (const segment of segments.values()) {
    const { name, from, to } = segment;
    const end = from + (sizes.get(name) ?? 0);
    if (end > to) await disk.truncate(name, to - from);
    let have = Math.min(trusted(segment), to);
    if (have > end) have = from; // it may end within a record
    if (have === to) continue;
    if (end > from) disk.adopt(name);
    gaps.push({ name, from: have, to });
  }
  return gaps;
}

/** One attempt to fetch ranges from the other members. All members write the same bytes. */
export class Round {
  hasFetched = false;
  readonly #sources: Sources;
  readonly #members: readonly NodeId[];
  /** They are not asked again in this round, since each request may take until its timeout. */
  readonly #failed = new Set<NodeId>();
  /** Files that another member has dropped. This one will drop them before it answers a read. */
  readonly #dropped = new Set<string>();
  readonly #relay: number;

  constructor(sources: Sources, relay: number) {
    this.#sources = sources;
    this.#members = sources.others();
    this.#relay = relay;
  }

  get someAnswered(): boolean {
    return this.#failed.size < this.#members.length;
  }

  get allAnswered(): boolean {
    return this.#failed.size === 0;
  }

  /** Writes the intact frames that the others have of a range, and returns what is still needed. */
  async fetch(disk: Disk, file: RecordFile, range: Range, index: number): Promise<Range[]> {
    const { name } = file;
    const write = (at: number, bytes: Uint8Array): Promise<void> => {
      this.hasFetched = true;
      return disk.write(name, at, bytes);
    };
    const left = [range];
    for (const member of this.#members) {
      const read = (position: number, length: number) => this.#read(member, { index, name, position, length });
      for (const part of left.splice(0)) left.push(...(await findDamage(file, part, read, write)));
      if (this.#dropped.has(name)) return [];
    }
    return left;
  }

  /** Has those that answered verify their copies of a file, so that the leader's status shows the damage. */
  announceDamage(name: string, index: number): void {
    const request = { index, name, position: 0, length: 0, relay: 0 };
    for (const member of this.#members)
      if (!this.#failed.has(member)) this.#sources.ask(member, request).catch(() => null); // each round repeats it
  }

  async #read(member: NodeId, wanted: Omit<PieceRequest, 'relay'>): Promise<Uint8Array> {
    const pieceBytes = Math.min(PIECE_BYTES, this.#sources.maxBytesFrom?.(member) ?? Infinity);
    const pieces: Uint8Array[] = [];
    for (let done = 0; done < wanted.length && !this.#failed.has(member); done += pieceBytes) {
      const length = Math.min(pieceBytes, wanted.length - done);
      const request = { ...wanted, position: wanted.position + done, length, relay: this.#relay };
      const piece = await this.#sources.ask(member, request).catch(() => void this.#failed.add(member));
      if (piece === null) this.#dropped.add(wanted.name);
      if (!isBytes(piece)) break;
      pieces.push(piece);
      if (piece.length < length) break;
    }
    return joinBytes(pieces);
  }
}

/**
 * Copies missing record files from other members. A snapshot lists the files without containing them, so a member that
 * restores one must fetch the ranges that it lacks.
 */
import { isBytes, joinBytes } from '../../../core/bytes.ts';
import type { Clock } from '../../../core/clock.ts';
import { MalformedError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Report } from '../../../core/report.ts';
import { findDamage, type FrameRange, type RecordFile } from '../../../storage/record-files.ts';
import type { Disk } from './disk.ts';
import { SEGMENT_NAME } from './partition.ts';
import type { StreamsState } from './state.ts';

/** The maximum size of a file chunk. It is small enough not to delay heartbeats. */
const CHUNK_BYTES = 256 * 1024;

/**
 * A request for a chunk of a file, answered once the receiver has applied the log up to `index`. The response is `null`
 * if a later command has dropped the file. A `length` of 0 means that the sender found no intact copy of the file, and
 * asks the receiver to verify its own copy.
 */
export interface FileChunkRequest {
  readonly index: number;
  readonly name: string;
  readonly position: number;
  readonly length: number;
  /** If above 0, the receiver forwards the request to another member, which is selected by this number. */
  readonly relay: number;
}

/** Validates another member's request for a file chunk, and caps its length. @throws MalformedError */
export function parseChunkRequest(body: unknown): FileChunkRequest {
  const { index, name, position, length, relay } = Object(body) as FileChunkRequest;
  const isValid = [index, position, length, relay].every((number) => Number.isSafeInteger(number) && number >= 0);
  if (isValid && typeof name === 'string' && SEGMENT_NAME.test(name))
    return { index, name, position, length: Math.min(length, CHUNK_BYTES), relay };
  throw new MalformedError('the request for a file of records is invalid');
}

/** A range of a file that this member may lack. */
export interface FileGap extends FrameRange {
  readonly name: string;
}

/** The dependencies for fetching files from other members. */
export interface FileSources {
  readonly clock: Clock;
  readonly random: () => number;
  readonly signal: AbortSignal;
  readonly report: Report;
  /** The maximum size of a response from `member`. Default: unlimited. */
  readonly maxBytesFrom?: (member: NodeId) => number;
  readonly others: () => readonly NodeId[];
  /** Sends a chunk request to a member. */
  readonly ask: (member: NodeId, request: FileChunkRequest) => Promise<unknown>;
}

/**
 * Reconciles the local files with the state from a snapshot. Removes data that the state does not reference, and
 * returns the ranges that may be missing.
 *
 * @param trustedEnd - returns the position up to which a file is known to be correct
 */
export async function findGaps(
  disk: Disk,
  state: StreamsState,
  trustedEnd: (file: RecordFile) => number,
): Promise<FileGap[]> {
  const segments = state.segments();
  await disk.setManifest(state.index, segments.values()); // makes backups fail until the gaps are filled
  const sizes = await disk.list();
  for (const name of sizes.keys()) if (!segments.has(name)) await disk.remove(name);
  const gaps: FileGap[] = [];
  for (const segment of segments.values()) {
    const { name, from, to } = segment;
    const end = from + (sizes.get(name) ?? 0);
    if (end > to) await disk.truncate(name, to - from);
    let validEnd = Math.min(trustedEnd(segment), to);
    if (validEnd > end) validEnd = from; // the file may end in the middle of a record
    if (validEnd === to) continue;
    if (end > from) disk.markUnsynced(name);
    gaps.push({ name, from: validEnd, to });
  }
  return gaps;
}

/**
 * One pass over the other members to fetch missing file ranges. Any member can serve a range, because record files are
 * byte-identical on all members.
 */
export class FetchRound {
  hasFetched = false;
  readonly #sources: FileSources;
  readonly #members: readonly NodeId[];
  /**
   * Members whose request failed. They are skipped for the rest of the round, since each request could time out again.
   */
  readonly #failedMembers = new Set<NodeId>();
  /** Files that another member has dropped. This member will drop them too before it serves a read. */
  readonly #droppedFiles = new Set<string>();
  readonly #relay: number;

  constructor(sources: FileSources, relay: number) {
    this.#sources = sources;
    this.#members = sources.others();
    this.#relay = relay;
  }

  get someAnswered(): boolean {
    return this.#failedMembers.size < this.#members.length;
  }

  get allAnswered(): boolean {
    return this.#failedMembers.size === 0;
  }

  /** Copies the intact frames of a range from the other members, and returns the ranges that are still missing. */
  async fetch(disk: Disk, file: RecordFile, range: FrameRange, index: number): Promise<FrameRange[]> {
    const { name } = file;
    const write = (position: number, bytes: Uint8Array): Promise<void> => {
      this.hasFetched = true;
      return disk.write(name, position, bytes);
    };
    const missing = [range];
    for (const member of this.#members) {
      const read = (position: number, length: number) => this.#read(member, { index, name, position, length });
      for (const part of missing.splice(0)) missing.push(...(await findDamage(file, part, read, write)));
      if (this.#droppedFiles.has(name)) return [];
    }
    return missing;
  }

  /** Asks the responsive members to verify their copies of a file, so that the leader's status shows the damage. */
  announceDamage(name: string, index: number): void {
    const request = { index, name, position: 0, length: 0, relay: 0 };
    // Failures are ignored, since the next round retries.
    for (const member of this.#members)
      if (!this.#failedMembers.has(member)) this.#sources.ask(member, request).catch(() => null);
  }

  async #read(member: NodeId, wanted: Omit<FileChunkRequest, 'relay'>): Promise<Uint8Array> {
    const chunkBytes = Math.min(CHUNK_BYTES, this.#sources.maxBytesFrom?.(member) ?? Infinity);
    const chunks: Uint8Array[] = [];
    for (let done = 0; done < wanted.length && !this.#failedMembers.has(member); done += chunkBytes) {
      const length = Math.min(chunkBytes, wanted.length - done);
      const request = { ...wanted, position: wanted.position + done, length, relay: this.#relay };
      const chunk = await this.#sources.ask(member, request).catch(() => void this.#failedMembers.add(member));
      if (chunk === null) this.#droppedFiles.add(wanted.name);
      if (!isBytes(chunk)) break;
      chunks.push(chunk);
      if (chunk.length < length) break;
    }
    return joinBytes(chunks);
  }
}

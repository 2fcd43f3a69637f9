/**
 * Snapshot transfer for Multi-Paxos. A lagging member pulls another member's checkpoint (its stored snapshot), by
 * requesting one chunk at a time.
 */
import { isBytes } from '../../../base/core/bytes.js';
import { MalformedError } from '../../../base/core/errors.js';
import type { CheckpointPiece } from '../../../base/core/journal.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { checkpoint, chunksOf } from '../../../io/driver/checkpoint.js';
import { advisedPayloadBytes } from '../../../io/driver/group.js';
import { openRequests, type Requests } from '../../../io/requests/request.js';
import type { MultiPaxosOutput, SnapshotHeader } from './commands.js';
import type { ResolvedNodeOptions } from './node-options.js';
import { encodeRecords, snapshotHeader } from './record-codec.js';

/** The maximum bytes of a checkpoint in one reply. */
const CHUNK_BYTES = 256 * 1024;

/** Limits the size of `#fetches`, because requests can claim any number of sender ids. */
const MAX_FETCHES = 1024;

/** The progress of a member that is fetching this node's checkpoint. */
interface FetchProgress {
  /** The offset of the member's latest request. */
  readonly offset: number;
  /** When the final chunk was sent; `-Infinity` before that. */
  readonly endedAt: number;
  /** Whether the member is assumed to have all chunks. */
  readonly isComplete: boolean;
}

/** A member that did not receive the final chunk is expected to request it again within this time. */
const RETRY_WINDOW_MS = 15_000;

/** Transfers checkpoints between members. A member that is far behind fetches another's checkpoint in chunks. */
export class CheckpointTransfers {
  readonly #options: ResolvedNodeOptions<unknown>;
  readonly #requests: Requests;
  /** When another member last requested a chunk. */
  #requestedAt = -Infinity;
  readonly #fetches = new Map<NodeId, FetchProgress>();

  constructor(options: ResolvedNodeOptions<unknown>) {
    this.#options = options;
    const { transport, group, clock, journal, onError, log } = options;
    const channel = transport.channel(`${group}/checkpoints`);
    this.#requests = openRequests(channel, {
      clock,
      onError,
      log,
      handler: async (offset, { from }) => {
        if (!Number.isSafeInteger(offset))
          throw new MalformedError('a request for a piece of a checkpoint needs an offset');
        this.#requestedAt = clock.now();
        const maxBytes = Math.min(CHUNK_BYTES, advisedPayloadBytes(channel, from));
        const chunk = await journal.readCheckpoint(group, offset as number, maxBytes);
        if (chunk !== null) this.#recordSent(from, chunk);
        return chunk;
      },
    });
  }

  /**
   * Records that a chunk was sent. The final chunk is never acknowledged, so it counts as received unless it is
   * requested again.
   */
  #recordSent(member: NodeId, { offset, data, size }: CheckpointPiece): void {
    const now = this.#options.clock.now();
    const lastEndedAt = this.#fetches.get(member)?.endedAt ?? -Infinity;
    const isLast = offset + data.length === size;
    const isComplete = isLast && now - lastEndedAt > RETRY_WINDOW_MS;
    if (this.#fetches.size === MAX_FETCHES) this.#fetches.clear();
    this.#fetches.set(member, { offset, endedAt: isLast ? now : lastEndedAt, isComplete });
  }

  /** How many bytes of the checkpoint a member received in its latest fetch. */
  bytesFetchedBy(member: NodeId): number | 'all' {
    const { offset = 0, isComplete = false } = this.#fetches.get(member) ?? {};
    return isComplete ? 'all' : offset;
  }

  /** Whether another member is fetching this node's checkpoint. */
  isSending(): boolean {
    const { clock, paxos } = this.#options;
    return clock.now() - this.#requestedAt < paxos.electionTimeoutMs;
  }

  /**
   * Fetches another member's checkpoint and stores it as this node's. Resolves with the header once the checkpoint is
   * durable. A checkpoint replaces all earlier metadata records with `output.carry`. So it is started before any chunk
   * arrives, and promises written during the transfer come after it and survive. If `check` throws, nothing changes.
   */
  async fetch(
    output: MultiPaxosOutput & { type: 'fetchCheckpoint' },
    check: (header: SnapshotHeader) => void,
  ): Promise<SnapshotHeader> {
    const { journal, group } = this.#options;
    const { keepFrom, carry: retainedRecords } = output;
    let header!: SnapshotHeader;
    const chunks = this.#remoteChunks(output, (localHeader) => check((header = localHeader)));
    await checkpoint(journal, group, chunks, { keepFrom, carry: encodeRecords(group, retainedRecords) });
    return header;
  }

  /** Yields another member's checkpoint, with the header rewritten for this node's journal. */
  async *#remoteChunks(
    { from, index: minIndex, keepFrom }: MultiPaxosOutput & { type: 'fetchCheckpoint' },
    onHeader: (header: SnapshotHeader) => void,
  ): AsyncGenerator<Uint8Array> {
    const { header: remoteHeader, rest } = await snapshotHeader.open(
      chunksOf((offset) => this.#fetchChunk(from, offset)),
    );
    const { index } = remoteHeader;
    if (index < minIndex) throw new MalformedError(`the checkpoint of ${from} ends at ${index}, before ${minIndex}`);
    const header = { ...remoteHeader, firstIndex: index + 1, voteCount: keepFrom - 1 };
    onHeader(header);
    yield snapshotHeader.encode(header);
    yield* rest;
  }

  async #fetchChunk(from: NodeId, offset: number): Promise<CheckpointPiece | null> {
    const answer = await this.#requests.request(from, offset);
    if (answer === null) return null;
    const { sequence, size, data } = Object(answer) as Record<string, unknown>;
    // Without a valid total size, or with empty chunks, the transfer would never end.
    const isChunk = Number.isSafeInteger(sequence) && Number.isSafeInteger(size) && isBytes(data);
    if (!isChunk || (data.length === 0 && offset < (size as number))) {
      throw new MalformedError(`${from} answered with something other than a piece of a checkpoint`);
    }
    return { sequence: sequence as number, offset, data, size: size as number };
  }

  /** Stops sending and serving requests. Called when the node stops. */
  close(): void {
    void this.#requests.close();
  }
}

/**
 * Snapshot transfer for Multi-Paxos. A lagging member pulls another member's checkpoint (its stored snapshot), by
 * requesting its chunks.
 */
import { ClosedError, MalformedError } from '../../core/errors.ts';
import type { CheckpointPiece } from '../../core/journal.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkpoint, chunksOf } from '../../host/driver/checkpoint.ts';
import { advisedPayloadBytes, groupChannelName } from '../../host/driver/group.ts';
import type { SentData } from '../../host/log/link-watch.ts';
import { ChannelRequests, type Requests } from '../../host/requests/request.ts';
import { CheckpointDownload } from './checkpoint-download.ts';
import type { MultiPaxosOutput, SnapshotHeader } from './commands.ts';
import type { ResolvedNodeOptions } from './node-options.ts';
import { encodeRecords, snapshotHeader } from './record-codec.ts';

/** The maximum bytes of a checkpoint in one reply. */
const CHUNK_BYTES = 256 * 1024;

/** Limits the size of `#fetches`, because requests can claim any number of sender ids. */
const MAX_FETCHES = 1024;

/** The progress of a member that is fetching this node's checkpoint. */
export interface FetchProgress {
  /** The last index that the checkpoint covers. */
  readonly snapshotIndex: number;
  /** The offset of the member's latest request. */
  readonly offset: number;
  readonly requestedAt: number;
  /** When the final chunk was sent; `-Infinity` before that. */
  readonly endedAt: number;
  /** Whether the member is assumed to have all chunks. */
  readonly isComplete: boolean;
  /** The index of the last earlier checkpoint whose final chunk was sent; 0 for none. */
  readonly earlierIndex: number;
}

/** A member that did not receive the final chunk is expected to request it again within this time. */
const RETRY_WINDOW_MS = 15_000;

/** The parts of the node that sends its checkpoint. */
interface Sender {
  snapshotIndex(): number;
  chunkSent(to: NodeId, data: SentData): void;
}

/** Transfers checkpoints between members. A member that is far behind fetches another's checkpoint in chunks. */
export class CheckpointTransfers {
  readonly #options: ResolvedNodeOptions<unknown>;
  readonly #requests: Requests;
  #download: CheckpointDownload | null = null;
  readonly #leader: () => NodeId | null;
  readonly #sender: Sender | undefined;
  /** When another member last requested a chunk. */
  #requestedAt = -Infinity;
  readonly #fetches = new Map<NodeId, FetchProgress>();

  constructor(options: ResolvedNodeOptions<unknown>, leader: () => NodeId | null = () => null, sender?: Sender) {
    this.#sender = sender;
    this.#leader = leader;
    this.#options = options;
    const { transport, group, clock, journal, onError, log } = options;
    const channel = transport.channel(groupChannelName(group, 'checkpoints'));
    this.#requests = new ChannelRequests(channel, {
      clock,
      onError,
      log,
      handler: async (offset, { from }) => {
        if (!Number.isSafeInteger(offset))
          throw new MalformedError('a request for a piece of a checkpoint needs an offset');
        this.#requestedAt = clock.now();
        const maxBytes = this.#chunkBytesFor(from);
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
    const snapshotIndex = this.#sender?.snapshotIndex() ?? 0;
    const previous = this.#fetches.get(member);
    const lastEndedAt = previous?.snapshotIndex === snapshotIndex ? previous.endedAt : -Infinity;
    const isLast = offset + data.length === size;
    const isComplete = isLast && lastEndedAt === -Infinity;
    if (this.#fetches.size === MAX_FETCHES) this.#fetches.clear();
    const endedAt = isLast ? now : lastEndedAt;
    const hasEndedEarlier = previous !== undefined && previous.endedAt > lastEndedAt;
    const earlierIndex = hasEndedEarlier ? previous.snapshotIndex : (previous?.earlierIndex ?? 0);
    this.#fetches.set(member, { snapshotIndex, offset, requestedAt: now, endedAt, isComplete, earlierIndex });
    this.#sender?.chunkSent(member, { bytes: data.length, chunk: { snapshotIndex, offset } });
  }

  /**
   * The chunk size for a member. It follows `maxAcceptBytes`, so that lowering that option for a slow link also makes
   * the chunks smaller.
   */
  #chunkBytesFor(member: NodeId): number {
    const { channel, paxos } = this.#options;
    return Math.min(
      CHUNK_BYTES,
      Math.max(paxos.maxAcceptBytes, CHUNK_BYTES / 16),
      advisedPayloadBytes(channel, member),
    );
  }

  /** The progress of a member's latest fetch, if any. */
  fetchOf(member: NodeId): FetchProgress | undefined {
    return this.#fetches.get(member);
  }

  /** Whether another member is fetching this node's checkpoint. */
  isSending(): boolean {
    const { clock, paxos } = this.#options;
    // On a slow or lossy link, the requests of an unfinished fetch may be far apart.
    const isUnfinished = ({ requestedAt, endedAt }: FetchProgress): boolean =>
      requestedAt - endedAt > RETRY_WINDOW_MS && clock.now() - requestedAt < RETRY_WINDOW_MS;
    return clock.now() - this.#requestedAt < paxos.electionTimeoutMs || [...this.#fetches.values()].some(isUnfinished);
  }

  /**
   * Fetches another member's checkpoint and stores it as this node's. Resolves with the header once the checkpoint is
   * durable. A checkpoint replaces all earlier metadata records with `output.carry`. So it is started before any chunk
   * arrives, and promises written during the transfer come after it and survive. If `check` throws, nothing changes.
   * The fetch is abandoned once `isNeeded` returns `false`.
   */
  async fetch(
    output: MultiPaxosOutput & { type: 'fetchCheckpoint' },
    check: (header: SnapshotHeader) => void,
    isNeeded: () => boolean = () => true,
  ): Promise<SnapshotHeader> {
    const { journal, group, clock, paxos } = this.#options;
    const { from, keepFrom, carry: retainedRecords } = output;
    const download = new CheckpointDownload(
      { ...paxos, from, clock, requests: this.#requests, leader: this.#leader },
      this.#chunkBytesFor(from),
    );
    this.#download = download;
    let header!: SnapshotHeader;
    const remote = chunksOf(async (offset) => {
      if (!isNeeded()) throw new ClosedError('the download of a checkpoint');
      return download.read(offset);
    });
    const chunks = this.#remoteChunks(output, remote, (localHeader) => check((header = localHeader)));
    try {
      await checkpoint(journal, group, chunks, { keepFrom, carry: encodeRecords(group, retainedRecords) });
    } finally {
      download.cancel();
    }
    return header;
  }

  /** Yields another member's checkpoint, with the header rewritten for this node's journal. */
  async *#remoteChunks(
    { from, index: minIndex, keepFrom }: MultiPaxosOutput & { type: 'fetchCheckpoint' },
    remote: AsyncIterable<Uint8Array>,
    onHeader: (header: SnapshotHeader) => void,
  ): AsyncGenerator<Uint8Array> {
    const { header: remoteHeader, rest } = await snapshotHeader.open(remote);
    const { index } = remoteHeader;
    if (index < minIndex) throw new MalformedError(`the checkpoint of ${from} ends at ${index}, before ${minIndex}`);
    const header = { ...remoteHeader, firstIndex: index + 1, voteCount: keepFrom - 1 };
    onHeader(header);
    yield snapshotHeader.encode(header);
    yield* rest;
  }

  /** Stops sending and serving requests. Called when the node stops. */
  close(): void {
    this.#download?.cancel();
    void this.#requests.close();
  }
}

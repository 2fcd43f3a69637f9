import { isBytes } from '../../../base/core/bytes.js';
import { MalformedError } from '../../../base/core/errors.js';
import type { CheckpointPiece } from '../../../base/core/journal.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { checkpoint, chunksOf } from '../../../io/driver/checkpoint.js';
import { maxPayloadBytes } from '../../../io/driver/group.js';
import { openRequests, type Requests } from '../../../io/requests/request.js';
import type { MultiPaxosOutput, SnapshotHeader } from './commands.js';
import type { ResolvedNodeOptions } from './node-options.js';
import { encodeRecords, snapshotHeader } from './record-codec.js';

/** How much of a checkpoint is asked for at a time, in bytes. */
const PIECE_BYTES = 256 * 1024;

/** Requests can name any number of senders. */
const MOST_OFFSETS = 1024;

/** The checkpoints that members get from each other: any has its own read, piece by piece, by one that is far behind. */
export class CheckpointTransfers {
  readonly #options: ResolvedNodeOptions<unknown>;
  readonly #requests: Requests;
  /** When another member last asked for a piece. */
  #askedAt = -Infinity;
  /** The offset that each member asked for last. */
  readonly #offsets = new Map<NodeId, number>();

  constructor(options: ResolvedNodeOptions<unknown>) {
    this.#options = options;
    const { transport, group, clock, journal, onError, log } = options;
    const channel = transport.channel(`${group}/checkpoints`);
    const most = Math.min(PIECE_BYTES, maxPayloadBytes(channel));
    this.#requests = openRequests(channel, {
      clock,
      onError,
      log,
      handler: (offset, { from }) => {
        if (!Number.isSafeInteger(offset))
          throw new MalformedError('a request for a piece of a checkpoint needs an offset');
        this.#askedAt = clock.now();
        if (this.#offsets.size === MOST_OFFSETS) this.#offsets.clear();
        this.#offsets.set(from, offset as number);
        return journal.readCheckpoint(group, offset as number, Math.min(most, maxPayloadBytes(channel, [from])));
      },
    });
  }

  /** Whether a member got beyond the first piece when it last fetched the checkpoint. */
  hasFirstPiece(member: NodeId): boolean {
    return (this.#offsets.get(member) ?? 0) > 0;
  }

  /** Whether another member is getting the checkpoint of this one. */
  isSending(): boolean {
    const { clock, paxos } = this.#options;
    return clock.now() - this.#askedAt < paxos.electionTimeoutMs;
  }

  /**
   * Makes the checkpoint of another member the own one; resolves with its header once it is durable here. The journal is asked
   * at once, and waits for the pieces: what is promised meanwhile is newer than what it is to carry, and must outlive it.
   */
  async fetch(output: MultiPaxosOutput & { type: 'fetchCheckpoint' }): Promise<SnapshotHeader> {
    const { journal, group } = this.#options;
    const { keepFrom, carry } = output;
    let header!: SnapshotHeader;
    const chunks = this.#theirs(output, (own) => (header = own));
    await checkpoint(journal, group, chunks, { keepFrom, carry: encodeRecords(group, carry) });
    return header;
  }

  /** The checkpoint of another member, behind a header of its own here. */
  async *#theirs(
    { from, index: least, keepFrom }: MultiPaxosOutput & { type: 'fetchCheckpoint' },
    tell: (header: SnapshotHeader) => void,
  ): AsyncGenerator<Uint8Array> {
    const { header: theirs, rest } = await snapshotHeader.open(chunksOf((offset) => this.#piece(from, offset)));
    const { index, membership } = theirs;
    if (index < least) throw new MalformedError(`the checkpoint of ${from} ends at ${index}, before ${least}`);
    const header = { index, firstIndex: index + 1, voteCount: keepFrom - 1, membership };
    tell(header);
    yield snapshotHeader.encode(header);
    yield* rest;
  }

  async #piece(from: NodeId, offset: number): Promise<CheckpointPiece | null> {
    const answer = await this.#requests.request(from, offset);
    if (answer === null) return null;
    const { sequence, size, data } = Object(answer) as Record<string, unknown>;
    // Without an end to the pieces, or with empty ones, it would go on for ever.
    const isPiece = Number.isSafeInteger(sequence) && Number.isSafeInteger(size) && isBytes(data);
    if (!isPiece || (data.length === 0 && offset < (size as number))) {
      throw new MalformedError(`${from} answered with something other than a piece of a checkpoint`);
    }
    return { sequence: sequence as number, offset, data, size: size as number };
  }

  /** The node is over. */
  close(): void {
    void this.#requests.close();
  }
}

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

/** The maximum bytes of a checkpoint in one reply. */
const PIECE_BYTES = 256 * 1024;

/** Limits the size of `#offsets`, because requests can claim any number of sender ids. */
const MOST_OFFSETS = 1024;

/** Transfers checkpoints between members. A member that is far behind fetches another's checkpoint in pieces. */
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

  /** Whether another member is fetching this node's checkpoint. */
  isSending(): boolean {
    const { clock, paxos } = this.#options;
    return clock.now() - this.#askedAt < paxos.electionTimeoutMs;
  }

  /**
   * Fetches another member's checkpoint and stores it as this node's. Resolves with the header once the checkpoint is
   * durable. The journal's checkpoint starts at once, before any piece arrives: promises made during the transfer are
   * newer than the records in `carry`, so the checkpoint must not replace them.
   */
  async fetch(output: MultiPaxosOutput & { type: 'fetchCheckpoint' }): Promise<SnapshotHeader> {
    const { journal, group } = this.#options;
    const { keepFrom, carry } = output;
    let header!: SnapshotHeader;
    const chunks = this.#theirs(output, (own) => (header = own));
    await checkpoint(journal, group, chunks, { keepFrom, carry: encodeRecords(group, carry) });
    return header;
  }

  /** Yields another member's checkpoint, with the header rewritten for this node's journal. */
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
    // Without a valid total size, or with empty pieces, the transfer would never end.
    const isPiece = Number.isSafeInteger(sequence) && Number.isSafeInteger(size) && isBytes(data);
    if (!isPiece || (data.length === 0 && offset < (size as number))) {
      throw new MalformedError(`${from} answered with something other than a piece of a checkpoint`);
    }
    return { sequence: sequence as number, offset, data, size: size as number };
  }

  /** Stops sending and serving requests. Called when the node stops. */
  close(): void {
    void this.#requests.close();
  }
}

import { isBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { ClosedError, isQuorateError, MalformedError, TimeoutError } from '../../core/errors.ts';
import type { CheckpointPiece } from '../../core/journal.ts';
import type { NodeId } from '../../core/node-id.ts';
import { waitAtMost } from '../../core/waiting/timeout.ts';
import {
  hasBulkCapacity,
  markLost,
  newWindow,
  recordAcknowledged,
  recordSent,
  retransmitTimeoutMs,
  type Sender,
} from '../../host/consensus/send-window.ts';
import type { Requests } from '../../host/requests/request.ts';

/**
 * A download fails after this many election timeouts without a chunk. It fails sooner if a member other than the sender
 * is the leader.
 */
const MAX_SILENT_TIMEOUTS = 30;

/** The errors after which the same request may succeed. */
const RETRYABLE_CODES = ['timeout', 'unreachable', 'connection-lost', 'overloaded', 'reply-dropped'];

export interface DownloadOptions {
  readonly from: NodeId;
  readonly requests: Requests;
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  readonly leader: () => NodeId | null;
}

interface RequestedChunk extends PromiseWithResolvers<CheckpointPiece | null> {
  /** Aborted once the chunk has arrived or is not needed, which cancels its other requests. */
  readonly signal: AbortSignal;
}

/** Reads another member's checkpoint in order. Requests chunks ahead of the reader, and repeats a lost request. */
export class CheckpointDownload {
  readonly #options: DownloadOptions;
  readonly #window = newWindow();
  /** The chunks that were requested and not yet returned by `read`, by offset. */
  readonly #requestedChunks = new Map<number, RequestedChunk>();
  /**
   * The offset of the next chunk to request. The sender chooses the chunk size, so this offset is a guess that assumes
   * that all chunks are as large as the last one.
   */
  #nextOffset = 0;
  #chunkBytes: number;
  /** The end of the last chunk that had an unexpected size. */
  #sizeChangeOffset = -Infinity;
  #totalBytes = 0;

  constructor(options: DownloadOptions, expectedChunkBytes: number) {
    this.#options = options;
    this.#chunkBytes = expectedChunkBytes;
  }

  /** Returns the chunk at `offset`, or `null` if the member has no checkpoint. */
  async read(offset: number): Promise<CheckpointPiece | null> {
    if (!this.#requestedChunks.has(offset)) this.cancel();
    if (this.#requestedChunks.size === 0 || this.#nextOffset <= offset) this.#requestAt(offset);
    // If the chunk size changes, the read-ahead requests have the wrong offsets and are wasted. So read ahead by at
    // most the number of bytes that have arrived since the last size change.
    const end = Math.min(this.#totalBytes, offset + (offset - this.#sizeChangeOffset));
    while (this.#nextOffset < end && hasBulkCapacity(this.#sender, this.#window)) this.#requestAt(this.#nextOffset);
    const chunk = await this.#awaitChunk(offset);
    recordAcknowledged(this.#sender, this.#window, offset + this.#chunkBytes);
    this.#requestedChunks.delete(offset);
    const bytes = chunk?.data.length ?? 0;
    if (bytes !== this.#chunkBytes) this.#sizeChangeOffset = offset + bytes;
    this.#chunkBytes = bytes;
    this.#totalBytes = chunk?.size ?? 0;
    return chunk;
  }

  /** Cancels all requests. */
  cancel(): void {
    for (const { reject } of this.#requestedChunks.values()) reject(new ClosedError('the download of a checkpoint'));
    this.#requestedChunks.clear();
  }

  get #sender(): Sender {
    return { options: this.#options, now: this.#options.clock.now() };
  }

  async #awaitChunk(offset: number): Promise<CheckpointPiece | null> {
    const { from, clock, electionTimeoutMs, leader } = this.#options;
    const requested = this.#requestedChunks.get(offset)!;
    const start = clock.now();
    for (;;) {
      const timeoutMs = retransmitTimeoutMs(this.#sender, this.#window) + electionTimeoutMs / 10;
      const chunk = await waitAtMost({ clock, timeoutMs }, requested.promise);
      if (chunk !== undefined) return chunk;
      const silentMs = clock.now() - start;
      // Give up sooner if another member has become the leader, since the sender may be down.
      const maxTimeouts = (leader() ?? from) === from ? MAX_SILENT_TIMEOUTS : 2;
      if (silentMs >= maxTimeouts * electionTimeoutMs) throw new TimeoutError(`the request to ${from}`, silentMs);
      markLost(this.#window);
      this.#requestAt(offset);
    }
  }

  /** Counts a chunk as in flight, and requests it unless it has arrived. Earlier requests stay open. */
  #requestAt(offset: number): void {
    const { from, requests, electionTimeoutMs } = this.#options;
    this.#nextOffset = offset + this.#chunkBytes;
    recordSent(this.#sender, this.#window, offset, this.#nextOffset, this.#chunkBytes);
    if (!this.#requestedChunks.has(offset)) this.#requestedChunks.set(offset, newRequestedChunk());
    const { resolve, reject, signal } = this.#requestedChunks.get(offset)!;
    if (signal.aborted) return;
    requests
      .request(from, offset, { signal, timeoutMs: MAX_SILENT_TIMEOUTS * electionTimeoutMs })
      .then((answer) => resolve(parseChunk(answer, offset, from)))
      .catch((error: unknown) => (isQuorateError(error) && RETRYABLE_CODES.includes(error.code)) || reject(error));
  }
}

function newRequestedChunk(): RequestedChunk {
  const [chunk, controller] = [Promise.withResolvers<CheckpointPiece | null>(), new AbortController()];
  void Promise.allSettled([chunk.promise]).then(() => controller.abort());
  return { ...chunk, signal: controller.signal };
}

function parseChunk(answer: unknown, offset: number, from: NodeId): CheckpointPiece | null {
  if (answer === null) return null;
  const { sequence, size, data } = Object(answer) as Record<string, unknown>;
  // Without a valid total size, or with empty chunks, the transfer would never end.
  const isChunk = Number.isSafeInteger(sequence) && Number.isSafeInteger(size) && isBytes(data);
  if (!isChunk || (data.length === 0 && offset < (size as number))) {
    throw new MalformedError(`${from} answered with something other than a piece of a checkpoint`);
  }
  return { sequence: sequence as number, offset, data, size: size as number };
}

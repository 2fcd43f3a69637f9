/** Below this size, a slow batch says nothing about the rate: it has waited for something else, such as an election. */
const MIN_BYTES = 256 * 1024;

/** Proposals that were appended together. */
interface AppendedBatch {
  readonly lastIndex: number;
  readonly bytes: number;
  /** The backlog when the batch was appended, including the batch. */
  readonly backlogBytes: number;
  readonly appendedAt: number;
  next: AppendedBatch | undefined;
}

/**
 * Limits a leader's backlog to what it can commit in half a call's timeout. On a slow link, a longer backlog would let
 * every proposal time out, although all are committed. There is no limit until a backlog has caused a timeout, and the
 * limit ends when no proposal has been slow for two timeouts.
 */
export class BacklogLimit {
  readonly #timeoutMs: number;
  #oldest: AppendedBatch | undefined;
  #newest: AppendedBatch | undefined;
  #term = 0;
  #backlogBytes = 0;
  #limitBytes = Infinity;
  #slowAt = -Infinity;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  get limitBytes(): number {
    return this.#limitBytes;
  }

  /** The size of the leader's own proposals that are not applied yet, including those that have timed out. */
  get backlogBytes(): number {
    return this.#backlogBytes;
  }

  appended(lastIndex: number, term: number, bytes: number, now: number): void {
    if (term !== this.#term) this.#reset(term);
    const backlogBytes = (this.#backlogBytes += bytes);
    const batch = { lastIndex, bytes, backlogBytes, appendedAt: now, next: undefined };
    if (this.#oldest === undefined) this.#oldest = batch;
    else this.#newest!.next = batch;
    this.#newest = batch;
  }

  applied(index: number, now: number): void {
    for (let batch = this.#oldest; batch !== undefined && batch.lastIndex <= index; batch = this.#oldest = batch.next) {
      this.#backlogBytes -= batch.bytes;
      const ms = now - batch.appendedAt;
      const slowMs = this.#limitBytes === Infinity ? this.#timeoutMs : this.#timeoutMs / 4;
      const provenBytes = (batch.backlogBytes * this.#timeoutMs) / 2 / Math.max(ms, 1);
      if (ms >= slowMs && batch.backlogBytes >= MIN_BYTES) {
        this.#limitBytes = Math.max(MIN_BYTES, Math.floor(provenBytes));
        this.#slowAt = now;
      } else this.#limitBytes = Math.max(this.#limitBytes, Math.floor(provenBytes));
    }
  }

  /** Whether the backlog has space for more bytes. */
  admits(bytes: number, now: number): boolean {
    if (this.#backlogBytes + bytes <= this.#limitBytes) return true;
    if (now - this.#slowAt > 2 * this.#timeoutMs) this.#limitBytes = Infinity;
    return this.#limitBytes === Infinity;
  }

  /** Entries of an earlier term may have been replaced, and would then never be applied. */
  #reset(term: number): void {
    this.#term = term;
    this.#oldest = undefined;
    this.#backlogBytes = 0;
    this.#limitBytes = Infinity;
  }
}

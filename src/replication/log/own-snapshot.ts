import { copyBytes } from '../../base/core/bytes.js';
import type { Cancel, Clock } from '../../base/core/clock.js';
import { QuorateError } from '../../base/core/errors.js';
import { isPromise } from '../../base/core/returned.js';
import { Interruptible, onDeadline, soon } from '../../base/waiting/index.js';
import { checkChunk, iteratorOf, type Chunks } from './snapshot-contract.js';

/** How far the copy may be ahead of the journal. The last chunk may exceed it. */
const BUFFER_MIB = 64;

/** About how much memory a chunk takes beside its bytes. */
const CHUNK_OVERHEAD_BYTES = 100;

/** Copying yields to the event loop after this time, so that heartbeats go on. */
const REST_AFTER_MS = 10;

/** How often the progress of a snapshot is checked. */
const CHECK_MS = 500;

/** A copy that holds up commands for this long gets a warning. */
const WARN_AFTER_MS = 1000;

const REMEDY =
  'if snapshot reads a copy that later commands do not change, set snapshotIsFrozen: true on the state machine';

/** What an {@link OwnSnapshot} needs of its node. */
interface OwnSnapshotOptions {
  readonly clock: Clock;
  /** How long the snapshot may hold up commands without progress. */
  readonly stalledMs: number;
  /** Whether commands wait to be applied. */
  readonly hasBacklog: () => boolean;
  readonly warn: (message: string) => void;
}

/** Carries the chunks of one snapshot from the state machine to the journal: directly, or through a bounded buffer. */
export class OwnSnapshot {
  readonly index: number;
  /** How many bytes the journal has taken. */
  bytes = 0;
  readonly #options: OwnSnapshotOptions;
  readonly #source: ReturnType<typeof iteratorOf>;
  readonly #copier = new Interruptible();
  readonly #writer = new Interruptible();
  readonly #buffer: Uint8Array[] = [];
  #bufferedBytes = 0;
  #state: 'direct' | 'copying' | 'copied' = 'direct';
  /** Wakes the side that waits: the copier at a full buffer, or the writer at an empty one. */
  #wake = (): void => {};
  #stalledMs = 0;
  #unwatch: Cancel | undefined;
  #blocksInstall = false;
  #isClosed = false;

  constructor(index: number, chunks: Chunks, options: OwnSnapshotOptions) {
    this.#options = options;
    this.index = index;
    this.#source = iteratorOf(chunks);
  }

  /** Reads ahead of the journal. Once this has resolved, the state may change. If it rejects, call `close`. */
  async copy(): Promise<void> {
    const { clock, warn } = this.#options;
    this.#watch();
    this.#state = 'copying';
    for (let restedAt = clock.now(); !this.#isClosed;) {
      const asked = this.#source.next();
      const next = isPromise(asked) ? await this.#copier.wait(() => asked) : asked;
      if (next.done === true) {
        this.#state = 'copied';
        this.#unwatch?.();
        return this.#advanced();
      }
      while (this.#bufferedBytes >= BUFFER_MIB * 2 ** 20) {
        warn(`a snapshot is larger than ${BUFFER_MIB} MiB, so commands wait while the journal writes it; ${REMEDY}`);
        await this.#copier.wait(() => this.#progress());
      }
      this.#buffer.push(copyBytes(checkChunk(next.value)));
      this.#bufferedBytes += next.value.length + CHUNK_OVERHEAD_BYTES;
      this.#advanced();
      if (clock.now() - restedAt < REST_AFTER_MS) continue;
      await new Promise<void>((resolve) => soon(clock, resolve));
      restedAt = clock.now();
    }
  }

  /** The journal cannot store another member's snapshot before this one ends. That holds up commands too. */
  noteBlockedInstall(): void {
    this.#blocksInstall = true;
    if (this.#unwatch === undefined) this.#watch();
  }

  /** Warns of a slow copy, and ends a stalled snapshot. Only time in which commands wait counts. */
  #watch(): void {
    const { clock, stalledMs, hasBacklog, warn } = this.#options;
    let heldMs = 0;
    const check = (): void => {
      this.#unwatch = onDeadline(clock, CHECK_MS, check);
      const pausesCommands = this.#state === 'copying' && hasBacklog();
      if (pausesCommands) heldMs += CHECK_MS;
      if (heldMs > WARN_AFTER_MS) warn(`commands wait while a slow snapshot is read; ${REMEDY}`);
      if (pausesCommands || this.#blocksInstall) this.#stalledMs += CHECK_MS;
      if (this.#stalledMs <= stalledMs) return;
      const found = `a snapshot made no progress for ${stalledMs} ms while commands waited, so it is dropped and the log is kept`;
      this.#interrupt(
        new QuorateError('state-machine', `${found}; check what snapshot or the journal waits for; ${REMEDY}`),
      );
    };
    this.#unwatch = onDeadline(clock, CHECK_MS, check);
  }

  #interrupt(reason: Error): void {
    this.#unwatch?.();
    this.#copier.end(reason);
    this.#writer.end(reason);
  }

  #advanced(): void {
    this.#stalledMs = 0;
    this.#wake();
  }

  #progress(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  /** The chunks for the journal. They end with an error if the snapshot is closed before it is complete. */
  async *behind(header: Uint8Array): AsyncGenerator<Uint8Array> {
    yield header;
    const chunks = this.#state === 'direct' ? this.#source : this.#buffered();
    for (;;) {
      const next = await this.#writer.wait(() => chunks.next());
      if (next.done === true) return;
      this.bytes += checkChunk(next.value).length;
      this.#stalledMs = 0;
      yield next.value;
    }
  }

  async *#buffered(): AsyncGenerator<Uint8Array> {
    while (this.#state === 'copying' || this.#buffer.length > 0) {
      if (this.#buffer.length === 0) await this.#progress();
      const batch = this.#buffer.splice(0).reverse(); // `shift` is slow on long lists
      for (let chunk = batch.pop(); chunk !== undefined; chunk = batch.pop()) {
        this.#bufferedBytes -= chunk.length + CHUNK_OVERHEAD_BYTES;
        this.#advanced();
        yield chunk;
      }
    }
  }

  /** Stops reading, and lets the state machine release its resources. Does not wait for that, since it may hang. */
  close(): void {
    this.#isClosed = true;
    this.#interrupt(new QuorateError('snapshot-abandoned', 'the snapshot is not needed any more'));
    new Promise((resolve) => resolve(this.#source.return?.())).catch(() => {});
  }
}

/**
 * Takes a snapshot of the local state machine. A snapshot that later commands could change is copied into a buffer
 * while commands wait, and the journal reads from that buffer. A frozen snapshot is streamed directly.
 */
import { copyBytes } from '../../core/bytes.ts';
import { isPromise } from '../../core/callback-results.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Warner } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import { Interruptible, onDeadline, optionalSleep, soon, Lifetime } from '../../core/waiting/index.ts';
import { checkChunk, iteratorOf, type Chunks } from './snapshot-contract.ts';
import { SnapshotPacer } from './snapshot-pacer.ts';

/**
 * The maximum size of the chunks that are copied but not yet written to the journal. The last chunk may exceed the
 * limit.
 */
const BUFFER_MIB = 64;

/** The approximate memory overhead of each buffered chunk. */
const CHUNK_OVERHEAD_BYTES = 100;

/** Copying yields to the event loop after this time, so that heartbeats continue. */
const YIELD_AFTER_MS = 10;

/** How often the progress of a snapshot is checked. */
const CHECK_MS = 500;

/** A warning is logged if copying blocks commands for longer than this. */
const WARN_AFTER_MS = 1000;

const REMEDY =
  'if snapshot reads a copy that later commands do not change, set snapshotIsFrozen: true on the state machine';

/** Options of a {@link LocalSnapshot}. */
interface LocalSnapshotOptions {
  readonly clock: Clock;
  /** How long the snapshot may block commands without progress. */
  readonly stalledMs: number;
  /** Whether commands wait to be applied. */
  readonly hasBacklog: () => boolean;
  readonly warner: Warner;
}

/** Streams the chunks of one snapshot from the state machine to the journal: directly, or through a bounded buffer. */
export class LocalSnapshot {
  readonly index: number;
  /** How many bytes the journal has consumed. */
  bytes = 0;
  /** Whether the snapshot was aborted for lack of progress. */
  hasStalled = false;
  readonly pacer: SnapshotPacer;
  readonly #options: LocalSnapshotOptions;
  readonly #source: ReturnType<typeof iteratorOf>;
  /** The waits of the loop that copies chunks from the state machine into the buffer. */
  readonly #copier = new Interruptible();
  /** The waits of the loop that passes chunks to the journal. */
  readonly #writer = new Interruptible();
  readonly #buffer: Uint8Array[] = [];
  #bufferedBytes = 0;
  #state: 'direct' | 'copying' | 'copied' = 'direct';
  /** Wakes the copier if it waits on a full buffer, or the writer if it waits on an empty buffer. */
  #wake = (): void => {};
  /** How long commands have been blocked since the snapshot last made progress. */
  #noProgressMs = 0;
  #stopWatchdog: Cancel | undefined;
  #blocksInstall = false;
  readonly #lifetime = new Lifetime('the snapshot');

  constructor(index: number, chunks: Chunks, options: LocalSnapshotOptions) {
    this.#options = options;
    this.index = index;
    this.pacer = new SnapshotPacer(options.clock);
    this.#source = iteratorOf(chunks);
  }

  /**
   * Copies the snapshot into the buffer. Once the promise resolves, the state machine may change. If it rejects, call
   * `close`.
   */
  async copy(): Promise<void> {
    const { clock } = this.#options;
    this.#startWatchdog();
    this.#state = 'copying';
    for (let yieldedAt = clock.now(); !this.#lifetime.isClosed;) {
      const result = this.#source.next();
      const next = isPromise(result) ? await this.#copier.wait(() => result) : result;
      if (next.done === true) {
        this.#state = 'copied';
        this.#stopWatchdog?.();
        return this.#signalProgress();
      }
      while (this.#bufferedBytes >= BUFFER_MIB * 2 ** 20) {
        this.#warn(
          `a snapshot is larger than ${BUFFER_MIB} MiB, so commands wait while the journal writes it; ${REMEDY}`,
        );
        await this.#copier.wait(() => this.#waitForProgress());
      }
      this.#buffer.push(copyBytes(checkChunk(next.value)));
      this.#bufferedBytes += next.value.length + CHUNK_OVERHEAD_BYTES;
      this.#signalProgress();
      if (clock.now() - yieldedAt < YIELD_AFTER_MS) continue;
      await new Promise<void>((resolve) => soon(clock, resolve));
      yieldedAt = clock.now();
    }
  }

  /**
   * Records that this local snapshot delays the installation of a snapshot from another member. No commands are applied
   * until that installation, so the stall timeout starts to run.
   */
  markInstallBlocked(): void {
    this.#blocksInstall = true;
    if (this.#stopWatchdog === undefined) this.#startWatchdog();
  }

  /** Warns about a slow copy, and aborts a stalled snapshot. Counts only the time during which commands are blocked. */
  #startWatchdog(): void {
    const { clock, stalledMs, hasBacklog } = this.#options;
    let blockedMs = 0;
    const check = (): void => {
      this.#stopWatchdog = onDeadline(clock, CHECK_MS, check);
      const pausesCommands = this.#state === 'copying' && hasBacklog();
      if (pausesCommands) blockedMs += CHECK_MS;
      if (blockedMs > WARN_AFTER_MS) this.#warn(`commands wait while a slow snapshot is read; ${REMEDY}`);
      if (pausesCommands || this.#blocksInstall) this.#noProgressMs += CHECK_MS;
      if (this.#noProgressMs <= stalledMs) return;
      this.hasStalled = true;
      const problem = `a snapshot made no progress for ${stalledMs} ms while commands waited, so it is dropped and the log is kept`;
      this.#interrupt(
        new QuorateError(
          'state-machine',
          `${problem}; check what snapshot or the journal waits for, or raise callTimeoutMs; ${REMEDY}`,
        ),
      );
    };
    this.#stopWatchdog = onDeadline(clock, CHECK_MS, check);
  }

  #interrupt(reason: Error): void {
    this.#stopWatchdog?.();
    this.#copier.end(reason);
    this.#writer.end(reason);
  }

  #signalProgress(): void {
    this.#noProgressMs = 0;
    this.#wake();
  }

  #waitForProgress(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  /** Yields the header and then the chunks, for the journal. Throws if the snapshot is closed before it is complete. */
  async *chunksWithHeader(header: Uint8Array): AsyncGenerator<Uint8Array> {
    yield header;
    const chunks = this.#state === 'direct' ? this.#source : this.#buffered();
    const { clock } = this.#options;
    // Only a directly streamed snapshot is throttled, because slowing a buffered snapshot could block commands.
    // Throttling also needs the system clock, because a test clock's timers may never fire.
    const isPaced = this.#state === 'direct' && clock === systemClock;
    for (;;) {
      const startedAt = clock.now();
      const next = await this.#writer.wait(() => chunks.next());
      if (next.done === true) return;
      this.bytes += checkChunk(next.value).length;
      this.#noProgressMs = 0;
      const pauseMs = isPaced ? this.pacer.pauseMsAfter(startedAt) : 0;
      yield next.value;
      if (pauseMs > 0) await optionalSleep(clock, pauseMs);
    }
  }

  async *#buffered(): AsyncGenerator<Uint8Array> {
    while (this.#state === 'copying' || this.#buffer.length > 0) {
      if (this.#buffer.length === 0) await this.#waitForProgress();
      const batch = this.#buffer.splice(0).reverse(); // `shift` is slow on long lists
      for (let chunk = batch.pop(); chunk !== undefined; chunk = batch.pop()) {
        this.#bufferedBytes -= chunk.length + CHUNK_OVERHEAD_BYTES;
        this.#signalProgress();
        yield chunk;
      }
    }
  }

  /** Stops reading, and lets the state machine release its resources. Does not wait for that, since it may hang. */
  close(): void {
    void this.#lifetime.close();
    this.#interrupt(new QuorateError('snapshot-abandoned', 'the snapshot is not needed any more'));
    new Promise((resolve) => resolve(this.#source.return?.())).catch(() => {});
  }

  #warn(message: string): void {
    this.#options.warner.warnOnce('state-machine', 'slow snapshot', () => message);
  }
}

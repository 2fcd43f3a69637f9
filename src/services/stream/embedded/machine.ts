/**
 * The replicated state machine of embedded streams. Records live in files outside the snapshot, so after a restart or a
 * snapshot install it first reconciles the files with the state, and fetches missing ranges from other members.
 */
import { ClosedError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { CommittedCommand, StateMachine } from '../../../host/log/state-machine.ts';
import { encodeCount, SnapshotReader } from '../../../host/sessions/snapshot-reader.ts';
import type { RecordFile } from '../../../storage/record-files.ts';
import { findGaps, parseChunkRequest, type FileGap, type FileSources } from './catch-up.ts';
import type { Cryptography } from './data-keys.ts';
import { Disk } from './disk.ts';
import type { SegmentFiles } from './files.ts';
import { decodeStored, encodeStored, isCommand, type Command } from './protocol.ts';
import { Repairs } from './repairs.ts';
import { StreamsState, type Erasure, type SavedState } from './state.ts';

/** The maximum size of a snapshot chunk. */
const CHUNK_BYTES = 256 * 1024;

/**
 * A member's state machine. It combines the records with the store for consumer groups, so that both share one log. A
 * snapshot contains no records, and is complete only once the files that it lists are durable.
 */
export class StreamsMachine<Answer> implements StateMachine<Answer> {
  readonly snapshotIsFrozen = true;
  readonly repairs: Repairs;
  state: StreamsState;
  /** Called after stream commands or a snapshot were applied. */
  onApplied: () => void = () => {};
  /** Called before any commands are applied, including commands of other components. */
  onLogGrown: () => void = () => {};
  /**
   * Sizes in bytes: the last snapshot, the commands applied since, and the subset of those commands that can enlarge
   * the next snapshot.
   */
  readonly sizes = { snapshot: 0, log: 0, growth: 0 };
  readonly #store: StateMachine<Answer>;
  readonly #disk: Disk;
  readonly #sources: FileSources;
  readonly #cryptography: Cryptography | undefined;
  readonly #shutdown = new AbortController();
  /** Pending while the files are being reconciled with the state, using other members' copies. Otherwise `null`. */
  #reconciling: Promise<void> | null = null;
  /** The ranges that were missing at startup. They are fetched once the node is running. */
  #gaps: readonly FileGap[] | undefined;
  /** Erasures up to this log index have been applied to the files. */
  #erasedUpTo = 0;
  /**
   * The log index up to which the files are complete, so that other members may copy them; -1 until the files are
   * reconciled.
   */
  #servableIndex = -1;
  #isRunning = false;
  /** Whether the snapshot lists files, but none were found at startup. */
  #hasNoFiles = false;
  /** The number of dropped files that the most recently started snapshot no longer needs. */
  #deletableCount = 0;

  constructor(
    store: StateMachine<Answer>,
    files: SegmentFiles,
    sources: Omit<FileSources, 'signal'>,
    cryptography?: Cryptography,
  ) {
    this.#cryptography = cryptography;
    this.#store = store;
    this.#disk = new Disk(files);
    this.#sources = { ...sources, signal: this.#shutdown.signal };
    const others = (): readonly NodeId[] => (this.#isRunning ? sources.others() : []);
    this.repairs = new Repairs(this.#disk, { ...this.#sources, others }, () => this.state);
    this.state = new StreamsState(this.#disk, undefined, cryptography);
  }

  /** Resolves when the files become readable; `null` if they already are. */
  get reconciling(): Promise<void> | null {
    return this.#reconciling;
  }

  /**
   * Called once the node is open. Missing files are fetched while the node takes part in consensus, since the other
   * members may need its vote before they can serve the files.
   *
   * @throws QuorateError with code `journal-missing-file` if all files are missing and there is no other member
   */
  start(): void {
    this.#isRunning = true;
    if (this.#sources.others().length === 0) this.#requireFiles();
    this.#startReconciling();
    void this.repairs.scan(() => this.#reconciling !== null);
  }

  /** Throws if all files are missing, which suggests a wrong directory rather than damage. */
  #requireFiles(): void {
    if (!this.#hasNoFiles) return;
    const problem = `all files of records are missing, such as ${this.#gaps![0]!.name}, and there is no other member`;
    throw new QuorateError('journal-missing-file', `${problem}; put them back, or restore a backup`);
  }

  #startReconciling(): void {
    if (this.#servableIndex >= 0 || this.#reconciling !== null) return;
    const gaps = this.#gaps ?? findGaps(this.#disk, this.state, () => 0); // without a snapshot, the log has everything
    this.#reconciling = this.#reconcile(gaps, (found) => {
      this.repairs.add(found);
      return this.repairs.round(); // a single round, since other members may be reconciling too
    });
    this.#reconciling.catch(() => {}); // the next command throws this error
  }

  async #reconcile(
    pendingGaps: readonly FileGap[] | Promise<readonly FileGap[]>,
    fetch: (gaps: readonly FileGap[]) => Promise<unknown>,
  ): Promise<void> {
    const [disk, { index, streams }] = [this.#disk, this.state];
    const gaps = await pendingGaps;
    if (gaps.length > 0) {
      await disk.sync(0); // Reset the sync marker, so that partly fetched files are not trusted after a crash.
      await fetch(gaps);
    }
    const partitions = this.#erasedUpTo < index ? [...streams.values()].flatMap((stream) => stream.partitions) : [];
    for (const partition of partitions)
      for (const { last: lastPosition } of partition.keys.erasedAfter(this.#erasedUpTo))
        await this.#erase({ partition, lastPosition });
    await disk.sync(index);
    [this.#reconciling, this.#gaps, this.#servableIndex] = [null, [], index];
  }

  apply(entries: readonly CommittedCommand[]): readonly Answer[] | Promise<readonly Answer[]> {
    // The first member of a restored cluster applies commands before `start` is called.
    if (!this.#isRunning) this.#requireFiles();
    this.#startReconciling();
    const earlier = this.#reconciling ?? this.#disk.flushIfFull();
    return earlier === undefined ? this.#apply(entries) : earlier.then(() => this.#apply(entries));
  }

  #apply(entries: readonly CommittedCommand[]): readonly Answer[] | Promise<readonly Answer[]> {
    const { state } = this;
    for (const { data } of entries) {
      this.sizes.log += data.length;
      if (!isCommand(data)) this.sizes.growth += data.length;
    }
    this.onLogGrown();
    const streamEntries = entries.filter(({ data }) => isCommand(data));
    if (streamEntries.length === 0) return this.#store.apply(entries);
    const streamAnswers = streamEntries.map(({ data, index }) =>
      state.apply(decodeStored(data) as Command, index),
    ) as Answer[];
    const finish = (): readonly Answer[] => {
      this.#servableIndex = state.index;
      this.onApplied();
      if (streamEntries.length === entries.length) return streamAnswers;
      const storeAnswers = this.#store.apply(entries.filter(({ data }) => !isCommand(data))) as readonly Answer[];
      let [nextStreamAnswer, nextStoreAnswer] = [0, 0];
      return entries.map(({ data }) =>
        isCommand(data) ? streamAnswers[nextStreamAnswer++]! : storeAnswers[nextStoreAnswer++]!,
      );
    };
    return state.erasures.length === 0 ? finish() : this.#eraseAll(state.erasures.splice(0)).then(finish);
  }

  async #eraseAll(erasures: readonly Erasure[]): Promise<void> {
    for (const erasure of erasures) await this.#erase(erasure);
  }

  /**
   * Overwrites the records of an erased key. A damaged file is reported instead of thrown, because the member would
   * otherwise crash on this command after every restart.
   */
  async #erase({ partition, lastPosition }: Erasure): Promise<void> {
    const cause = await this.repairs.erase(partition, lastPosition);
    if (cause === undefined) return;
    const message = `records of an erased key may remain on this member until a repair, since ${cause.message}`;
    this.#sources.report(new QuorateError(cause.code, message, { cause }));
  }

  snapshot(): AsyncIterable<Uint8Array> {
    this.#deletableCount = this.state.droppedFiles.length;
    this.state.droppedBytes = 0;
    return this.#trackSize(
      this.#encodeSnapshot(this.state.save(), this.state.segments().values(), this.#store.snapshot()),
    );
  }

  /** Passes a snapshot through, and updates the sizes at its end. */
  async *#trackSize(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { sizes } = this;
    const { growth } = sizes;
    let bytes = 0;
    sizes.log = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      yield chunk;
    }
    sizes.snapshot = bytes;
    sizes.growth = Math.max(0, sizes.growth - growth);
  }

  /**
   * Snapshot layout: the number of blocks, the length-prefixed head and tables, and then the store's snapshot. The head
   * uses format version 2 if records are encrypted.
   */
  async *#encodeSnapshot(
    { head, tables }: SavedState,
    files: Iterable<RecordFile>,
    store: ReturnType<StateMachine['snapshot']>,
  ): AsyncGenerator<Uint8Array> {
    const blocks = [
      encodeStored(head, head.encrypted ? 2 : 1),
      ...tables.map((rows) => new Uint8Array(rows.buffer, 0, rows.byteLength)),
    ];
    yield encodeCount(blocks.length);
    for (const block of blocks) {
      yield encodeCount(block.length);
      for (let at = 0; at < block.length; at += CHUNK_BYTES) yield block.subarray(at, at + CHUNK_BYTES);
    }
    yield* store;
    await this.#reconciling;
    await this.#disk.sync(head.index);
    await this.#disk.setManifest(head.index, files);
  }

  /**
   * Called when the latest snapshot is durable. Deletes the files that were dropped before it, since no restart needs
   * them.
   */
  async snapshotStored(): Promise<void> {
    const names = this.state.droppedFiles.splice(0, this.#deletableCount);
    this.#deletableCount = 0;
    await Promise.all(names.map((name) => this.#disk.remove(name)));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const reader = new SnapshotReader(this.#trackSize(chunks));
    const state = new StreamsState(this.#disk, await readSaved(reader), this.#cryptography);
    if (this.#isRunning) await this.#install(state);
    else await this.#recover(state);
    await this.#store.restore(reader.rest());
    this.onApplied();
  }

  /** Restores the state at startup. The files match the snapshot, unless the member crashed while fetching them. */
  async #recover(state: StreamsState): Promise<void> {
    this.state = state;
    this.#erasedUpTo = await this.#disk.readSyncedIndex();
    const isSynced = this.#erasedUpTo >= state.index;
    if (this.#erasedUpTo > state.index) await this.#disk.sync(state.index); // must precede the truncation of later data
    this.#gaps = await findGaps(this.#disk, state, ({ from, to }) => (isSynced ? to : from));
    this.#hasNoFiles = this.#gaps.length > 0 && this.#erasedUpTo === 0 && (await this.#disk.list()).size === 0;
  }

  /** Installs another member's snapshot. The leader considers this member caught up only once it has the files. */
  async #install(state: StreamsState): Promise<void> {
    await this.#reconciling;
    const oldSegments = this.state.segments();
    const trustedEnd = ({ name, from }: RecordFile): number => oldSegments.get(name)?.to ?? from;
    [this.#erasedUpTo, this.#servableIndex, this.#deletableCount] = [this.state.index, -1, 0];
    this.state = state;
    this.#reconciling = this.#reconcile(findGaps(this.#disk, state, trustedEnd), (gaps) => {
      this.repairs.add(gaps, this.#erasedUpTo);
      return this.repairs.untilFetched(gaps);
    });
    await this.#reconciling;
  }

  /** Serves a chunk of a file to a member that lacks it. @throws QuorateError with code `unavailable` */
  async serveChunk(body: unknown): Promise<unknown> {
    const { relay, ...request } = parseChunkRequest(body);
    const { index, name, position, length } = request;
    const others = relay > 0 ? this.#sources.others() : [];
    if (others.length > 0) return this.#sources.ask(others[relay % others.length]!, { ...request, relay: 0 });
    if (index > this.#servableIndex)
      throw new QuorateError('unavailable', `this member has not reached index ${index} yet`);
    if (length === 0) this.repairs.verify(name);
    const chunk = await this.#disk.read(name, position, length);
    return chunk.length < length && index < this.state.index && !this.state.segments().has(name) ? null : chunk;
  }

  firstCommand(): Uint8Array {
    return this.#store.firstCommand!();
  }

  checkCommand(command: Uint8Array): void {
    if (!isCommand(command)) this.#store.checkCommand?.(command);
  }

  proposalsLost(): void {
    this.#store.proposalsLost?.();
  }

  restoredFromBackup(index: number): void | Promise<void> {
    this.state.skipTo(index);
    return this.#store.restoredFromBackup?.(index);
  }

  close(): Promise<void> {
    this.#shutdown.abort(new ClosedError('the member'));
    return this.#disk.close();
  }
}

async function readSaved(reader: SnapshotReader): Promise<SavedState> {
  const block = async (): Promise<Uint8Array> => reader.bytes('a block', await reader.count('the size of a block'));
  const count = await reader.count('the number of blocks');
  const head = decodeStored(await block()) as SavedState['head'];
  const tables: Uint32Array[] = [];
  while (tables.length < count - 1) tables.push(new Uint32Array((await block()).buffer));
  return { head, tables };
}

import { sharedSymbol } from '../../core/copies.ts';
import type {
  CheckpointOptions,
  CheckpointPiece,
  Journal,
  JournalRecord,
  ReadOptions,
  ReplayItem,
  ReplayOptions,
} from '../../core/journal.ts';
import { checkList } from '../../core/options.ts';
import { checkCheckpoint, checkCheckpointRead, checkRead, checkRecord } from '../check-records.ts';
import type { FileJournal, FileJournalStatus } from '../file/file-journal.ts';
import { readHeader } from './checkpoint-cipher.ts';
import { Ciphers } from './decrypt.ts';
import { keyIdOf } from './format.ts';
import type { EncryptionOptions } from './keyring.ts';
import { RECORD_OVERHEAD } from './record-cipher.ts';

/**
 * A {@link Journal} that wraps another journal and encrypts the data of records and checkpoints with AES-256-GCM. It
 * detects data that was changed or moved. It does not hide group names, indexes, sizes or times, and does not detect
 * that the whole journal was replaced by an older copy.
 *
 * Encryption adds 40 bytes and a few microseconds to each record.
 *
 * Reads reject with a `QuorateError`: `journal-key` if a key is missing, `journal-plain` if data is not encrypted,
 * `journal-damaged` if data cannot be decrypted.
 *
 * - The file journal erases data under an old key at the checkpoint that replaces the last of it, or when it is opened.
 *   This rewrites the affected segments once, and needs free space for one segment plus 8 MiB. Until that succeeds, the
 *   key stays in `keysInUse()`.
 * - The `journal` of a member has a general type, so test `journal instanceof EncryptedJournal` before you call
 *   `keysInUse()`.
 * - A custom journal must delete replaced records itself. If a wrapper of yours lies between `EncryptedJournal` and the
 *   file journal, `keysInUse()` cannot wait for the erasure or see it fail, so reopen the journal afterwards.
 * - If you append your own records, unencrypted ones that start with the bytes `c1 01` can be mistaken for encrypted
 *   ones. Copy those to a new encrypted journal instead.
 */
export class EncryptedJournal implements Journal {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('EncryptedJournal');
  }

  readonly #journal: Journal & Partial<Pick<FileJournal, 'directory' | 'status' | 'groupsWithData' | 'eraseRetired'>>;
  #ciphers: Ciphers;
  /** Writes in progress, which a replay does not show yet, each with the id of its key. */
  readonly #writes = new Set<{ readonly keyId: string }>();
  #lastAppend: Promise<void> | undefined;

  /** @throws InvalidOptionError */
  constructor(journal: Journal, options: EncryptionOptions) {
    this.#journal = journal;
    this.#ciphers = new Ciphers('EncryptedJournal', options);
  }

  /** The directory of the wrapped journal; `undefined` if that is not a file journal. */
  get directory(): string | undefined {
    return this.#journal.directory;
  }

  /** @internal */
  get newestKeyId(): string {
    return this.#ciphers.newestKeyId;
  }

  /** @internal */
  groupsWithData(): string[] {
    return this.#journal.groupsWithData?.() ?? [];
  }

  /** The size and disk latency of the wrapped journal; empty if that is not a file journal. O(segments). */
  status(): Partial<FileJournalStatus> {
    return this.#journal.status?.() ?? {};
  }

  /**
   * Replaces the options, to rotate keys. Put the new key first. Keep each old key until
   * {@link EncryptedJournal.keysInUse} no longer lists it, which is once checkpoints have replaced all data that it
   * encrypted.
   *
   * @throws InvalidOptionError
   */
  useKeys(options: EncryptionOptions): void {
    const ciphers = new Ciphers('useKeys', options);
    // Appends finish in order, so the last append stands for all appends under the previous key.
    if (this.#lastAppend !== undefined) this.#track(this.#lastAppend).catch(() => undefined);
    this.#lastAppend = undefined;
    this.#ciphers = ciphers;
  }

  /**
   * The ids (see `keyId`) of the keys that the journal needs, plus `plain` if some data is not encrypted. Reads the
   * whole journal.
   *
   * If the wrapped journal is a file journal, data under any other key is gone from its files, and so from new backups,
   * when this resolves. The same holds for unencrypted data, except for the record files of streams.
   *
   * An old key stays in use until each group in the journal has a new checkpoint. To get one sooner:
   *
   * - For a log, state or store, restart with `trailingEntries: 0`, make a change, and call `node.snapshot()`. Then
   *   restore the option.
   * - For registers, restart with `checkpointEveryBytes: 1`, and make a change. Then restore the option.
   * - For a group that you no longer run, call `checkpoint` with no chunks and `{ keepFrom: Infinity, carry: [] }`,
   *   which drops its data.
   */
  async keysInUse(): Promise<string[]> {
    const keyIds = new Set([...this.#writes].map(({ keyId }) => keyId));
    for await (const item of this.#journal.replay()) {
      keyIds.add(keyIdOf(item.type === 'record' ? item.record.data : await readHeader(item.chunks)));
    }
    for (const keyId of (await this.#journal.eraseRetired?.()) ?? []) keyIds.add(keyId);
    return [...keyIds].sort();
  }

  append(records: readonly JournalRecord[]): Promise<void> {
    try {
      const { records: cipher } = this.#ciphers;
      const sealed = checkList('records', records, 'records').map((record) => cipher.seal(checkRecord(record)));
      return (this.#lastAppend = this.#journal.append(sealed));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async read(group: string, from: number, to: number, options: ReadOptions = {}): Promise<JournalRecord[]> {
    const { maxBytes, signal } = checkRead(group, from, to, options);
    const records: JournalRecord[] = [];
    // Read in a loop: `maxBytes` limits the plaintext, but the wrapped journal counts the longer ciphertext and so may
    // return too few records.
    let remainingBytes = maxBytes;
    let stored = await this.#journal.read(group, from, to, { maxBytes, signal });
    while (stored.length > 0) {
      for (const record of stored.map((sealed) => this.#ciphers.records.open(sealed))) {
        remainingBytes -= record.data.length;
        if (records.length > 0 && remainingBytes < 0) return records;
        records.push(record);
      }
      const last = stored.at(-1)!;
      if (remainingBytes < 0 || last.index >= to) break;
      // Reads overlap by one entry, which shows whether a checkpoint or a truncation has changed the log in between.
      const limit = last.data.length + remainingBytes + RECORD_OVERHEAD;
      const [overlap, ...rest] = await this.#journal.read(group, last.index, to, { maxBytes: limit, signal });
      if (overlap?.index !== last.index || Buffer.compare(overlap.data, last.data) !== 0) break;
      stored = rest;
    }
    return records;
  }

  replay(options?: ReplayOptions): AsyncIterable<ReplayItem> {
    return this.#ciphers.open(this.#journal.replay(options));
  }

  async checkpoint(group: string, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions): Promise<void> {
    checkCheckpoint(group, chunks, options);
    const { records, checkpoints } = this.#ciphers;
    const carriedRecords = options.carry.map((record) => records.seal(record));
    const sealed = checkpoints.seal(group, chunks);
    await this.#track(this.#journal.checkpoint(group, sealed, { ...options, carry: carriedRecords }));
  }

  wantedCheckpoint(group: string): Pick<CheckpointOptions, 'keepFrom'> | null {
    return this.#journal.wantedCheckpoint?.(group) ?? null;
  }

  /** @internal */
  claimFinalCheckpoint(): boolean {
    return this.#journal.claimFinalCheckpoint?.() ?? false;
  }

  async readCheckpoint(group: string, offset: number, maxBytes: number): Promise<CheckpointPiece | null> {
    checkCheckpointRead(group, offset, maxBytes);
    const read = (at: number, bytes: number): Promise<CheckpointPiece | null> =>
      this.#journal.readCheckpoint(group, at, bytes);
    return this.#ciphers.checkpoints.readChunk(group, read, offset, maxBytes);
  }

  /** Closes the wrapped journal. */
  close(): Promise<void> {
    return this.#journal.close();
  }

  /** Closes the journal at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Counts the newest key as in use until a write has settled. */
  async #track(written: Promise<void>): Promise<void> {
    const write = { keyId: this.newestKeyId };
    this.#writes.add(write);
    try {
      await written;
    } finally {
      this.#writes.delete(write);
    }
  }
}

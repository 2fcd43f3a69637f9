import type { Cancel, Clock } from '../../../core/clock.ts';
import { MalformedError, QuorateError } from '../../../core/errors.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { SourceFile } from '../../../storage/file/attached.ts';
import { collectBackupSource, type BackupSource } from '../../../storage/file/backup.ts';
import type { FileJournal } from '../../../storage/file/file-journal.ts';
import { openFrozenJournal, buildReport, type JournalReport } from '../../../storage/file/inspect.ts';
import type { ServeBackup } from '../cluster/service.ts';

/** A request from a client that is taking a backup. */
export type BackupStep =
  | { readonly type: 'begin' }
  | { readonly type: 'read'; readonly id: string; readonly name: string; readonly offset: number }
  | { readonly type: 'end'; readonly id: string };

/** The answer to `begin`. */
export interface BackupManifest {
  readonly id: string;
  readonly metadata: BackupSource['metadata'];
  readonly files: readonly Pick<SourceFile, 'name' | 'bytes'>[];
  readonly groups: JournalReport['groups'];
}

/** The maximum bytes per answer: small enough not to delay heartbeats. */
const CHUNK_BYTES = 256 * 1024;

/** The limit on concurrent backups. Each keeps files on disk that the journal may already have replaced. */
export const MAX_BACKUPS = 4;

/** After this long without a request, the client of a backup counts as gone, in milliseconds. */
export const BACKUP_IDLE_MS = 60_000;

interface OpenBackup {
  readonly source: BackupSource;
  readonly close: () => Promise<void>;
  cancelExpiry: Cancel;
}

/** Lets clients copy a point-in-time view of a member's journal. An encrypted journal stays encrypted. */
export class BackupServer {
  readonly #journal: FileJournal;
  readonly #clock: Clock;
  readonly #chunkBytes: number;
  readonly #openBackups = new Map<string, OpenBackup>();
  #openingCount = 0;
  readonly #lifetime = new Lifetime('the member');

  constructor(journal: FileJournal, clock: Clock, maxFrameBytes = Infinity) {
    this.#chunkBytes = Math.min(CHUNK_BYTES, Math.floor(maxFrameBytes / 2));
    this.#journal = journal;
    this.#clock = clock;
  }

  readonly serve: ServeBackup = async (step, node, signal) => {
    const { type, id, name, offset } = Object(step) as Readonly<Record<string, unknown>>;
    if (type === 'read' && typeof id === 'string') return this.#read(id, name, offset);
    if (type === 'end' && typeof id === 'string') return this.#end(id);
    if (type !== 'begin') throw new MalformedError('unknown backup request; the client may have a newer version');
    await node.read({ signal });
    await this.#journal.append([]); // flush: followers may have committed a command before it reached this disk
    return this.#begin();
  };

  async #begin(): Promise<BackupManifest> {
    if (this.#openBackups.size + this.#openingCount >= MAX_BACKUPS)
      throw new QuorateError('overloaded', `${MAX_BACKUPS} backups are being taken; wait until one has ended`);
    this.#openingCount++;
    const { journal, files } = await openFrozenJournal(this.#journal.directory).finally(() => this.#openingCount--);
    const id = crypto.randomUUID();
    try {
      const source = await collectBackupSource(journal);
      this.#openBackups.set(id, { source, close: () => files.close(), cancelExpiry: () => {} });
      const { groups } = await buildReport(journal, files);
      if (this.#lifetime.isClosed) throw new QuorateError('not-served', 'the member is being closed; ask another one');
      this.#touch(id);
      return { id, metadata: source.metadata, files: source.files.map(({ name, bytes }) => ({ name, bytes })), groups };
    } catch (error) {
      this.#openBackups.delete(id);
      await files.close();
      throw error;
    }
  }

  /** Returns an open backup, and resets its idle timer. @throws QuorateError with code `not-found` */
  #touch(id: string): BackupSource {
    const backup = this.#openBackups.get(id);
    if (backup === undefined) {
      const reason = `the leader restarted or changed, or nothing was fetched for ${BACKUP_IDLE_MS} ms`;
      throw new QuorateError('not-found', `the backup was interrupted: ${reason}; take it again`);
    }
    backup.cancelExpiry();
    backup.cancelExpiry = this.#clock.after(BACKUP_IDLE_MS, () => void this.#end(id));
    return backup.source;
  }

  async #read(id: string, name: unknown, offset: unknown): Promise<Uint8Array> {
    const file = this.#touch(id).files.find((candidate) => candidate.name === name);
    const isOffset = typeof offset === 'number' && Number.isInteger(offset) && offset >= 0;
    if (file === undefined || !isOffset || offset >= file.bytes)
      throw new MalformedError('the requested file or offset is not in the backup');
    const chunk = new Uint8Array(Math.min(this.#chunkBytes, file.bytes - offset));
    return chunk.subarray(0, await file.read(chunk, offset));
  }

  async #end(id: string): Promise<null> {
    const backup = this.#openBackups.get(id);
    this.#openBackups.delete(id);
    backup?.cancelExpiry();
    await backup?.close();
    return null;
  }

  /** Aborts the backups in progress. */
  async close(): Promise<void> {
    void this.#lifetime.close();
    await Promise.all([...this.#openBackups.keys()].map((id) => this.#end(id)));
  }
}

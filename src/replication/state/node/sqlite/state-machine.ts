import { mkdirSync, rmSync } from 'node:fs';
import { mkdir, open, rm, writeFile, type FileHandle } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { InvalidOptionError, QuorateError } from '../../../../core/errors.ts';
import { checkFunction, checkOptionKeys } from '../../../../core/options.ts';
import { isError } from '../../../../core/reason.ts';
import { systemClock } from '../../../../core/system.ts';
import { Lifetime, soon } from '../../../../core/waiting/index.ts';
import type { CommittedCommand, DiskStateMachine } from '../../../../host/log/state-machine.ts';
import { CommandRunner, RESULTS, SCHEMA, type SqliteResult } from './commands.ts';
import { FileWorker } from './file-worker.ts';
import { keepReadsCurrent, loadSqlite } from './guards.ts';

/** Options of {@link sqliteStateMachine}. */
export interface SqliteStateMachineOptions<Value> {
  /** The path of the database. It is created if it is missing, and so is its directory. Each member needs its own. */
  readonly file: string;
  /**
   * Applies one command, inside a transaction. It must be synchronous and deterministic, and return plain data. If it
   * throws, the command is rolled back, and the proposer gets the message as `error`. Do not catch SQLite's errors: one
   * such as a full disk must stop this node.
   *
   * `BEGIN`, `COMMIT`, `ROLLBACK`, `ATTACH`, temporary tables, pragmas that configure the connection, and names that
   * begin with `_quorate_` fail with "not authorized". Savepoints work. Functions that read the clock, the time zone or
   * random numbers fail too, even in a column's default.
   */
  readonly apply: (db: DatabaseSync, command: Uint8Array) => Value;
}

/** A state machine in a SQLite database. Made by {@link sqliteStateMachine}. */
export interface SqliteStateMachine<Value = unknown> extends DiskStateMachine<SqliteResult<Value>>, AsyncDisposable {
  /**
   * A read-only connection for queries. It and its prepared statements stay valid when a snapshot is restored. Each
   * query sees the latest state, so the connection has no transactions, and `iterate` reads all rows at once. For a
   * large export, open your own read-only connection to the file.
   */
  readonly db: DatabaseSync;
  /** Closes the database. Stop the node first. Closing twice is harmless. */
  close(): Promise<void>;
}

/**
 * Opens a SQLite database as the state machine of a Raft, Multi-Paxos or Zab node, with or without `withSessions`.
 * A restart applies only the commands that the database lacks. Snapshots and restores run in the background.
 *
 * @throws InvalidOptionError if `file` is not a path, or is an existing database of another program
 * @throws QuorateError with code `state-machine` if the file is damaged or locked
 */
export function sqliteStateMachine<Value>(options: SqliteStateMachineOptions<Value>): SqliteStateMachine<Value> {
  const { file, apply } = checkOptionKeys('sqliteStateMachine', { ...options }, 'file apply');
  if (typeof file !== 'string' || file === '' || file === ':memory:')
    throw new InvalidOptionError('file', file, 'the path of a file');
  checkFunction('apply', apply);
  mkdirSync(dirname(file), { recursive: true });
  const writer = new (loadSqlite().DatabaseSync)(file);
  try {
    if (writer.prepare('SELECT 1 FROM sqlite_schema').get() !== undefined && !hasResults(writer)) {
      const allowed = 'a new file, or one that sqliteStateMachine created; load existing data through commands';
      throw new InvalidOptionError('file', file, allowed);
    }
    return new SqliteMachine(resolve(file), new CommandRunner(writer, apply));
  } catch (error) {
    writer.close();
    throw error instanceof InvalidOptionError ? error : localFailure(file, error);
  }
}

function localFailure(file: string, cause: unknown): QuorateError {
  const problem = `${file} failed on this server: ${isError(cause) ? cause.message : String(cause)}`;
  const remedy = 'fix the cause and restart; if the file is damaged, delete it, and the journal rebuilds it';
  return new QuorateError('state-machine', `${problem}; ${remedy}`, { cause });
}

function hasResults(db: DatabaseSync): boolean {
  return db.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(RESULTS) !== undefined;
}

/** Rethrows the error of a restore, and explains it if the snapshot lacks our table or is no database. */
function explainForeignSnapshot(cause: unknown): never {
  const { errcode } = Object(cause) as { readonly errcode?: unknown };
  if (errcode !== SQLITE_ERROR && errcode !== SQLITE_NOTADB) throw cause;
  const problem = 'the snapshot was not written by sqliteStateMachine';
  const remedy = 'keep the previous state machine, or start a new cluster and load the data through commands';
  throw new QuorateError('state-machine', `${problem}; ${remedy}`, { cause });
}

const SQLITE_ERROR = 1;
const SQLITE_NOTADB = 26;

/** A checkpoint starts when the WAL has grown by this many pages, of 4 KiB each. */
const CHECKPOINT_PAGES = 8192;

/** How many checkpoints run beside commands, each shorter than the last, before commands wait for the final one. */
const CONCURRENT_CHECKPOINTS = 3;

const CHUNK_BYTES = 1024 * 1024;

/** A batch of commands yields to the event loop after this time. */
const YIELD_AFTER_MS = 5;

class SqliteMachine<Value> implements SqliteStateMachine<Value> {
  readonly snapshotIsFrozen = true;
  readonly db: DatabaseSync;
  readonly #file: string;
  readonly #restoreDirectory: string;
  readonly #runner: CommandRunner<Value>;
  readonly #worker: FileWorker;
  readonly #lifetime = new Lifetime('the SQLite state machine');
  /** The connections whose read transactions keep the database file unchanged during snapshots. */
  readonly #pins = new Set<DatabaseSync>();
  /** Reads snapshots. It is closed last, because closing any descriptor of a file drops the process's locks on it. */
  #handle: FileHandle | undefined;
  #lastWrite: Promise<unknown> = Promise.resolve();
  #isCheckpointing = false;
  #checkpointAtPages = CHECKPOINT_PAGES;
  #checkpointFailure: { readonly error: unknown } | undefined;
  /** The results up to this index can be deleted; 0 once they are. */
  #discardableIndex = 0;

  constructor(file: string, runner: CommandRunner<Value>) {
    this.#file = file;
    this.#runner = runner;
    this.#worker = new FileWorker(file);
    this.#restoreDirectory = `${file}-restore`;
    rmSync(this.#restoreDirectory, { recursive: true, force: true }); // left by a crash
    this.db = keepReadsCurrent(this.#openReader());
  }

  #openReader(): DatabaseSync {
    return new (loadSqlite().DatabaseSync)(this.#file, { readOnly: true });
  }

  appliedIndex(): number {
    this.#lifetime.requireOpen();
    return this.#runner.appliedIndex();
  }

  resultOf(index: number, command: Uint8Array): SqliteResult<Value> {
    this.#lifetime.requireOpen();
    return this.#runner.resultOf(index, command);
  }

  discardResults(index: number): void {
    this.#discardableIndex = index;
  }

  apply(commands: readonly CommittedCommand[]): Promise<SqliteResult<Value>[]> {
    return this.#write(async () => {
      try {
        return await this.#applyAll(commands);
      } catch (cause) {
        throw localFailure(this.#file, cause);
      }
    });
  }

  async #applyAll(commands: readonly CommittedCommand[]): Promise<SqliteResult<Value>[]> {
    if (this.#checkpointFailure !== undefined) throw this.#checkpointFailure.error;
    const results: SqliteResult<Value>[] = [];
    let yieldedAt = systemClock.now();
    for (const command of commands) {
      results.push(this.#runner.run(command));
      if (systemClock.now() - yieldedAt < YIELD_AFTER_MS) continue;
      await new Promise<void>((resume) => soon(systemClock, resume));
      yieldedAt = systemClock.now();
    }
    const index = this.#discardableIndex;
    if (index > 0 && index < (commands.at(-1)?.index ?? 0) && !this.#runner.discardResults(index))
      this.#discardableIndex = 0;
    this.#checkpointIfDue();
    return results;
  }

  /** Runs a job that writes, after all earlier ones. */
  #write<Result>(job: () => Result | Promise<Result>): Promise<Result> {
    const done = this.#lastWrite.then(() => {
      this.#lifetime.requireOpen();
      return job();
    });
    this.#lastWrite = done.catch(() => {});
    return done;
  }

  #checkpointIfDue(): void {
    if (this.#isCheckpointing || this.#pins.size > 0 || this.#runner.walPages() < this.#checkpointAtPages) return;
    this.#isCheckpointing = true;
    this.#checkpoint(() => this.#worker.finishCheckpoint('PASSIVE')).then(
      () => (this.#isCheckpointing = false),
      (error: unknown) => (this.#checkpointFailure = { error }),
    );
  }

  /** Empties the WAL. Most of the work runs beside commands; they wait only for `finish`, which moves the rest. */
  async #checkpoint<Result>(finish: () => Promise<Result>): Promise<Result> {
    for (let round = 0; round < CONCURRENT_CHECKPOINTS; round++) {
      this.#lifetime.requireOpen();
      await this.#worker.startCheckpoint();
    }
    return this.#write(async () => {
      const result = await finish();
      await this.#worker.rewind();
      this.#checkpointAtPages = this.#runner.walPages() + CHECKPOINT_PAGES; // a long query may have kept the WAL
      return result;
    });
  }

  /**
   * Streams the database file itself, while new commands collect in the WAL. The file may include commands from after
   * this call. It has their indexes and results too, so a member that restores it skips them.
   */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const pin = await this.#checkpoint(() => this.#pinFile());
    try {
      for (let position = 0; ;) {
        const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
        const { bytesRead } = await this.#handle!.read({ buffer: chunk, position });
        this.#lifetime.requireOpen(); // closing changes the file
        if (bytesRead === 0) return;
        position += bytesRead;
        yield chunk.subarray(0, bytesRead);
      }
    } finally {
      if (this.#pins.delete(pin)) pin.close();
    }
  }

  /** Moves the whole WAL into the file, and starts a read transaction, which keeps checkpoints from changing it. */
  async #pinFile(): Promise<DatabaseSync> {
    this.#handle ??= await open(this.#file);
    const { busy, log, checkpointed } = await this.#worker.finishCheckpoint('FULL');
    if (busy !== 0 || checkpointed < log) {
      const problem = `an unfinished query or transaction on ${this.#file} prevents a snapshot`;
      throw new QuorateError('state-machine', `${problem}; end it, and read each iterator to its end`);
    }
    const pin = this.#openReader();
    this.#pins.add(pin);
    pin.exec(`BEGIN; SELECT 1 FROM ${RESULTS} LIMIT 1`);
    return pin;
  }

  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#write(async () => {
      const copy = join(this.#restoreDirectory, 'snapshot.db');
      try {
        await mkdir(this.#restoreDirectory, { recursive: true });
        await writeFile(copy, chunks, { signal: this.#lifetime.signal });
        await this.#replaceWith(copy, `SELECT 1 FROM ${RESULTS} LIMIT 1`).catch(explainForeignSnapshot);
      } finally {
        await rm(this.#restoreDirectory, { recursive: true, force: true });
      }
    });
  }

  clear(): Promise<void> {
    return this.#write(() => this.#replaceWith(':memory:', SCHEMA));
  }

  async #replaceWith(path: string, sql: string): Promise<void> {
    await this.#worker.copyFrom(path, sql);
    this.#discardableIndex = 0;
    this.#checkpointIfDue();
  }

  restoredFromBackup(index: number): Promise<void> {
    return this.#write(() => this.#runner.record(index));
  }

  close(): Promise<void> {
    return this.#lifetime.close(async () => {
      await this.#lastWrite;
      // The writer follows the readers, since a read-only connection cannot remove the WAL.
      for (const db of [...this.#pins, this.db]) if (db.isOpen) db.close();
      this.#runner.close();
      this.#pins.clear();
      await this.#worker.close();
      await this.#handle?.close();
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

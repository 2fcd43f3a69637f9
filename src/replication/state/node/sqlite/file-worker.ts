import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** The outcome of a checkpoint, in pages. */
interface Progress {
  readonly busy: number;
  readonly log: number;
  readonly checkpointed: number;
}

/**
 * The thread's program, with one task for each method of {@link FileWorker}. It is a string, so that bundlers need not
 * know about a second file.
 *
 * The first write after a complete checkpoint starts the WAL over, with an fsync. To keep that off the event loop, the
 * read transaction of `guard` prevents it while commands run, and `rewind` makes that write, without changing any data.
 */
const PROGRAM = `
  const { parentPort, workerData: file } = process.getBuiltinModule('node:worker_threads');
  const { backup, DatabaseSync } = process.getBuiltinModule('node:sqlite');
  const db = new DatabaseSync(file, { timeout: 1000 });
  db.exec('PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = 67108864');
  const pragma = (text) => db.prepare('PRAGMA ' + text).get();
  let guard;
  function setGuard(next) {
    next?.exec('BEGIN; SELECT 1 FROM sqlite_schema');
    guard?.close();
    guard = next;
  }
  const tasks = {
    startCheckpoint() {
      const { log, checkpointed } = pragma('wal_checkpoint(NOOP)');
      if (checkpointed === log) return;
      setGuard(new DatabaseSync(file, { readOnly: true, timeout: 1000 }));
      pragma('wal_checkpoint(PASSIVE)');
    },
    finishCheckpoint(mode) {
      setGuard();
      return pragma('wal_checkpoint(' + mode + ')');
    },
    rewind: () => pragma('user_version = ' + pragma('user_version').user_version),
    async copyFrom(path, sql) {
      using source = new DatabaseSync(path);
      source.exec(sql);
      await backup(source, file);
    },
    close() {
      setGuard();
      db.close();
    },
  };
  parentPort.on('message', async ([task, ...values]) => parentPort.postMessage(await tasks[task](...values)));`;

/**
 * Does the slow work on a database file on a worker thread. Most of it is checkpoints, which move SQLite's write-ahead
 * log (WAL) into the file. SQLite would run them during a commit, and block the event loop with their fsyncs. Calls run
 * in order. After a failure, every call rejects.
 */
export class FileWorker {
  readonly #file: string;
  #worker: Worker | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(file: string) {
    this.#file = file;
  }

  /** Moves the current WAL into the file, while writes continue. */
  async startCheckpoint(): Promise<void> {
    await this.#run('startCheckpoint');
  }

  /** Moves the rest. No write may run until `rewind` has ended. `FULL` waits a second for older queries. */
  finishCheckpoint(mode: 'PASSIVE' | 'FULL'): Promise<Progress> {
    return this.#run('finishCheckpoint', mode) as Promise<Progress>;
  }

  /** Starts the WAL over, if all of it is in the file. */
  async rewind(): Promise<void> {
    await this.#run('rewind');
  }

  /** Runs `sql` on another database, and copies that over the file in one transaction. Queries continue meanwhile. */
  async copyFrom(path: string, sql: string): Promise<void> {
    await this.#run('copyFrom', path, sql);
  }

  /** Call it after closing the other connections, because the last connection runs a final checkpoint. */
  async close(): Promise<void> {
    if (this.#worker === undefined) return;
    await this.#run('close').catch(() => {}); // the WAL stays, and the next start reads it
    await this.#worker.terminate();
  }

  #run(...task: string[]): Promise<unknown> {
    // Without the flag, the process's NODE_OPTIONS could turn a failed task into a warning, and leave its call pending.
    const execArgv = ['--unhandled-rejections=strict'];
    const worker = (this.#worker ??= new Worker(PROGRAM, { eval: true, execArgv, workerData: this.#file }));
    return (this.#last = this.#last.then(async () => {
      worker.ref();
      worker.postMessage(task);
      const replies: unknown[] = await once(worker, 'message').finally(() => worker.unref());
      return replies[0];
    }));
  }
}

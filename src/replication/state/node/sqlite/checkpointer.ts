import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** The outcome of a checkpoint, in pages. */
interface Progress {
  readonly busy: number;
  readonly log: number;
  readonly checkpointed: number;
}

/**
 * The thread's program. It is a string, so that bundlers need not know about a second file. The first write after a
 * complete checkpoint starts the WAL over, with an fsync; `rewind` makes that write here, and changes no data.
 */
const PROGRAM = `
  const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
  const db = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(workerData, { timeout: 1000 });
  db.exec('PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = 67108864');
  const pragma = (text) => db.prepare('PRAGMA ' + text).get();
  parentPort.on('message', (task) => {
    if (task === 'close') parentPort.postMessage(db.close());
    else if (task === 'rewind') parentPort.postMessage(pragma('user_version = ' + pragma('user_version').user_version));
    else parentPort.postMessage(pragma('wal_checkpoint(' + task + ')'));
  });`;

/**
 * Moves SQLite's write-ahead log (WAL) into the database file on a worker thread. SQLite would do that during a commit,
 * and block the event loop with the copying and its fsyncs. After a failure, every call rejects.
 */
export class Checkpointer {
  readonly #file: string;
  #worker: Worker | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(file: string) {
    this.#file = file;
  }

  /** Runs a checkpoint. `PASSIVE` runs beside writes; `FULL` blocks them, and waits a second for old readers. */
  checkpoint(mode: 'PASSIVE' | 'FULL'): Promise<Progress> {
    return this.#run(mode) as Promise<Progress>;
  }

  /** Starts the WAL over, if all of it is in the database file. No other write may run meanwhile. */
  async rewind(): Promise<void> {
    await this.#run('rewind');
  }

  /** Call it after closing the other connections, because the last connection runs a final checkpoint. */
  async close(): Promise<void> {
    if (this.#worker === undefined) return;
    await this.#run('close').catch(() => {}); // the WAL stays, and the next start reads it
    await this.#worker.terminate();
  }

  #run(task: string): Promise<unknown> {
    const worker = (this.#worker ??= new Worker(PROGRAM, { eval: true, execArgv: [], workerData: this.#file }));
    return (this.#last = this.#last.then(async () => {
      worker.ref();
      worker.postMessage(task);
      const replies: unknown[] = await once(worker, 'message').finally(() => worker.unref());
      return replies[0];
    }));
  }
}

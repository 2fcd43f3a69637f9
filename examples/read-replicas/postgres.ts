import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import pg from 'pg';
import { pause, systemClock } from 'quorate/core';
import { ExampleError, UsageError } from '../helpers/errors.ts';
import { freeAddresses } from '../helpers/free-addresses.ts';

const PROGRAMS = ['initdb', 'pg_basebackup', 'postgres'];

/** Debian keeps the server binaries off the `PATH`. */
const DEBIAN = '/usr/lib/postgresql';

/** Finds the folder with the PostgreSQL binaries. @throws UsageError */
export function findPostgres(binFolder: string | undefined): string {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN).reverse() : [];
  const defaultFolders = [
    ...(process.env['PATH'] ?? '').split(delimiter),
    ...versions.map((version) => join(DEBIAN, version, 'bin')),
  ];
  const found = (binFolder === undefined ? defaultFolders : [binFolder]).find((folder) =>
    PROGRAMS.every((name) => existsSync(join(folder, name))),
  );
  if (found !== undefined) return found;
  const remedy =
    'install it (apt-get install postgresql, or brew install postgresql), or name the folder of initdb with --bin';
  throw new UsageError(
    `this example needs PostgreSQL, which is not ${binFolder === undefined ? 'installed' : `in ${binFolder}`}; ${remedy}`,
  );
}

/** The server refuses to run as root. */
function serverUser(): { readonly uid: number; readonly gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'nobody'], { encoding: 'utf8' }));
  return { uid: idOf('-u'), gid: idOf('-g') };
}

/** Polls until `condition` is true, for at most a minute. */
export async function until(description: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = systemClock.now() + 60_000; !(await condition()); await pause(systemClock, 20)) {
    if (systemClock.now() > deadline) throw new ExampleError(`waited a minute in vain until ${description}`);
  }
}

/** A running server. */
export interface Server {
  readonly url: string;
  readonly pool: pg.Pool;
  /** Stops the server abruptly, as in a crash. */
  crash(): Promise<void>;
}

/** PostgreSQL servers in a temporary folder. Disposing stops them and removes the folder. */
export class Servers implements AsyncDisposable {
  readonly #binFolder: string;
  readonly #user = serverUser();
  readonly #folder = mkdtempSync(join(tmpdir(), 'quorate-example-'));
  /** Maps each child process to a promise that resolves when it and its descendants have exited. */
  readonly #children = new Map<ChildProcess, Promise<unknown>>();
  #isDisposed = false;

  constructor(binFolder: string) {
    this.#binFolder = binFolder;
    if (this.#user !== undefined) chownSync(this.#folder, this.#user.uid, this.#user.gid);
  }

  /** Starts a primary, or a streaming replica of `primary`. */
  async start(name: string, primary?: Server): Promise<Server> {
    const setup =
      primary === undefined
        ? this.#spawn('initdb', '-D', name, '-U', 'postgres', '-A', 'trust', '--locale=C', '--no-sync')
        : this.#spawn('pg_basebackup', '-D', name, '-d', primary.url, '-R', '-c', 'fast', '--no-sync');
    await this.#children.get(setup.child);
    if (setup.child.exitCode !== 0) throw setup.failure();
    const [address] = (await freeAddresses(1)) as [string];
    const settings = [
      'fsync=off',
      'unix_socket_directories=',
      'wal_keep_size=128MB',
      'wal_retrieve_retry_interval=100ms',
    ];
    const listening = ['-h', '127.0.0.1', '-p', address.split(':')[1]!];
    const { child, failure } = this.#spawn(
      'postgres',
      '-D',
      name,
      ...listening,
      ...settings.flatMap((setting) => ['-c', setting]),
    );
    const url = `postgres://postgres@${address}/postgres`;
    const pool = new pg.Pool({ connectionString: url }).on('error', () => {}); // servers are stopped on purpose
    await until(`${name} answers`, () => {
      if (child.exitCode !== null) throw failure();
      return pool.query('SELECT 1').then(Boolean, () => false);
    });
    return { url, pool, crash: () => this.#stop(child) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    await Promise.all([...this.#children.keys()].map((child) => this.#stop(child)));
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #spawn(program: string, ...args: string[]): { child: ChildProcess; failure: () => Error } {
    if (this.#isDisposed) throw new ExampleError('the example is ending');
    // Use a separate process group, so that this program handles Ctrl-C and stops the servers itself.
    const options = { cwd: this.#folder, detached: true, ...this.#user };
    const child = spawn(join(this.#binFolder, program), args, { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
    let stderrTail = '';
    child.stderr.on('data', (data: Buffer) => (stderrTail = `${stderrTail}${data.toString()}`.slice(-500)));
    this.#children.set(
      child,
      once(child, 'close').catch((error: Error) => (stderrTail = error.message)),
    );
    return { child, failure: () => new ExampleError(`${program} failed: ${stderrTail.replace(/\s+/g, ' ')}`) };
  }

  async #stop(child: ChildProcess): Promise<void> {
    const isRunning = child.pid !== undefined && child.exitCode === null && child.signalCode === null;
    if (isRunning) process.kill(-child.pid, 'SIGQUIT');
    await this.#children.get(child);
  }
}

/** Runs the program of the sharded-service tutorial, taken from its page, as a cluster of real processes. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bundle } from './bundle.ts';
import { freePorts } from './free-ports.ts';

const PAGE = 'docs/guide/tutorials/sharded-service.md';
const SECRET = 'the secret of this test';

/** The answer to `GET /status`. */
export interface ServerStatus {
  readonly leader: string | null;
  readonly holders: readonly string[];
  readonly keys: number;
  readonly isMoving: boolean;
}

/** The servers of one cluster. The first three ids are the initial members. */
export class ShardedService implements AsyncDisposable {
  /** The servers that exited without being killed, each with its error output. */
  readonly crashes: string[] = [];
  /** The error output of all servers, where the library's warnings and background errors go. */
  readonly warnings: string[] = [];
  readonly #folder: string;
  readonly #addresses: ReadonlyMap<string, string>;
  readonly #children = new Map<string, ChildProcess>();
  readonly #paused = new Set<string>();

  private constructor(folder: string, addresses: ReadonlyMap<string, string>) {
    this.#folder = folder;
    this.#addresses = addresses;
  }

  /** Bundles the page's program with free ports. Starts no server. */
  static async create(ids: readonly string[]): Promise<ShardedService> {
    const ports = await freePorts(ids.length);
    const blocks = readFileSync(PAGE, 'utf8').matchAll(/^```ts\n([^]*?)^```$/gm);
    const program = Array.from(blocks, ([, block]) => block)
      .join('\n')
      .replace(/\b410(\d)\b/g, (_, digit: string) => String(ports[Number(digit) - 1]));
    const folder = mkdtempSync(join(tmpdir(), 'quorate-sharded-service-'));
    writeFileSync(join(folder, 'main.ts'), program);
    await bundle(folder, [join(folder, 'main.ts')]);
    return new ShardedService(folder, new Map(ids.map((id, at) => [id, `http://127.0.0.1:${ports[at]}`])));
  }

  /** The servers that are running and not paused, in ascending order. */
  get live(): string[] {
    return [...this.#children.keys()].filter((id) => !this.#paused.has(id)).sort();
  }

  addressOf(id: string): string {
    return this.#addresses.get(id)!;
  }

  /** Starts a server with its existing data. */
  start(id: string): void {
    const child = fork(join(this.#folder, 'main.mjs'), [id, this.addressOf(id), join(this.#folder, id)], {
      env: { ...process.env, SERVICE_SECRET: SECRET },
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    let errors = '';
    child.stderr!.on('data', (chunk) => (errors += chunk));
    child.stderr!.on('data', (chunk) => this.warnings.push(`${id}: ${chunk}`));
    child.once('close', () => this.#children.get(id) === child && this.crashes.push(`${id}: ${errors}`));
    this.#children.set(id, child);
  }

  async kill(id: string): Promise<void> {
    const child = this.#children.get(id)!;
    this.#children.delete(id);
    this.#paused.delete(id);
    if (child.kill('SIGKILL')) await once(child, 'exit');
  }

  pause(id: string): void {
    this.#paused.add(id);
    this.#children.get(id)!.kill('SIGSTOP');
  }

  resume(id: string): void {
    this.#paused.delete(id);
    this.#children.get(id)!.kill('SIGCONT');
  }

  /** Resolves with the response's body, or `null` for the status 404. Rejects for any other error status. */
  async request(id: string, method: string, path: string, body?: string, timeoutMs = 3000): Promise<string | null> {
    const headers = { authorization: `Bearer ${SECRET}` };
    const signal = AbortSignal.timeout(timeoutMs);
    const response = await fetch(this.addressOf(id) + path, { method, headers, body: body ?? null, signal });
    const text = await response.text();
    if (response.status === 404) return null;
    if (!response.ok) throw new Error(`${id} answered ${response.status}: ${text}`);
    return text;
  }

  async status(id: string): Promise<ServerStatus> {
    return JSON.parse((await this.request(id, 'GET', '/status'))!) as ServerStatus;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#children.keys()].map((id) => this.kill(id)));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

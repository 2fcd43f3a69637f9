import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { RestartActions } from 'quorate/health';
import { HOST, type FromServer } from './protocol.ts';

const SERVER = fileURLToPath(new URL('./server.ts', import.meta.url));

/** Which version of the program a server is to run. */
export interface Version {
  readonly version: string;
  /** Whether this version always fails its health checks. */
  readonly broken: boolean;
}

/** Manages the server processes. Each is identified by its address, and keeps its port across restarts. */
export class Fleet {
  readonly #processes = new Map<string, ChildProcess>();
  readonly #previous: Version;

  /** @param version - the initial version, which is also used for rollback */
  constructor(version: Version) {
    this.#previous = version;
  }

  /** Starts a server on a free port, and returns its address. */
  async add(): Promise<string> {
    return await this.#start(0, this.#previous);
  }

  /** Returns the actions that `rollingRestart` needs to deploy `version`, using plain HTTP requests and signals. */
  actions(version: Version): RestartActions {
    return {
      drain: (node) => ask(node, '/drain', 'POST'),
      inFlight: async (node) => Number(await ask(node, '/requests')),
      stop: (node) => this.#stop(node),
      start: (node) => this.#start(portOf(node), version),
      startPrevious: (node) => this.#start(portOf(node), this.#previous),
      isHealthy: async (node) => (await fetch(`http://${node}/health`, { redirect: 'manual' })).ok,
    };
  }

  /** Kills all servers, and resolves when they have exited. */
  async close(): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((node) => this.#kill(node, 'SIGKILL')));
  }

  async #start(port: number, version: Version): Promise<string> {
    // Standard output is reserved for the client.
    const child = fork(SERVER, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    child.send({ port, ...version }, () => {});
    const [answer] = (await Promise.race([once(child, 'message'), ended(child)])) as [FromServer];
    if (answer.type === 'failed') throw new Error(`the server cannot listen: ${answer.message}`);
    const node = `${HOST}:${answer.port}`;
    this.#processes.set(node, child);
    return node;
  }

  async #stop(node: string): Promise<void> {
    await this.#kill(node, 'SIGTERM');
  }

  async #kill(node: string, signal: NodeJS.Signals): Promise<void> {
    const child = this.#processes.get(node);
    this.#processes.delete(node);
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, 'exit');
  }
}

async function ended(child: ChildProcess): Promise<never> {
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
  throw new Error(`the server ended as it started: ${signal ?? `exit code ${code}`}`);
}

async function ask(node: string, path: string, method = 'GET'): Promise<string> {
  const response = await fetch(`http://${node}${path}`, { method, redirect: 'manual' });
  if (!response.ok) throw new Error(`${node} answered ${response.status} to ${method} ${path}`);
  return await response.text();
}

function portOf(node: string): number {
  return Number(node.slice(node.lastIndexOf(':') + 1));
}

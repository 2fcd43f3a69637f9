import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from 'quorate/core';
import type { Authority, Identity } from './certificates.ts';
import { ExampleError, UsageError } from '../helpers/errors.ts';
import { HOST, type Engine, type JoinOptions } from './protocol.ts';
import { PortTakenError, ServerProcess } from './server-process.ts';

/** The attempts, and the delay between them, to restart a server whose port was taken while it was down. */
const PORT_ATTEMPTS = 20;
const PORT_PAUSE_MS = 250;

/** The options of a {@link Cluster}. */
export interface ClusterOptions {
  /** Which protocol replicates the log. @defaultValue `'raft'` */
  readonly engine?: Engine;
  /** The first of the servers' consecutive ports. By default, free ports are chosen. */
  readonly firstPort?: number | undefined;
  /** Issues the certificates. Without it, TLS is off. */
  readonly authority?: Authority | null;
}

/** Starts, kills, restarts and stops the server processes. */
export class Cluster {
  readonly ids: readonly NodeId[];
  readonly #directory: string;
  readonly #engine: Engine;
  readonly #firstPort: number | undefined;
  readonly #authority: Authority | null;
  readonly #processes = new Map<NodeId, ServerProcess>();
  readonly #addresses: Record<NodeId, string> = {};
  #isStopping = false;
  #reportFailure: (id: NodeId, error: Error) => void = () => {};
  /** Rejects when a process exits unexpectedly, unless `lookAfter` has set a handler. Never resolves. */
  readonly failure = new Promise<never>((_, reject) => (this.#reportFailure = (_id, error) => reject(error)));

  /** @param directory - where each server gets a folder for its journal */
  constructor(size: number, directory: string, options: ClusterOptions = {}) {
    const { engine = 'raft', firstPort, authority = null } = options;
    this.ids = Array.from({ length: size }, (_, i) => `n${i + 1}`);
    this.#directory = directory;
    this.#engine = engine;
    this.#firstPort = firstPort;
    this.#authority = authority;
    this.failure.catch(() => {}); // avoid an unhandled rejection
  }

  /** The address of each server. */
  get addresses(): Readonly<Record<NodeId, string>> {
    return this.#addresses;
  }

  /** The current or most recent process id of each server. */
  get pids(): Readonly<Record<NodeId, number>> {
    return Object.fromEntries([...this.#processes].map(([id, { pid }]) => [id, pid ?? 0]));
  }

  /** Whether the cluster is shutting down. */
  get over(): boolean {
    return this.#isStopping;
  }

  /** Starts all servers. Each first listens on its port, then receives the addresses of the others. */
  async start(): Promise<void> {
    await Promise.all(
      this.ids.map(async (id, i) => (this.#addresses[id] = await this.#listenFirst(id, this.#portOf(i)))),
    );
    await Promise.all(this.ids.map((id) => this.#processes.get(id)!.join(this.#joinOptions())));
  }

  /** Reports unexpected exits to `onExit` instead of rejecting `failure`. */
  lookAfter(onExit: (id: NodeId, error: Error) => void): void {
    this.#reportFailure = onExit;
  }

  /** Kills a process with SIGKILL, and resolves when it has exited. */
  async kill(id: NodeId): Promise<void> {
    await this.#processes.get(id)!.kill();
  }

  /** Restarts a killed process with the same journal and port. */
  async restart(id: NodeId): Promise<void> {
    const port = Number(this.#addresses[id]!.split(':').at(-1));
    for (let attempt = 1; ; attempt++) {
      const server = this.#launch(id);
      try {
        await server.listen(port, await this.#identity(id));
        return await server.join(this.#joinOptions());
      } catch (error) {
        await server.kill();
        if (!(error instanceof PortTakenError) || attempt === PORT_ATTEMPTS) throw error;
        await sleep(PORT_PAUSE_MS); // an ephemeral port is usually held only briefly
      }
    }
  }

  /** Shuts all processes down gracefully. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all([...this.#processes.values()].map((server) => server.stop()));
  }

  /** Kills all processes immediately. */
  async killAll(): Promise<void> {
    this.#isStopping = true;
    await Promise.all([...this.#processes.values()].map((server) => server.kill()));
  }

  async #listenFirst(id: NodeId, port: number): Promise<string> {
    const tls = await this.#identity(id);
    try {
      return await this.#launch(id).listen(port, tls);
    } catch (error) {
      if (!(error instanceof PortTakenError)) throw error;
      throw new UsageError(`port ${port} of ${HOST} is in use; give another --port, or none to take free ports`);
    }
  }

  #joinOptions(): JoinOptions {
    return { engine: this.#engine, members: this.#addresses };
  }

  #portOf(index: number): number {
    return this.#firstPort === undefined ? 0 : this.#firstPort + index;
  }

  async #identity(id: NodeId): Promise<Identity | null> {
    return this.#authority === null ? null : await this.#authority.issue(id);
  }

  #launch(id: NodeId): ServerProcess {
    if (this.#isStopping) throw new ExampleError('the servers are being ended');
    const report = (error: Error): void => this.#reportFailure(id, error);
    const server = new ServerProcess(id, join(this.#directory, id), report);
    this.#processes.set(id, server);
    return server;
  }
}

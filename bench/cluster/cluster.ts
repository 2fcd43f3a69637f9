import { fork, type ChildProcess } from 'node:child_process';
import { on, once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { NodeId } from 'quorate/core';
import { CURRENT_BUILD, type Build } from '../compare/builds.ts';
import type { ClientLoadResult, LoadResult, Run } from './client.ts';
import { Clients } from './clients.ts';
import { direct, type Route } from './route.ts';
import { Scratch } from './scratch.ts';
import type { CaughtUp, FromServer, ServerOptions, ToServer } from './server.ts';

const SERVER = fileURLToPath(new URL('./server.ts', import.meta.url));

/** The maximum number of attempts per load. */
const ATTEMPTS = 3;
/** Long enough for an election between attempts. */
const RETRY_MS = 2000;

/** The parameters of a load, without its target. */
export type LoadOptions = Omit<Run, 'leader' | 'address' | 'engine'>;

/** CPU nanoseconds per put in the client, on the leader and on a follower. */
export interface Cost {
  readonly client: number;
  readonly leader: number;
  readonly follower: number;
}

/** Server processes, and one process for all clients. */
export class Cluster {
  readonly #scratch = new Scratch('quorate');
  readonly #options: ServerOptions;
  readonly #servers = new Map<NodeId, ChildProcess>();
  readonly #addresses: Record<NodeId, string> = {};
  /** The addresses at which the servers reach each other. */
  readonly #members: Record<NodeId, string> = {};
  readonly #execArgv: string[];
  readonly #clients: Clients;
  readonly #leaderKnown: Promise<void>;
  #resolveLeaderKnown!: () => void;
  #leader: NodeId | null = null;

  private constructor(options: ServerOptions, { flags }: Build) {
    this.#execArgv = [...process.execArgv, ...flags];
    this.#clients = new Clients(this.#execArgv);
    this.#options = options;
    this.#leaderKnown = new Promise((resolve) => (this.#resolveLeaderKnown = resolve));
  }

  /** Starts all servers, with journals in a new folder, and waits for a leader. */
  static async start(
    size = 3,
    options: ServerOptions = {},
    route: Route = direct,
    build = CURRENT_BUILD,
  ): Promise<Cluster> {
    const cluster = new Cluster(options, build);
    const ids = Array.from({ length: size }, (_, i) => String.fromCharCode(97 + i));
    await Promise.all(ids.map((id) => cluster.#listen(id)));
    for (const id of ids) cluster.#members[id] = await route(cluster.#addresses[id]!);
    for (const id of ids) cluster.#join(id);
    await cluster.#leaderKnown;
    return cluster;
  }

  /** Puts the leader under load. Retries if leadership changes, which can happen on a busy machine. */
  async load(options: LoadOptions): Promise<ClientLoadResult> {
    for (let attempt = 1; ; attempt++) {
      const leader = this.#leader!;
      const { engine } = this.#options;
      const answer = await this.#clients.run({ ...options, leader, address: this.#addresses[leader]!, engine });
      if (!('error' in answer)) return answer;
      process.stderr.write(`round ${attempt} of ${options.clients} clients failed: ${answer.error}\n`);
      if (attempt === ATTEMPTS) throw new Error(answer.error);
      await setTimeout(RETRY_MS);
    }
  }

  /** Like {@link load}, but also measures the CPU time per put. All servers must stay up. */
  async measure(options: LoadOptions): Promise<LoadResult & { readonly cost: Cost }> {
    const ids = [...this.#servers.keys()];
    const before = await Promise.all(ids.map((id) => this.#cpuUs(id)));
    const load = await this.load(options);
    const used = await Promise.all(ids.map(async (id, i) => (await this.#cpuUs(id)) - before[i]!));
    const leader = used[ids.indexOf(this.#leader!)]!;
    const follower = (used.reduce((sum, us) => sum + us, 0) - leader) / (ids.length - 1);
    const nsPerPut = (us: number): number => (us * 1000) / load.puts;
    return { ...load, cost: { client: nsPerPut(load.cpuUs), leader: nsPerPut(leader), follower: nsPerPut(follower) } };
  }

  async #cpuUs(id: NodeId): Promise<number> {
    const server = this.#servers.get(id)!;
    send(server, { type: 'cpu' });
    return new Promise((resolve) => {
      const onMessage = (message: FromServer): void => {
        if (message.type !== 'cpu') return;
        server.off('message', onMessage);
        resolve(message.us);
      };
      server.on('message', onMessage);
    });
  }

  /** The CPU time of the leader since it started, in microseconds. */
  leaderCpuUs(): Promise<number> {
    return this.#cpuUs(this.#leader!);
  }

  /** Opens an inspection endpoint on each server. Resolves with a function that returns the current leader's URL. */
  async inspect(): Promise<() => string> {
    const urls = new Map<NodeId, string>();
    for (const [id, server] of this.#servers) {
      send(server, { type: 'inspect' });
      for await (const [message] of on(server, 'message') as AsyncIterable<[FromServer]>) {
        if (message.type !== 'inspected') continue;
        urls.set(id, message.url);
        break;
      }
    }
    return () => urls.get(this.#leader!)!;
  }

  /** The options with which a client connects. */
  get clientOptions(): { cluster: string; members: Readonly<Record<NodeId, string>> } {
    return { cluster: 'bench', members: this.#addresses };
  }

  /** Takes a snapshot on the leader, or on all servers at once. Requires an engine on Raft. */
  async snapshot(where: 'leader' | 'all'): Promise<void> {
    const servers = where === 'all' ? [...this.#servers.values()] : [this.#servers.get(this.#leader!)!];
    await Promise.all(
      servers.map(async (server) => {
        send(server, { type: 'snapshot' });
        for await (const [message] of on(server, 'message', { close: ['exit'] }) as AsyncIterable<[FromServer]>)
          if (message.type === 'snapshot-taken') return;
        throw new Error('a server ended during its snapshot');
      }),
    );
  }

  /** Stops the current load. Clients finish their in-flight puts. */
  endLoad(): void {
    this.#clients.endRun();
  }

  /** Kills a follower and returns its id. */
  async stopFollower(): Promise<NodeId> {
    const id = [...this.#servers.keys()].find((other) => other !== this.#leader)!;
    const server = this.#servers.get(id)!;
    this.#servers.delete(id);
    const ended = once(server, 'exit');
    server.kill('SIGKILL');
    await ended;
    return id;
  }

  /** Restarts a stopped server with its existing journal and address. */
  async restart(id: NodeId): Promise<void> {
    await this.#listen(id);
    this.#join(id);
  }

  /** Resolves when a follower lacks only in-flight entries, and reports whether it needed a snapshot. */
  async caughtUp(id: NodeId): Promise<CaughtUp> {
    const leader = this.#servers.get(this.#leader!)!;
    send(leader, { type: 'catch-up', of: id });
    return new Promise((resolve) => {
      const onMessage = (message: FromServer): void => {
        if (message.type !== 'caught-up' || message.of !== id) return;
        leader.off('message', onMessage);
        resolve(message);
      };
      leader.on('message', onMessage);
    });
  }

  /** Kills all processes and deletes their data. */
  async stop(): Promise<void> {
    const all = [...this.#servers.values()].filter(({ exitCode }) => exitCode === null);
    const ended = all.map((child) => once(child, 'exit'));
    for (const child of all) child.kill('SIGKILL');
    await Promise.all([...ended, this.#clients.stop()]);
    await this.#scratch.end();
  }

  async #listen(id: NodeId): Promise<void> {
    // The server exits when this process does.
    const server = fork(SERVER, { execArgv: this.#execArgv, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    this.#servers.set(id, server);
    const listening = once(server, 'message') as Promise<[FromServer & { type: 'listening' }]>;
    const address = this.#addresses[id] ?? null;
    send(server, { type: 'listen', id, address, directory: join(this.#scratch.directory, id) });
    this.#addresses[id] = (await listening)[0].address;
  }

  #join(id: NodeId): void {
    const server = this.#servers.get(id)!;
    server.on('message', (message: FromServer) => {
      if (message.type !== 'leading') return;
      this.#leader = id;
      this.#resolveLeaderKnown();
    });
    send(server, { type: 'join', members: this.#members, options: this.#options });
  }
}

function send(server: ChildProcess, message: ToServer): void {
  server.send(message);
}

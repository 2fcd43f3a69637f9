import { Child } from '../child.ts';
import { CURRENT_BUILD } from '../compare/builds.ts';
import type { RpcLoadResult, ContenderName, Question } from './subject.ts';

const program = new URL('./subject.ts', import.meta.url);

/** The server side of a measurement: one or more processes. */
export interface Server {
  address(): Promise<string>;
  /** The server's CPU time so far, in nanoseconds. */
  cpuNs(): Promise<number>;
  close(): void | Promise<void>;
}

/** Runs a contender's server in a child process, which starts on first use. */
export function serverOf(name: ContenderName, { flags } = CURRENT_BUILD): Server {
  const child = new Child<Question, string | number>(program, flags);
  let address: Promise<string> | undefined;
  return {
    address: () => (address ??= child.ask({ serve: name }) as Promise<string>),
    cpuNs: () => child.ask({ cpu: true }) as Promise<number>,
    close() {
      address = undefined;
      child.close();
    },
  };
}

/** A client process and its server. */
export class Pair {
  readonly #name: ContenderName;
  readonly #server: Server;
  readonly #client: Child<Question, RpcLoadResult | number>;
  #isWarm = false;
  /** CPU nanoseconds per call during the last load. */
  costNs = { client: 0, server: 0 };
  p99Ms = 0;

  /** @param name - the contender that provides the client */
  constructor(name: ContenderName, server = serverOf(name), { flags } = CURRENT_BUILD) {
    this.#client = new Child(program, flags);
    this.#name = name;
    this.#server = server;
  }

  async load(calls: number | 'stream', seconds: number): Promise<number> {
    const question = { load: this.#name, address: await this.#server.address(), calls };
    if (!this.#isWarm) await this.#client.ask({ ...question, seconds: 0 });
    this.#isWarm = true;
    const before = await this.#cpuNs();
    const { perSecond, count, p99Ms } = (await this.#client.ask({ ...question, seconds })) as RpcLoadResult;
    const { client, server } = await this.#cpuNs();
    this.costNs = { client: (client - before.client) / count, server: (server - before.server) / count };
    this.p99Ms = p99Ms;
    return perSecond;
  }

  async #cpuNs(): Promise<Pair['costNs']> {
    return { client: (await this.#client.ask({ cpu: true })) as number, server: await this.#server.cpuNs() };
  }

  async close(): Promise<void> {
    this.#isWarm = false;
    this.#client.close();
    await this.#server.close();
  }
}

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../helpers/errors.ts';
import { freeAddresses } from '../helpers/free-addresses.ts';
import type { Servers } from './servers.ts';
import { until } from './until.ts';

/** The path of the `quorate` CLI. */
const QUORATE = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));

const IDS = ['a', 'b', 'c'];

/** Three processes of `quorate cluster start --etcd-port`. */
export class Members {
  /** Each member's etcd API URL, by id. */
  readonly urls: ReadonlyMap<string, string>;
  readonly #servers: Servers;
  /** `ID=HOST:PORT` for each member. */
  readonly #members: readonly string[];
  /** The leader most recently reported by each running member. */
  readonly #leaders = new Map<string, string | null>();

  private constructor(servers: Servers, addresses: readonly string[]) {
    this.#servers = servers;
    this.#members = IDS.map((id, at) => `${id}=${addresses[at]}`);
    this.urls = new Map(IDS.map((id, at) => [id, `http://${addresses[IDS.length + at]}`]));
  }

  /** Starts all members, and resolves when each knows a leader. */
  static async open(servers: Servers): Promise<Members> {
    if (!existsSync(QUORATE)) throw new UsageError(`${QUORATE} is missing; run npm run build:code`);
    const members = new Members(servers, await freeAddresses(2 * IDS.length));
    await Promise.all(IDS.map((id) => members.start(id)));
    return members;
  }

  /** Starts a member from its data on disk, and resolves when it knows a leader. */
  async start(id: string): Promise<void> {
    const args = [
      ...[QUORATE, 'cluster', 'start', '--id', id, '--directory', join(this.#servers.folder, id)],
      ...this.#members.flatMap((member) => ['--member', member]),
      ...['--etcd-port', new URL(this.urls.get(id)!).port, '--json'],
    ];
    this.#servers.start(`member ${id}`, process.execPath, args, (line) => {
      const { leader } = JSON.parse(line) as { readonly leader?: string | null };
      if (leader !== undefined) this.#leaders.set(id, leader);
    });
    await until(`member ${id} to find a leader`, () => this.#leaders.get(id) ?? false);
  }

  /** Waits for a member that claims leadership and is confirmed by another member. */
  leader(): Promise<string> {
    const votesFor = (id: string): number => [...this.#leaders.values()].filter((leader) => leader === id).length;
    return until('a leader', () => IDS.find((id) => this.#leaders.get(id) === id && votesFor(id) > 1));
  }

  /** Kills a member with SIGKILL. */
  kill(id: string): Promise<void> {
    this.#leaders.delete(id);
    return this.#servers.kill(`member ${id}`);
  }
}

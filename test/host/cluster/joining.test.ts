import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { seedsFor } from '../../support/budget.ts';
import { line, LogCluster } from '../../support/log-cluster.ts';
import { PROTOCOLS, type Cluster } from './protocols.ts';

const SERVERS = ['a', 'b', 'c', 'd', 'e'];

/** Servers that all start with `rejoin`, and that a supervisor restarts whenever they are down. */
class Fleet {
  readonly cluster: Cluster;
  readonly acknowledged: string[] = [];
  /** The servers that should run. */
  readonly wanted = new Set(SERVERS.slice(0, 3));
  /** The servers that have been ready since their disk was last empty. */
  readonly #voters = new Set<string>();
  readonly #starting = new Set<string>();
  readonly #random: () => number;
  #writes = 0;

  constructor(cluster: Cluster, seed: number) {
    this.cluster = cluster;
    this.#random = seededRandom(seed);
  }

  get isComplete(): boolean {
    return this.#voters.size === this.wanted.size && this.cluster.running.size === this.wanted.size;
  }

  #pick(ids: Iterable<string>): string | undefined {
    const list = [...ids];
    return list[Math.floor(this.#random() * list.length)];
  }

  /** Starts the servers that are down, proposes a command on the leaders, and lets up to `maxMs` pass. */
  async step(maxMs: number): Promise<void> {
    for (const id of this.wanted.difference(this.#starting)) if (!this.cluster.running.has(id)) void this.#start(id);
    for (const [id, { node }] of this.cluster.running) {
      const text = `${id} ${++this.#writes}`;
      const acknowledge = (): number => this.acknowledged.push(text);
      if (node.status().leader === id) node.propose(line(text)).then(acknowledge, () => {});
    }
    await this.cluster.run(1 + Math.floor(this.#random() * maxMs));
  }

  async #start(id: string): Promise<void> {
    this.#starting.add(id);
    const members = [...new Set(['a', 'b', 'c', id])];
    const member = await this.cluster.start(id, { members }).catch(() => null);
    this.#starting.delete(id);
    const countVoter = (): unknown => this.cluster.running.get(id) === member && this.#voters.add(id);
    await member?.node.ready({ timeoutMs: Infinity }).then(countVoter, () => {});
  }

  async injectFault(): Promise<void> {
    const { cluster } = this;
    const id = this.#pick(cluster.running.keys());
    const fault = this.#pick(['crash', 'lose disk', 'lose disk', 'cut', 'heal', 'grow']);
    if (id === undefined) return;
    if (fault === 'cut') cluster.network.disconnect(id, this.#pick(SERVERS.filter((other) => other !== id))!);
    if (fault === 'heal') this.heal();
    if (fault === 'grow') this.wanted.add(this.#pick(SERVERS)!);
    if (fault === 'crash') await cluster.stop(id);
    // A cluster survives the loss of one disk at a time, and any number of losses of a server that is still returning.
    if (fault !== 'lose disk' || !this.wanted.difference(this.#voters).isSubsetOf(new Set([id]))) return;
    this.#voters.delete(id);
    await cluster.stop(id);
    cluster.wipe(id);
  }

  heal(): void {
    for (const a of SERVERS) for (const b of SERVERS) if (a < b) this.cluster.network.connect(a, b);
  }

  async runUntilComplete(): Promise<void> {
    for (let steps = 0; !this.isComplete && steps < 1000; steps++) await this.step(100);
    expect(this.isComplete, JSON.stringify(this.cluster.status())).toBe(true);
  }
}

describe.each(PROTOCOLS)('%s', (_, open) => {
  it.each(seedsFor(2, 100))(
    'applies each acknowledged command once while servers join, crash, lose disks and are cut off (seed %i)',
    async (seed) => {
      const options = { rejoin: true, seed, snapshotEveryEntries: 20, log() {} };
      const fleet = new Fleet(new LogCluster(open, SERVERS, options).stopAfterTest(), seed);
      await fleet.runUntilComplete();
      for (let round = 0; round < 60; round++) {
        await fleet.injectFault();
        await fleet.step(round % 3 === 0 ? 600 : 15);
      }
      fleet.heal();
      await fleet.runUntilComplete();
      const members = [...fleet.cluster.running.values()];
      await fleet.cluster.settled(Promise.all(members.map(({ node }) => node.ready())));
      await fleet.cluster.run(500);
      const { lines } = members[0]!.notebook;
      expect(members.map(({ notebook, node }) => [notebook.lines, node.status().members])).toEqual(
        members.map(() => [lines, [...fleet.wanted].sort()]),
      );
      expect(new Set(lines).size).toBe(lines.length);
      expect(lines).toEqual(expect.arrayContaining(fleet.acknowledged));
    },
  );
});

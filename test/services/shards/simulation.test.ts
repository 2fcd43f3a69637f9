import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { sleep, sleepInBackground } from '../../../src/core/waiting/index.ts';
import { createStore, unavailableError, type StoreEngine } from '../../../src/entries/coordination.ts';
import { openShards, type OwnedShard, type Shards } from '../../../src/entries/shards.ts';
import type { Session } from '../../../src/services/coordination/session.ts';
import { seedsFor } from '../../support/budget.ts';
import { Owners } from '../coordination/owners.ts';
import { SimulatedProcess } from '../coordination/simulated-process.ts';

const [COUNT, TTL_MS] = [7, 1000];

/** Simulates members, each with its own clock, whose requests, responses and watch events are delayed or lost. */
class Simulation extends Owners {
  readonly problems: string[] = [];
  readonly members: { readonly process: SimulatedProcess; readonly shards: Promise<Shards> }[] = [];
  readonly random: () => number;
  /** The latest `run` of each shard. Every earlier run was already invalid when the next one began. */
  readonly #runs = new Map<number, { readonly token: bigint; readonly isValid: () => boolean }>();
  starts = 0;
  isCalm = false;

  constructor(seed: number) {
    super();
    this.random = seededRandom(seed);
  }

  join(): void {
    const process = new SimulatedProcess(this.clock, 0.996 + 0.008 * this.random());
    const store = createStore(this.#engineOf(process), { random: this.random, onError: () => {} });
    const openSession = store.openSession.bind(store);
    let session: Session;
    store.openSession = async (options) => (session = await openSession(options));
    const run = (owned: OwnedShard) => this.#run(owned, process, session);
    this.members.push({
      process,
      shards: openShards(store, { name: 's', count: COUNT, ttlMs: TTL_MS, drainMs: 300, run }),
    });
    this.members.at(-1)!.shards.catch(() => {}); // it may crash while it opens
  }

  injectFault(): void {
    const at = Math.floor(this.random() * this.members.length);
    const [dice, ms] = [this.random(), 2 * TTL_MS * this.random()];
    if (this.members.length < 2 || (dice < 0.4 && this.members.length < 5)) return this.join();
    const { process, shards } = this.members[at]!;
    if (dice < 0.6) {
      this.members.splice(at, 1);
      shards.then((open) => process.receive(() => void open.close())).catch(() => {});
    } else if (dice < 0.7) {
      this.members.splice(at, 1);
      process.pause();
      process.resume = () => {};
    } else if (dice < 0.85) {
      process.pause();
      this.clock.after(ms, () => process.resume());
    } else {
      process.isCutOff = true;
      this.clock.after(ms, () => (process.isCutOff = false));
    }
  }

  async #run({ shard, token, signal, releasing }: OwnedShard, process: SimulatedProcess, session: Session) {
    const last = this.#runs.get(shard);
    if (last?.isValid() === true) this.problems.push(`shard ${shard} has two owners at ${this.clock.now()}`);
    if (last !== undefined && last.token >= token) this.problems.push(`the token of shard ${shard} has not grown`);
    this.#runs.set(shard, { token, isValid: () => !signal.aborted && process.now() < session.validUntil });
    this.starts++;
    if (this.#happens(0.03)) throw new Error('a bug');
    await sleepInBackground(process, Infinity, releasing);
    await sleep(process, this.#happens(0.1) ? Infinity : 100 * this.random());
  }

  #happens(chance: number): boolean {
    return !this.isCalm && this.random() < chance;
  }

  #engineOf(process: SimulatedProcess): StoreEngine {
    const client = this.client();
    const delayMs = (): number => this.random() * (this.#happens(0.1) ? 600 : 10);
    const reach = <Result>(call: () => Promise<Result>): Promise<Result> =>
      new Promise((resolve, reject) => {
        const fail = (): void => reject(unavailableError('memory', 'there was no answer'));
        const answer = (settle: () => void) =>
          process.after(delayMs(), () => (process.isCutOff || this.#happens(0.05) ? fail() : settle()));
        const arrive = (): void => {
          const result = call();
          const back = () => answer(() => resolve(result));
          result.then(back, back);
        };
        // The caller may have given up long before its request arrives.
        if (process.isCutOff || this.#happens(0.05)) process.after(10, fail);
        if (!process.isCutOff) this.clock.after(delayMs(), arrive);
      });
    return {
      ...client,
      clock: process,
      async openSession(ttlMs) {
        const { id, renew, end } = await reach(() => client.openSession(ttlMs));
        return { id, ttlMs, renew: (signal) => reach(() => renew(signal)), end: () => reach(end) };
      },
      get: (key) => reach(() => client.get(key)),
      put: (key, value, conditions) => reach(() => client.put(key, value, conditions)),
      delete: (key, conditions) => reach(() => client.delete(key, conditions)),
      list: (prefix) => reach(() => client.list(prefix)),
      subscribe: (prefix, push, gap) => {
        let dueAt = 0;
        const late: typeof push = (change) => {
          dueAt = Math.max(dueAt + 0.001, this.clock.now() + delayMs());
          const arrive = (): void => (process.isCutOff ? gap() : push(change));
          this.clock.after(dueAt - this.clock.now(), () => process.receive(arrive));
        };
        return client.subscribe!(prefix, late, gap);
      },
    };
  }
}

it.each(seedsFor(1, 100))(
  'a shard has one valid owner at a time, tokens increase, and shards end up balanced: seed %i',
  async (seed) => {
    const simulation = new Simulation(seed);
    for (let step = 0; step < 60; step++) {
      simulation.injectFault();
      await simulation.clock.run(600 * simulation.random());
    }
    simulation.isCalm = true;
    await simulation.clock.run(15_000);
    const { starts } = simulation;
    await simulation.clock.run(3000);
    const members = await Promise.all(simulation.members.map(({ shards }) => shards));
    const owned = members.map((shards) => shards.status().owned);
    const counts = owned.map(({ length }) => length);
    expect(simulation.problems).toEqual([]);
    expect(owned.flat().sort()).toEqual([...Array(COUNT).keys()]);
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    expect(simulation.starts).toBe(starts);
    expect(starts).toBeGreaterThan(3 * COUNT);
  },
);

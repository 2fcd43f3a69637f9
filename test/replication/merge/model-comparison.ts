import { expect } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { counter, map, MergeState, multiRegister, register, set } from '../../../src/entries/merge.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { NaiveReplica, sorted, type Operation } from './naive.ts';

const shape = {
  tags: set(),
  title: register<number>(),
  drafts: multiRegister<number>(),
  visits: counter(),
  counters: map(counter()),
  nested: map(map(set<number>())),
};
const names = ['x', 'y', 'z'];

const ids = ['a', 'b', 'c'];

/** A replica and its reference model, which receive the same changes. */
class ModeledReplica {
  readonly id: string;
  readonly state: MergeState<typeof shape>;
  readonly naive = new NaiveReplica();
  readonly #random: () => number;
  /** This process's additions to each counter. */
  readonly #added = new Map<string, Operation[]>();

  constructor(id: string, random: () => number, clock: VirtualClock) {
    this.id = id;
    this.#random = random;
    this.state = new MergeState(shape, { id, random, clock });
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)]!;
  }

  /** Makes a random change, optionally only to counters. Returns the delta and the operation to send to peers. */
  change(countersOnly: boolean): { readonly delta: Uint8Array | null; readonly operation: Operation } {
    const { data } = this.state;
    const value = Math.floor(this.#random() * 100);
    const name = this.#pick(names);
    const changes: (() => Operation)[] = [
      () => (data.tags.add(name), this.naive.change(`tags ${name}`, true)),
      () => (data.tags.delete(name), this.naive.change(`tags ${name}`, null)),
      () => (data.title.set(value), this.naive.change('title', value)),
      () => (data.drafts.set(value), this.naive.change('drafts', value)),
      () => (data.drafts.delete(), this.naive.change('drafts', null)),
      () => (data.visits.add(value - 50), this.#add('visits', value - 50)),
      () => (data.counters.get(name).add(value), this.#add(`counters ${name}`, value)),
      () => (data.counters.delete(name), this.naive.change(`counters ${name}`, null)),
      () => (
        data.nested
          .get(name)
          .get('in')
          .add(value % 3),
        this.naive.change(`nested ${name} ${value % 3}`, true)
      ),
      () => (
        data.nested
          .get(name)
          .get('in')
          .delete(value % 3),
        this.naive.change(`nested ${name} ${value % 3}`, null)
      ),
    ];
    const operation = this.#pick(countersOnly ? changes.slice(5, 8) : changes)();
    return { delta: this.state.takeDelta(), operation };
  }

  #add(path: string, amount: number): Operation {
    const before = this.#added.get(path) ?? [];
    const operation = this.naive.add(path, amount, before);
    this.#added.set(path, [...before, operation]);
    return operation;
  }

  mergeAll(other: ModeledReplica): void {
    this.state.merge(other.state.encode());
    for (const operation of other.naive.known.values()) this.naive.receive(operation);
  }

  /** Asserts that the replica matches its model. */
  check(): void {
    const { data } = this.state;
    const { naive } = this;
    const isPresent = (path: string): boolean => naive.values(path).length > 0;
    expect(sorted(data.tags)).toEqual(names.filter((name) => isPresent(`tags ${name}`)));
    expect(data.tags.size).toBe(Array.from(data.tags).length);
    expect(sorted(data.drafts.get())).toEqual(sorted(naive.values('drafts') as number[]));
    const titles = naive.values('title');
    if (titles.length > 0) expect(titles).toContain(data.title.get());
    else expect(data.title.get()).toBeUndefined();
    expect(data.visits.value).toBe(naive.sum('visits'));
    expect(sorted(data.counters.keys())).toEqual(names.filter((name) => isPresent(`counters ${name}`)));
    for (const name of names) {
      expect(data.counters.get(name).value).toBe(naive.sum(`counters ${name}`));
      const inner = [0, 1, 2].filter((element) => isPresent(`nested ${name} ${element}`));
      expect(sorted(data.nested.get(name).get('in'))).toEqual(inner);
      expect(data.nested.has(name)).toBe(inner.length > 0);
    }
  }
}

/**
 * Applies concurrent changes to replicas and their reference models, on a network that drops, duplicates and reorders.
 * After a final full merge, every replica must match its model, and all must encode identically.
 *
 * @throws Error that names the seed
 */
export function compareWithModel(seed: number, steps: number): void {
  try {
    run(seed, steps);
  } catch (error) {
    throw new Error(`seed ${seed}`, { cause: error });
  }
}

function run(seed: number, steps: number): void {
  const random = seededRandom(seed);
  const clock = new VirtualClock(0, 1e12);
  const replicas = ids.map((id) => new ModeledReplica(id, random, clock));
  const inFlight: {
    readonly to: string;
    readonly delta: Uint8Array | null;
    readonly operation: Operation;
  }[] = [];
  const mergeRate = seed % 2 === 0 ? 0.05 : 0.5;
  for (let step = 0; step < steps; step++) {
    const replica = replicas[Math.floor(random() * replicas.length)]!;
    if (random() < 0.1) clock.advance(1);
    if (random() < 0.5) {
      const update = replica.change(seed % 3 === 0);
      for (const to of ids) if (to !== replica.id && random() < 0.9) inFlight.push({ to, ...update });
    } else if (inFlight.length > 0) {
      const index = Math.floor(random() * inFlight.length);
      const { to, delta, operation } = inFlight[index]!;
      const receiver = replicas.find(({ id }) => id === to)!;
      if (delta !== null) receiver.state.merge(delta);
      receiver.naive.receive(operation);
      if (random() < 0.9) inFlight.splice(index, 1);
    }
    if (random() < mergeRate) replica.mergeAll(replicas[Math.floor(random() * replicas.length)]!);
    if (random() < 0.02) {
      const next = new ModeledReplica(replica.id, random, clock);
      next.mergeAll(replica);
      replicas[replicas.indexOf(replica)] = next;
    }
  }
  for (const from of replicas) replicas[0]!.mergeAll(from);
  for (const to of replicas) to.mergeAll(replicas[0]!);
  const [first] = replicas;
  for (const replica of replicas) {
    expect(replica.state.encode()).toEqual(first!.state.encode());
    expect(replica.state.data.title.get()).toBe(first!.state.data.title.get());
    replica.check();
  }
}

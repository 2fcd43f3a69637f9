import { expect } from 'vitest';
import { seededRandom } from '../../../src/entries/core.js';
import { counter, map, MergeState, multiRegister, register, set } from '../../../src/entries/merge.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { NaiveReplica, sorted, type Operation } from './naive.js';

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
class Twin {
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
  change(isOfCounter: boolean): { readonly delta: Uint8Array | null; readonly operation: Operation } {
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
    const operation = this.#pick(isOfCounter ? changes.slice(5, 8) : changes)();
    return { delta: this.state.takeDelta(), operation };
  }

  #add(path: string, amount: number): Operation {
    const before = this.#added.get(path) ?? [];
    const operation = this.naive.add(path, amount, before);
    this.#added.set(path, [...before, operation]);
    return operation;
  }

  mergeAll(other: Twin): void {
    this.state.merge(other.state.encode());
    for (const operation of other.naive.known.values()) this.naive.receive(operation);
  }

  /** Asserts that the replica matches its model. */
  check(): void {
    const { data } = this.state;
    const { naive } = this;
    const isThere = (path: string): boolean => naive.values(path).length > 0;
    expect(sorted(data.tags)).toEqual(names.filter((name) => isThere(`tags ${name}`)));
    expect(data.tags.size).toBe(Array.from(data.tags).length);
    expect(sorted(data.drafts.get())).toEqual(sorted(naive.values('drafts') as number[]));
    const titles = naive.values('title');
    if (titles.length > 0) expect(titles).toContain(data.title.get());
    else expect(data.title.get()).toBeUndefined();
    expect(data.visits.value).toBe(naive.sum('visits'));
    expect(sorted(data.counters.keys())).toEqual(names.filter((name) => isThere(`counters ${name}`)));
    for (const name of names) {
      expect(data.counters.get(name).value).toBe(naive.sum(`counters ${name}`));
      const inner = [0, 1, 2].filter((element) => isThere(`nested ${name} ${element}`));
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
export function compareWithTwins(seed: number, steps: number): void {
  try {
    run(seed, steps);
  } catch (error) {
    throw new Error(`seed ${seed}`, { cause: error });
  }
}

function run(seed: number, steps: number): void {
  const random = seededRandom(seed);
  const clock = new VirtualClock(0, 1e12);
  const twins = ids.map((id) => new Twin(id, random, clock));
  const mail: {
    readonly to: string;
    readonly delta: Uint8Array | null;
    readonly operation: Operation;
  }[] = [];
  const mergeRate = seed % 2 === 0 ? 0.05 : 0.5;
  for (let step = 0; step < steps; step++) {
    const twin = twins[Math.floor(random() * twins.length)]!;
    if (random() < 0.1) clock.advance(1);
    if (random() < 0.5) {
      const news = twin.change(seed % 3 === 0);
      for (const to of ids) if (to !== twin.id && random() < 0.9) mail.push({ to, ...news });
    } else if (mail.length > 0) {
      const place = Math.floor(random() * mail.length);
      const { to, delta, operation } = mail[place]!;
      const receiver = twins.find(({ id }) => id === to)!;
      if (delta !== null) receiver.state.merge(delta);
      receiver.naive.receive(operation);
      if (random() < 0.9) mail.splice(place, 1);
    }
    if (random() < mergeRate) twin.mergeAll(twins[Math.floor(random() * twins.length)]!);
    if (random() < 0.02) {
      const next = new Twin(twin.id, random, clock);
      next.mergeAll(twin);
      twins[twins.indexOf(twin)] = next;
    }
  }
  for (const from of twins) twins[0]!.mergeAll(from);
  for (const to of twins) to.mergeAll(twins[0]!);
  const [first] = twins;
  for (const twin of twins) {
    expect(twin.state.encode()).toEqual(first!.state.encode());
    expect(twin.state.data.title.get()).toBe(first!.state.data.title.get());
    twin.check();
  }
}

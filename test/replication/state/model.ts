import type { Expiry, StateKey } from '../../../src/entries/state.ts';

/** The map methods that scripts use. */
interface ScriptMap extends Iterable<[StateKey, unknown]> {
  readonly size: number;
  get(key: StateKey): unknown;
  set(key: StateKey, value: unknown, expiry?: Expiry): void;
  delete(key: StateKey): boolean;
}

/** The target of a script: the collections of a state, or a {@link Model}. */
export interface ScriptTarget {
  readonly plain: ScriptMap;
  readonly sorted: ScriptMap;
  readonly line: Iterable<unknown> & { push(value: unknown): unknown; shift(): unknown };
  readonly timers: {
    add(name: string, args: unknown[], options: { id: string; delayMs: number }): unknown;
    delete(id: string): boolean;
  };
}

export interface Step {
  readonly action: keyof typeof actions;
  readonly map: 'plain' | 'sorted';
  readonly key: StateKey;
  readonly number: number;
  /** The script that `later` schedules. */
  readonly later: readonly Step[];
}

type Action = (map: ScriptMap, step: Omit<Step, 'action'>, data: ScriptTarget) => unknown;

const actions: Record<
  'set' | 'lease' | 'get' | 'delete' | 'alias' | 'renew' | 'flood' | 'shift' | 'later' | 'cancel',
  Action
> = {
  set: (map, { key, number }) => map.set(key, number),
  lease: (map, { key, number }) => map.set(key, [number], { ttlMs: number }),
  get: (map, { key }) => [map.get(key), map.size],
  delete: (map, { key }) => map.delete(key),
  alias(map, { key, number }, { line }) {
    const value = { list: [number], bytes: Uint8Array.of(number) };
    map.set(key, value);
    value.list.push(++value.bytes[0]!);
    line.push(value);
  },
  renew(map, { key: other, number }) {
    let visited = 0;
    for (const [key] of map) if (visited++ === number % 3 && map.delete(key)) map.set(other, visited);
    return visited;
  },
  /** Sometimes adds more expiring entries than one update can delete. */
  flood(map, { number }) {
    if (number % 6 === 0) for (let at = 0; at < 1100; at++) map.set(at, 0, { ttlMs: number });
  },
  shift: (_map, _step, { line }) => line.shift(),
  later: (_, { number, later }, { timers }) =>
    void timers.add('run', ['timer', later], { id: `${number % 4}`, delayMs: number }),
  cancel: (_, { number }, { timers }) => timers.delete(`${number % 4}`),
};

/** Non-numeric keys in ascending order. They sort after all numbers. */
const OTHER_KEYS: readonly StateKey[] = ['', '__proto__', 'a', 'é😀', [], ['a'], ['a', 1], ['a', '1']];

export function randomScript(random: () => number, depth = 0): Step[] {
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  return Array.from({ length: depth > 2 ? 0 : pick([1, 3, 5]) }, () => {
    const action = pick(Object.keys(actions)) as Step['action'];
    return {
      action,
      map: pick(['plain', 'sorted'] as const),
      key: pick([-1.5, 0, 600, 1099, ...OTHER_KEYS]),
      number: 1 + Math.floor(random() * 1500),
      later: action === 'later' ? randomScript(random, depth + 1) : [],
    };
  });
}

/** Runs a script, and returns the results of its steps as JSON. */
export function runScript(data: ScriptTarget, script: readonly Step[]): string {
  return JSON.stringify(script.map((step) => actions[step.action](data[step.map], step, data)));
}

export function summary({ plain, sorted, line }: ScriptTarget): string {
  return JSON.stringify([plain.size, sorted.size, [...plain].slice(-12), [...sorted].slice(-12), [...line]]);
}

interface Entry {
  readonly key: StateKey;
  readonly value: unknown;
  readonly time: number;
  readonly order: number;
}

/** A reference model of a state, built on plain `Map`s. */
export class Model implements ScriptTarget {
  readonly #maps = [0, 1, 2].map(() => new Map<string, Entry>());
  readonly #calls = this.#map(0);
  readonly plain = this.#map(1);
  readonly sorted = this.#map(2, (key) =>
    typeof key === 'number' ? key : 1e6 + OTHER_KEYS.findIndex((other) => idOf(other) === idOf(key)),
  );
  readonly line: unknown[] = [];
  readonly timers: ScriptTarget['timers'] = {
    add: (_, [, script], { id, delayMs }) => this.#calls.set(id, script, { ttlMs: delayMs }),
    delete: (id) => this.#calls.delete(id),
  };
  #time = 0;
  #order = 0;

  /**
   * Deletes the entries that expire by `time`, calling `passed` after each expiry time. Stops at a scheduled call, and
   * returns its script.
   */
  advance(time: number, passed: () => void): readonly Step[] | undefined {
    this.#time = time;
    const all = this.#maps.flatMap((map) => Array.from(map.values(), (entry) => ({ entry, map })));
    const due = all
      .filter(({ entry }) => entry.time <= time)
      .sort((a, b) => a.entry.time - b.entry.time || a.entry.order - b.entry.order);
    for (const [at, { entry, map }] of due.entries()) {
      const isCall = map === this.#maps[0];
      map.delete(idOf(entry.key));
      if (isCall || due[at + 1]?.entry.time !== entry.time) passed();
      if (isCall) return entry.value as readonly Step[];
    }
    return undefined;
  }

  #map(at: number, rank: (key: StateKey) => number = () => 0): ScriptMap {
    const entries = this.#maps[at]!;
    return {
      get size() {
        return entries.size;
      },
      get: (key) => entries.get(idOf(key))?.value,
      set: (key, given, { ttlMs = Infinity } = {}) => {
        const value = typeof given === 'object' ? structuredClone(given) : given;
        entries.set(idOf(key), { key, value, time: this.#time + ttlMs, order: this.#order++ });
      },
      delete: (key) => entries.delete(idOf(key)),
      [Symbol.iterator]: () =>
        Array.from(entries.values(), ({ key, value }): [StateKey, unknown] => [key, value])
          .sort(([a], [b]) => rank(a) - rank(b))
          .values(),
    };
  }
}

function idOf(key: StateKey): string {
  return JSON.stringify(key);
}

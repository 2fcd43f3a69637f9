import { describe, expectTypeOf, it } from 'vitest';
import {
  defineState,
  expiresAt,
  map,
  orderedMap,
  queue,
  schedule,
  type AnyState,
  type Collections,
  type CommandState,
  type Functions,
  type OrderedMap,
  type Plain,
  type QueryWatch,
  type Range,
  type Replica,
  type ReplicatedMap,
  type ReplicatedQueue,
  type ReplicatedSchedule,
  type StateClient,
} from '../../../src/entries/state.ts';

/** The compiler checks the body, which never runs. */
function compiles(name: string, body: (...args: never[]) => unknown): void {
  it(name, () => {
    expectTypeOf(body).toBeFunction();
  });
}

declare function clientOf<State extends AnyState>(state: State): StateClient<State>;
declare function memberOf<State extends AnyState>(state: State): Replica<State>;
declare function some<V>(): V;
declare const brand: unique symbol;

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- programs use it
type Any = any;
type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
type Chain<V> = readonly [V, Chain<V> | null];
type Id = string & { readonly [brand]: 'id' };
type IsPlain<V> = [V] extends [Plain<V>] ? true : false;

interface Seat {
  readonly owner: string;
  note?: string;
  tags?: readonly string[];
}

interface Tree<V> {
  value: V;
  children: Tree<V>[];
  parent?: Tree<V>;
}

interface Money {
  cents: number;
  toString(): string;
}

describe('the `Plain` type', () => {
  compiles('leaves plain data types unchanged', () => {
    expectTypeOf<Plain<Seat>>().toEqualTypeOf<Seat>();
    expectTypeOf<Plain<Seat | Id | null | undefined>>().toEqualTypeOf<Seat | Id | null | undefined>();
    expectTypeOf<Plain<Any>>().toBeAny();
    expectTypeOf<Plain<unknown>>().toBeUnknown();
    expectTypeOf<IsPlain<Json | Tree<Json> | Chain<number>>>().toEqualTypeOf<true>();
    expectTypeOf<IsPlain<Uint8Array | Readonly<Uint8Array>>>().toEqualTypeOf<true>();
    expectTypeOf<
      IsPlain<{ a: Any; b: unknown; c: object; d?: never; e: Record<string, unknown> }>
    >().toEqualTypeOf<true>();
    expectTypeOf<IsPlain<Seat & { [brand]: () => void; readonly kind: typeof brand }>>().toEqualTypeOf<true>();
    // eslint-disable-next-line @typescript-eslint/no-wrapper-object-types -- programs use it
    expectTypeOf<IsPlain<Object>>().toEqualTypeOf<true>();
  });

  compiles('rejects a `Buffer` in a type that is read back, and accepts it as a value', () => {
    expectTypeOf<IsPlain<Buffer>>().toEqualTypeOf<false>();
    expectTypeOf<IsPlain<{ hashes: Readonly<Buffer>[] }>>().toEqualTypeOf<false>();
    // @ts-expect-error -- the map would return a Uint8Array
    some<ReplicatedMap<string, Buffer>>().set('a', some<Buffer>());
    // @ts-expect-error -- the command would get a Uint8Array
    void clientOf(defineState({}, { put: (_, bytes: Buffer) => bytes.length })).state.put(some<Buffer>());
    // @ts-expect-error -- the caller would get a Uint8Array
    defineState({}, { hash: () => some<Buffer>() });
    const state = defineState({}, { echo: (_, _bytes: Uint8Array): Uint8Array => some<Buffer>() });
    void clientOf(state).state.echo(some<Buffer>());
    some<ReplicatedMap<string, Uint8Array>>().set('a', some<Buffer>());
    some<ReplicatedSchedule>().add('echo', [some<Buffer>()], { delayMs: 1 });
  });

  compiles('accepts the readonly and branded types that collections return', () => {
    type Cents = number & { readonly unit: 'cents' };
    type Path = string[] & { readonly [brand]: 'path' };
    expectTypeOf<IsPlain<Readonly<Id>>>().toEqualTypeOf<true>();
    expectTypeOf<IsPlain<Readonly<Cents>>>().toEqualTypeOf<true>();
    expectTypeOf<IsPlain<Readonly<Path> | Path | Readonly<Json> | Readonly<Any>>>().toEqualTypeOf<true>();
    defineState(
      { ids: map<string, Id>(), documents: map<string, Json>() },
      { copy: ({ documents }, to: string, value: Json) => documents.set(to, value) },
      { all: ({ ids, documents }) => ({ ids: [...ids], documents: [...documents] }) },
    );
  });

  compiles('rejects the types that are rejected at run time', () => {
    type Refused = [
      IsPlain<Date>,
      IsPlain<Readonly<Date>>,
      IsPlain<Map<string, number>>,
      IsPlain<ReadonlySet<string>>,
      IsPlain<Money>,
      IsPlain<() => void>,
      IsPlain<bigint>,
      IsPlain<symbol>,
      IsPlain<Iterable<string>>,
      IsPlain<Iterator<string>>,
      IsPlain<Generator<string>>,
      IsPlain<Promise<string>>,
      IsPlain<Float64Array>,
      IsPlain<Uint8ClampedArray>,
      IsPlain<ArrayBuffer>,
      IsPlain<{ a: { b?: readonly [string, Date][] } }>,
      IsPlain<{ a: Any; b: unknown; c: Date }>,
      IsPlain<Record<string, bigint>>,
      IsPlain<Tree<Date>>,
      IsPlain<Chain<Date>>,
      IsPlain<typeof Map>,
    ];
    expectTypeOf<Refused[number]>().toEqualTypeOf<false>();
  });

  compiles('restricts the values stored in collections', () => {
    const collections = {
      dates: map<string, Date>(),
      rows: orderedMap<string, { id: string; at?: Date }>(),
      jobs: queue<string | bigint>(),
      seats: map<string, Seat>(),
    };
    defineState(collections, {
      fill({ dates, rows, jobs, seats }) {
        // @ts-expect-error -- a Date
        dates.set('a', new Date());
        // @ts-expect-error -- a Date inside
        rows.set('a', { id: 'a', at: new Date() });
        // @ts-expect-error -- a bigint
        jobs.push(1n);
        // @ts-expect-error -- a field that a seat lacks
        seats.set('a', { owner: 'ann', nots: '' });
        rows.set('a', { id: 'a' });
        jobs.push('a');
        seats.set('b', seats.get('a')!);
      },
    });
  });

  compiles('restricts the arguments of calls and watches', async () => {
    const state = defineState(
      {},
      {
        at: (_, at: Date) => at.getTime(),
        count: (_, names: Iterable<string>, ...more: { at: Date }[]) => [...names, ...more].length,
        book: (_, id: Id, seat?: Seat) => ({ id, seat }),
        untyped: (_, value) => void value,
      },
      { since: (_, since: { at: Date }) => since.at.getTime() },
    );
    const client = clientOf(state);
    // @ts-expect-error -- a Date
    await client.state.at(new Date());
    // @ts-expect-error -- a Set
    await client.state.count(new Set(['a']));
    // @ts-expect-error -- a Date inside
    await client.state.count([], { at: new Date() });
    // @ts-expect-error -- a Date inside
    await client.with({ reads: 'local' }).since({ at: new Date() });
    // @ts-expect-error -- a Date inside
    client.watch('since', [{ at: new Date() }]);
    await client.state.count(['a']);
    memberOf(state).local.since({ at: new Date() }); // nothing is encoded
    expectTypeOf(client.state.book).toEqualTypeOf<
      (id: Id, seat?: Seat) => Promise<{ id: Id; seat: Seat | undefined }>
    >();
    expectTypeOf(client.state.untyped).parameter(0).toBeAny();
  });

  compiles('restricts the arguments of scheduled commands', (timers: ReplicatedSchedule) => {
    const soon = { delayMs: 1 };
    timers.add('a', [], soon);
    timers.add('a', ['a', 1, undefined, some<Seat>(), some<Json>()], soon);
    timers.add('a', some<readonly unknown[]>(), soon);
    timers.add('a', some<Any>(), soon);
    // @ts-expect-error -- a Date
    timers.add('a', ['a', new Date()], soon);
    // @ts-expect-error -- a Date next to an `unknown` value
    timers.add('a', [some<unknown>(), new Date()], soon);
    // @ts-expect-error -- a Set inside
    timers.add('a', [{ names: new Set() }], soon);
    // @ts-expect-error -- not an array
    timers.add('a', 'b', soon);
  });

  compiles('restricts the return types of commands and queries', () => {
    const collections = { seats: map<string, Seat>() };
    defineState(collections, {
      fine: ({ seats }, id: string) => seats.get(id),
      // @ts-expect-error -- a Date
      now: ({ context }) => new Date(context.time),
    });
    defineState(collections, {
      // @ts-expect-error -- a bigint
      big: () => 1n,
    });
    defineState(
      collections,
      { free: ({ seats }, id: string) => void seats.delete(id) },
      {
        fine: ({ seats }) => [...seats],
        // @ts-expect-error -- an iterator
        ids: ({ seats }) => seats.keys(),
        // @ts-expect-error -- a Map inside
        all: ({ seats }) => ({ all: new Map(seats) }),
      },
    );
  });
});

describe('generic code', () => {
  function makeStore<V>() {
    return defineState(
      {
        values: map<string, V>(),
        rows: orderedMap<string, { value: V | null; all: V[] }>(),
        jobs: queue<V>(),
        timers: schedule(),
      },
      {
        put: ({ values }, key: string, value: V) => values.set(key, value),
        wrap({ values, rows, jobs, timers }, key: string, row: { value: V | null; all: V[] }, value?: V) {
          rows.set(key, row);
          rows.set(key, { value: null, all: [] });
          values.set(key, values.get(key)!);
          jobs.push(jobs.shift()!);
          timers.add('put', [key, value], { delayMs: 1 });
          return { row, value };
        },
      },
      { get: ({ values }, key: string) => values.get(key), count: (_, values: readonly V[]) => values.length },
    );
  }

  compiles(
    'can store, pass and return values of its type parameters',
    async <V, Row extends Seat>(value: V, row: Row) => {
      const member = memberOf(makeStore<V>());
      await member.state.put('a', value);
      await member.state.wrap('a', { value: null, all: [value] }, value);
      await member.state.put('b', (await member.state.get('a'))!);
      await memberOf(makeStore<Row | null>()).state.put('a', null);
      await memberOf(makeStore<Row>()).state.put('a', { ...row, note: '' });
      member.watch('count', [[value]]);
      const store: { put(key: string, value: V): Promise<void> } = member.state;
      return store;
    },
  );

  compiles('is checked for plain data once its type arguments are known', async () => {
    expectTypeOf(clientOf(makeStore<Seat>()).state.put).toEqualTypeOf<(key: string, value: Seat) => Promise<void>>();
    // @ts-expect-error -- a Date
    await clientOf(makeStore<Date>()).state.put('a', new Date());
  });

  compiles(
    'can pass generic commands to `defineState`',
    <C extends Collections, F extends Functions<CommandState<C>>>(c: C, commands: F) => {
      defineState(c, some<Functions<CommandState<C>>>());
      defineState(c, { ...commands, ping: () => 1 });
      return defineState(c, commands);
    },
  );

  compiles(
    'can pass ranges with a generic key type',
    <K extends string>(rows: OrderedMap<K>, range: Range<K>, key: K) => {
      rows.keys(range);
      rows.keys({ from: key, to: range.to ?? key });
      return range.from satisfies K | undefined;
    },
  );

  compiles(
    'can accept collections with any value type',
    (seats: OrderedMap<string, Seat>, jobs: ReplicatedQueue<Seat>) => {
      function put<V>(values: ReplicatedMap<string, V>, value: V): V {
        values.set('a', value);
        return value;
      }
      expectTypeOf(put(seats, some<Seat>())).toEqualTypeOf<Seat>();
      expectTypeOf(seats).toExtend<ReplicatedMap>();
      expectTypeOf(seats).toExtend<{ set(key: string, value: Seat): void }>();
      expectTypeOf(jobs).toExtend<ReplicatedQueue>();
    },
  );
});

describe('the types of keys and expiry', () => {
  compiles(
    'accept tuple keys, and tuple prefixes in ranges',
    (rows: OrderedMap<[string, number], Seat>, seat: Seat) => {
      rows.set(['ann', 1], seat);
      expectTypeOf(rows.keys({ prefix: ['ann'] })).toEqualTypeOf<Iterable<[string, number]>>();
      rows.values({ from: ['ann'], to: ['bob', 2], prefix: [], reverse: true });
      rows.get(['ann', 1] as const);
      // @ts-expect-error -- a part is missing
      rows.get(['ann']);
      // @ts-expect-error -- the parts are swapped
      rows.set([1, 'ann'], seat);
      // @ts-expect-error -- the first part is a string
      rows.keys({ prefix: [1] });
      // @ts-expect-error -- not a tuple
      rows.keys({ prefix: 'ann' });
      // @ts-expect-error -- a part too many
      rows.keys({ from: ['ann', 1, 2] });
      // @ts-expect-error -- a gap
      rows.keys({ to: [undefined, 1] });
    },
  );

  compiles('accept readonly tuples, arrays and branded strings as keys', () => {
    const rows = some<OrderedMap<readonly [string, number], Seat>>();
    rows.keys({ prefix: ['ann'] as const, from: some<[string, number]>() });
    rows.has(some<[string, number]>());
    some<OrderedMap<string[]>>().keys({ prefix: ['a', 'b'] });
    some<OrderedMap<[string, ...number[]]>>().keys({ prefix: ['a', 1, 2], from: [] });
    some<OrderedMap<Id>>().keys({ prefix: 'a' });
    expectTypeOf(some<Range<Id>>().from).toEqualTypeOf<Id | undefined>();
    // @ts-expect-error -- a part is undefined
    some<OrderedMap<string[]>>().keys({ prefix: [undefined] });
    // @ts-expect-error -- numbers have no prefix
    some<OrderedMap<number>>().keys({ prefix: 1 });
    // @ts-expect-error -- a boolean is not a part
    orderedMap<[string, boolean]>();
  });

  compiles(
    'accept only `ttlMs` or `expiresAt` as an expiry',
    (seats: ReplicatedMap<string, Seat>, seat: Seat, ttlMs?: number) => {
      seats.set('a', seat, { ttlMs });
      seats.set('a', seat, { expiresAt: expiresAt(seats, 'a') });
      // @ts-expect-error -- not an option
      seats.set('a', seat, { ttl: 1 });
      // @ts-expect-error -- not options
      seats.set('a', seat, 1000);
    },
  );
});

describe('the types of version options', () => {
  compiles('give `migrate` and `revert` typed collections', () => {
    const state = defineState(
      { seats: map<string, Seat>() },
      { free: ({ seats }, id: string) => seats.delete(id) },
      {},
      {
        version: 2,
        migrate({ seats, context }, from, collection) {
          expectTypeOf([from, context.time]).toEqualTypeOf<number[]>();
          const old = collection('seats', map<string, string>());
          expectTypeOf(old).toEqualTypeOf<ReplicatedMap<string, string>>();
          for (const [id, owner] of old) seats.set(id, { owner });
          // @ts-expect-error -- the old shape
          seats.set('a', 'ann');
        },
        revert({ seats }, _, collection) {
          for (const [id, { owner }] of seats) collection('seats', map<string, string>()).set(id, owner);
        },
      },
    );
    expectTypeOf(clientOf(state).state.free).toEqualTypeOf<(id: string) => Promise<boolean>>();
    // @ts-expect-error -- a migration must not be async
    defineState({}, {}, {}, { version: 2, migrate: async () => {} });
    // @ts-expect-error -- not an option
    defineState({}, {}, {}, { version: 2, migration() {} });
  });
});

describe('watches', () => {
  compiles('infer the query name, arguments and result type', async (signal: AbortSignal) => {
    const state = defineState(
      { seats: map<string, Seat>() },
      { free: ({ seats }, id: string) => seats.delete(id) },
      {
        seat: ({ seats }, id: string) => seats.get(id),
        size: ({ seats }) => seats.size,
        ids: ({ seats }, limit?: number) => [...seats.keys()].slice(0, limit),
        untyped: ({ seats }, id) => seats.has(id),
      },
    );
    const client = clientOf(state);
    for await (const seat of client.watch('seat', ['a'], { signal })) {
      expectTypeOf(seat).toEqualTypeOf<Readonly<Seat> | undefined>();
    }
    await using sizes = memberOf(state).watch('size');
    expectTypeOf(sizes).toEqualTypeOf<QueryWatch<number>>();
    expectTypeOf(client.watch('ids')).toEqualTypeOf<QueryWatch<string[]>>();
    client.watch('ids', [1] as const);
    client.watch('size', [], { signal });
    client.watch('size', undefined, { signal });
    client.watch('untyped', ['a']);
    // @ts-expect-error -- a command
    client.watch('free', ['a']);
    // @ts-expect-error -- the arguments are missing
    client.watch('seat');
    // @ts-expect-error -- not a string
    client.watch('seat', [1]);
    // @ts-expect-error -- options in place of the arguments
    client.watch('size', { signal });
  });
});

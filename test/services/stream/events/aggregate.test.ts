import { describe, expect, expectTypeOf, it, vi } from 'vitest';
import { Aggregate, type StreamEngine } from '../../../../src/entries/stream.ts';
import { unavailable, never, range } from '../../jobs/world.ts';
import { dataIn, World } from '../world.ts';
import { accountsIn, bankOf, type Account, type BalanceChanged } from './accounts.ts';

describe('an aggregate', () => {
  it('infers literal event types from the stream', () => {
    type Event = { type: 'placed'; items: { names: string[] }[] } | { type: 'paid' };
    const stream = new World().open().stream<Event>('orders', { versioned: true });
    const rest = { initial: () => 0, evolve: (count: number) => count + 1 };
    const orders = new Aggregate(stream, {
      ...rest,
      decide: (name: string, count) =>
        count > 0 ? [{ type: 'paid' }] : { type: 'placed', items: [{ names: [name] }] },
    });
    expectTypeOf(orders).toExtend<Aggregate<number, string, Event>>();
    new Aggregate(stream, { ...rest, decide: async () => ({ type: 'paid' }) });
    // @ts-expect-error no such event
    new Aggregate(stream, { ...rest, decide: () => ({ type: 'lost' }) });
  });

  it('appends the decided events, and returns them with the new state, version and position', async () => {
    const world = new World();
    const [bank, other] = [bankOf(world.open()), world.open()];
    expect(await world.end(bank.load('a'))).toMatchObject({ state: { balance: 0 }, version: 0 });
    const result = await world.end(bank.execute('a', [5, -2], { headers: { user: 'ann' } }));
    expectTypeOf(result.state).toEqualTypeOf<Account>();
    expectTypeOf(result.events).toEqualTypeOf<readonly BalanceChanged[]>();
    expectTypeOf(result.position).toEqualTypeOf<string>();
    const { events, isRepeat, ...rest } = result;
    expect([events, isRepeat]).toEqual([[{ by: 5 }, { by: -2 }], false]);
    expect(rest).toMatchObject({ state: { balance: 3 }, version: 2 });
    expect(rest.position).toMatch(/^[\w:.-]{1,90}$/);
    expect(await world.end(bankOf(other).load('a'))).toEqual(rest);
    const records = await world.end(Array.fromAsync(accountsIn(other).readKey('a')));
    expect(records.map(({ headers }) => headers)).toEqual([{ user: 'ann' }, { user: 'ann' }]);
  });

  it.each([
    ['decide throws', { decide: () => JSON.parse('{') as BalanceChanged }, SyntaxError],
    ['decide returns nothing', { decide: () => undefined as never }, 'the result of decide is undefined'],
    ['decide returns null', { decide: () => null as never }, 'the result of decide is null'],
    ['evolve rejects', { evolve: () => Promise.reject(new Error('a bug')) as never }, 'not a promise'],
    ['an event is not JSON', { decide: () => [{ by: 1 }, { by: NaN }] }, 'must be finite'],
    ['there are too many events', { decide: () => range(1001).map((by) => ({ by })) }, '1001 records'],
    ['evolve throws', { evolve: () => JSON.parse('{') as Account }, SyntaxError],
    ['evolve has no case for an event', { evolve: () => undefined as never }, 'the result of evolve is undefined'],
    ['evolve is async', { evolve: (async () => 1) as never }, 'not a promise'],
  ])('writes nothing if %s', async (_, more, error) => {
    const world = new World();
    const streams = world.open();
    await expect(world.end(bankOf(streams, more).execute('a', [1]))).rejects.toThrow(error);
    expect(await world.end(dataIn(accountsIn(streams).read()))).toEqual([]);
  });

  it('rejects invalid arguments', async () => {
    const world = new World();
    const streams = world.open();
    const rules = { initial: () => 0, decide: () => 1, evolve: () => 1 };
    expect(() => new Aggregate('s' as never, rules)).toThrow('stream is "s"');
    expect(() => bankOf(streams, { snapshots: { store: new Map() } as never })).toThrow('snapshots.schemaVersion');
    await expect(world.end(new Aggregate(streams.stream('plain'), rules).load('a'))).rejects.toThrow('versioned: true');
    const bank = bankOf(streams);
    await expect(bank.execute('', [1])).rejects.toThrow('key is ""');
    await expect(bank.execute('a', [1], { id: 7 as never })).rejects.toThrow('id is 7');
    await expect(bank.execute('a', [1], { headers: { 'command-id': 'x' } })).rejects.toThrow(
      'use the option id instead',
    );
    await expect(bank.execute('a', [1], { query: () => [] })).rejects.toMatchObject({ code: 'not-supported' });
  });

  it('decides on the latest state before rejecting a command or returning no events', async () => {
    const world = new World();
    const [one, two] = [bankOf(world.open()), bankOf(world.open())];
    await world.end(one.execute('a', [1]));
    await world.end(two.execute('a', [9]));
    expect(await world.end(one.execute('a', []))).toMatchObject({ events: [], state: { balance: 10 }, version: 2 });
    await world.end(two.execute('a', [10]));
    expect((await world.end(one.execute('a', [-20]))).state).toEqual({ balance: 0 });
  });

  it('passes events to `evolve` after a JSON round trip, as a later reader would see them', async () => {
    const world = new World();
    const aggregate = new Aggregate(world.open().stream<object>('s', { versioned: true }), {
      initial: (): object[] => [],
      decide: () => ({ at: new Date(0), none: undefined }),
      evolve: (all, event) => [...all, event],
    });
    const { state, events } = await world.end(aggregate.execute('a', null));
    expect(state).toStrictEqual([{ at: new Date(0) }]);
    expect(events).toStrictEqual(state);
  });

  it('protects its cache from code that mutates a state or an event', async () => {
    const world = new World();
    const streams = world.open();
    const bank = bankOf(streams, {
      decide: (amounts, account) => ((account.balance = 99), amounts.map((by) => ({ by }))),
      evolve(account, event) {
        account.balance += event.by;
        if (event.by === 13) throw new Error('unlucky');
        Object.assign(event, { by: 0 });
        return account;
      },
    });
    const result = await world.end(bank.execute('a', [1]));
    expect(result).toMatchObject({ events: [{ by: 1 }], state: { balance: 1 } });
    result.state.balance = 50;
    (await world.end(bank.load('a'))).state.balance = 60;
    await expect(world.end(bank.execute('a', [2, 13]))).rejects.toThrow('unlucky');
    expect((await world.end(bank.load('a'))).state).toEqual({ balance: 1 });
    expect(await world.end(dataIn(accountsIn(streams).read()))).toEqual([{ by: 1 }]);
  });
});

describe('concurrent commands for one key', () => {
  it('runs commands one at a time, in call order, within a process', async () => {
    const world = new World();
    let decisions = 0;
    const bank = bankOf(world.open(), { decide: ([by]) => (decisions++, { by: by! }) });
    const results = await world.end(Promise.all(range(50).map(() => bank.execute('a', [1]))));
    expect(results.map(({ version }) => version - 1)).toEqual(range(50));
    expect(decisions).toBe(50);
  });

  it('calls `decide` again after a conflict with another process', async () => {
    const world = new World();
    const banks = range(4).map(() => bankOf(world.open()));
    await world.end(banks[0]!.execute('a', [25]));
    const results = await world.end(Promise.allSettled(range(40).map((at) => banks[at % 4]!.execute('a', [-1]))));
    const refused = results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
    expect(refused).toEqual(range(15).map(() => 'RangeError: overdrawn'));
    expect(await world.end(banks[1]!.load('a'))).toMatchObject({ state: { balance: 0 }, version: 26 });
  });

  it('keeps the order when a command fails or is aborted, and does not block other keys', async () => {
    const world = new World();
    const gate = Promise.withResolvers<void>();
    const leaving = new AbortController();
    const decide = vi.fn(async ([by]: readonly number[]) => (by === 0 && (await gate.promise), { by: by! }));
    const bank = bankOf(world.open(), { decide });
    const ends = Promise.allSettled(
      [0, 1, 2, 3].map((by) => bank.execute('a', [by], by === 1 ? { signal: leaving.signal } : {})),
    );
    await world.run(10);
    leaving.abort('left');
    await world.end(bank.execute('b', [9]));
    gate.reject('refused');
    expect(await world.end(ends)).toMatchObject([
      { reason: 'refused' },
      { reason: 'left' },
      { value: { version: 1 } },
      { value: { version: 2 } },
    ]);
    expect(decide.mock.calls.map(([[by]]) => by)).toEqual([0, 9, 2, 3]);
  });

  it('rejects with `conflict` after `maxAttempts`', async () => {
    const world = new World();
    const rival = bankOf(world.open());
    const bank = bankOf(world.open(), {
      maxAttempts: 3,
      decide: async () => (await rival.execute('a', [1]), { by: 100 }),
    });
    await expect(world.end(bank.execute('a', []))).rejects.toMatchObject({ code: 'conflict', outcome: 'failed' });
    expect((await world.end(rival.load('a'))).state).toEqual({ balance: 3 });
  });
});

describe('a command with an expected version', () => {
  it('runs only at the expected version, unless it is a duplicate', async () => {
    const world = new World();
    const bank = bankOf(world.open());
    await world.end(bank.execute('a', [1, 2], { expected: 0, id: 'c' }));
    for (const expected of [0, 1, 3])
      await expect(world.end(bank.execute('a', [], { expected }))).rejects.toThrow(`version 2, and ${expected} was`);
    expect(await world.end(bank.execute('a', [1, 2], { expected: 0, id: 'c' }))).toMatchObject({ isRepeat: true });
    expect(await world.end(bank.execute('a', [1], { expected: 2 }))).toMatchObject({ version: 3 });
    for (const expected of [-1, NaN, '3' as never])
      await expect(bank.execute('a', [1], { expected })).rejects.toThrow('expected is');
  });

  it('succeeds in only one of several racing processes', async () => {
    const world = new World();
    const calls = range(3).map(() => bankOf(world.open()).execute('a', [1], { expected: 0 }));
    const lost = { reason: { code: 'conflict', outcome: 'failed' } };
    expect(await world.end(Promise.allSettled(calls))).toMatchObject([{ value: { version: 1 } }, lost, lost]);
  });
});

describe('a command with an id', () => {
  it('is applied once, even if repeated concurrently, by another process or an hour later', async () => {
    const world = new World();
    const banks = range(3).map(() => bankOf(world.open()));
    const results = await world.end(Promise.all([0, 0, 1].map((at) => banks[at]!.execute('a', [3, 4], { id: 'c' }))));
    expect(results.filter(({ isRepeat }) => !isRepeat)).toHaveLength(1);
    await world.end(banks[0]!.execute('a', [-7]));
    await world.run(3_600_000);
    const repeat = { isRepeat: true, events: [{ by: 3 }, { by: 4 }], state: { balance: 0 }, version: 3 };
    for (const bank of banks) expect(await world.end(bank.execute('a', [3, 4], { id: 'c' }))).toMatchObject(repeat);
    expect((await world.end(banks[0]!.execute('b', [1], { id: 'c' }))).isRepeat).toBe(false);
  });

  it('returns the original events for a duplicate, from the cache, a snapshot or the stream', async () => {
    const world = new World();
    const snapshots = { store: new Map<string, string>(), schemaVersion: 1, every: 4 };
    const first = bankOf(world.open(), { snapshots });
    const commands = Object.entries({ x: [1, 2], y: [3, 4, 5], z: [6] });
    for (const [id, amounts] of commands) await world.end(first.execute('a', amounts, { id }));
    for (const bank of [first, bankOf(world.open(), { snapshots }), bankOf(world.open())])
      for (const [id, amounts] of commands)
        expect(await world.end(bank.execute('a', [99], { id }))).toMatchObject({
          events: amounts.map((by) => ({ by })),
          state: { balance: 21 },
        });
  });

  it('is deduplicated against the last 1,000 commands, with or without a snapshot', async () => {
    const world = new World();
    const streams = world.open();
    const snapshots = { store: new Map<string, string>(), schemaVersion: 1 };
    const drafts = range(1000).map((id) => ({ key: 'a', data: { by: 1 }, headers: { 'command-id': `${id}` } }));
    await world.end(accountsIn(streams).append(drafts));
    const first = bankOf(streams, { snapshots });
    await world.end(first.execute('a', [1], { id: '1000' }));
    for (const bank of [first, bankOf(streams, { snapshots }), bankOf(streams)]) {
      expect((await world.end(bank.execute('a', [], { id: '1' }))).isRepeat).toBe(true);
      expect((await world.end(bank.execute('a', [], { id: '0' }))).isRepeat).toBe(false);
    }
  });
});

describe('a lost append response', () => {
  const dropResponses = (world: World, isLost: () => boolean): StreamEngine['append'] => {
    return async (stream, appends) => {
      const answers = await world.engine.append(stream, appends);
      if (isLost()) throw unavailable();
      return answers;
    };
  };

  it('does not apply the command twice, even if another process has appended since', async () => {
    const world = new World();
    const rival = bankOf(world.open());
    let answers = 0;
    const append = dropResponses(world, () => answers++ === 0 && (void rival.execute('a', [10]), true));
    const bank = bankOf(world.open({ append }));
    expect(await world.end(bank.execute('a', [1]))).toMatchObject({ state: { balance: 1 }, version: 1 });
    expect((await world.end(bank.load('a'))).state).toEqual({ balance: 11 });
  });

  it('reports outcome `unknown`, and detects a retry with the same id as a duplicate', async () => {
    const world = new World();
    let isAway = true;
    const bank = bankOf(world.open({ append: dropResponses(world, () => isAway) }));
    await expect(world.end(bank.execute('a', [1], { id: 'c' }), 1000)).rejects.toMatchObject({ outcome: 'unknown' });
    isAway = false;
    expect(await world.end(bank.execute('a', [1], { id: 'c' }))).toMatchObject({ isRepeat: true, version: 1 });
  });

  it('reports outcome `unknown` if the outage outlasts the deduplication window', async () => {
    const world = new World();
    const append = dropResponses(world, () => world.clock.now() < 130_000);
    const bank = bankOf(world.open({ append }, { timeoutMs: Infinity }));
    const error = { code: 'conflict', outcome: 'unknown' };
    await expect(world.end(bank.execute('a', [1]), 1000)).rejects.toMatchObject(error);
    expect((await world.end(bank.load('a'))).version).toBe(1);
  });

  it('reports a conflict with outcome `unknown` on an engine without deduplication', async () => {
    const world = new World();
    await world.end(bankOf(world.open()).execute('a', [1]));
    const caps = { ...world.engine.caps, deduplicates: false };
    const bank = bankOf(world.open({ caps, readKey: async () => ({ records: [], version: 0 }) }));
    await expect(world.end(bank.execute('a', [1]))).rejects.toMatchObject({ code: 'conflict', outcome: 'unknown' });
  });
});

describe('a command in a transaction', () => {
  const query = () => [];

  /** Routes calls with `query` to the `inside` engine, to simulate uncommitted writes. */
  function fakeTransactions(world: World, inside: World): Partial<StreamEngine> {
    const engineOf = (options?: { query?: unknown }) => (options?.query === query ? inside : world).engine;
    return {
      caps: { ...world.engine.caps, transactions: true },
      open: async (definition) => (await inside.engine.open(definition), world.engine.open(definition)),
      append: (stream, appends, options) => engineOf(options).append(stream, appends),
      readKey: (stream, place, options) => engineOf(options).readKey(stream, place),
    };
  }

  it('sees earlier commands of the same transaction, and stores no snapshot', async () => {
    const [world, inside] = [new World(), new World()];
    const store = { get: never, set: never, delete: never };
    const bank = bankOf(world.open(fakeTransactions(world, inside)), {
      snapshots: { store, schemaVersion: 1, every: 1 },
    });
    await bank.execute('a', [5], { query });
    const result = await bank.execute('a', [-5], { query });
    expectTypeOf(result.position).toEqualTypeOf<null>();
    expect(result).toMatchObject({ state: { balance: 0 }, version: 2, position: null });
    await world.run(2000);
    expect(world.reports).toEqual([]);
    expect((await world.end(bank.load('a'))).version).toBe(0);
    expect(world.reports).toEqual([]);
  });

  it('fails without retrying if the transaction cannot see the conflicting events', async () => {
    const world = new World();
    await world.end(bankOf(world.open()).execute('a', [1]));
    const caps = { ...world.engine.caps, transactions: true };
    const bank = bankOf(world.open({ caps, readKey: async () => ({ records: [], version: 0 }) }));
    await expect(world.end(bank.execute('a', [1], { query }))).rejects.toThrow('roll it back');
  });
});

describe('Aggregate.erase', () => {
  it("deletes the key's snapshot, and makes later calls in any process reject with `erased`", async () => {
    const world = new World();
    const snapshots = { store: new Map<string, string>(), schemaVersion: 1, every: 1 };
    const [one, two] = [bankOf(world.open(), { snapshots }), bankOf(world.open(), { snapshots })];
    for (const key of ['a', 'b']) await world.end(two.execute(key, [1], { id: 'c' }));
    await world.end(one.erase('a'));
    expect([...snapshots.store.keys()]).toEqual(['accounts/b']);
    for (const call of [() => two.load('a'), () => two.execute('a', [1], { id: 'c' }), () => one.execute('a', [])])
      await expect(world.end<unknown>(call())).rejects.toMatchObject({ code: 'erased' });
    await world.end(one.erase('a'));
  });

  it('also deletes a snapshot whose write was in flight', async () => {
    const world = new World();
    const [texts, arrival] = [new Map<string, string>(), Promise.withResolvers<void>()];
    const set = async (key: string, text: string) => (await arrival.promise, texts.set(key, text));
    const store = { get: () => null, set, delete: (key: string) => texts.delete(key) };
    const snapshots = { store, schemaVersion: 1, every: 1, timeoutMs: 60_000 };
    await world.end(bankOf(world.open(), { snapshots }).execute('a', [1]));
    await world.end(bankOf(world.open(), { snapshots }).erase('a'));
    arrival.resolve();
    await world.run(10);
    expect(texts.size).toBe(0);
  });

  it("rejects if the key's snapshot cannot be deleted", async () => {
    const world = new World();
    const store = { get: () => null, set: () => {}, delete: () => Promise.reject(unavailable('failed')) };
    const bank = bankOf(world.open(), { snapshots: { store, schemaVersion: 1 } });
    await expect(world.end(bank.erase('a'))).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  });

  it('tries to delete a leftover snapshot on load, and reports the error if that fails', async () => {
    const world = new World();
    await world.end(bankOf(world.open()).erase('a'));
    const store = { get: () => null, set: () => {}, delete: (key: string) => Promise.reject(new Error(key)) };
    const bank = bankOf(world.open(), { snapshots: { store, schemaVersion: 1 } });
    await expect(world.end(bank.load('a'))).rejects.toMatchObject({ code: 'erased' });
    expect(world.reports).toMatchObject([{ message: 'accounts/a' }]);
  });
});

it('an aggregate refuses a `URL` in an event, which `evolve` would receive as a string', async () => {
  const world = new World();
  const bank = bankOf(world.open(), { decide: () => ({ by: 1, at: new URL('https://example.com') }) });
  await expect(world.end(bank.execute('a', []))).rejects.toMatchObject({ code: 'not-encodable' });
});

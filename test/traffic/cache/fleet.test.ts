import { describe, expect, it, vi } from 'vitest';
import { openRequests } from 'quorate/host';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { ids, keyOwnedBy, setUp } from './fleet-fixtures.ts';

describe('FleetCache', () => {
  it('warns about an unreachable owner only if the outage persists', async () => {
    const warnings = catchWarnings();
    const { a, clock } = setUp({ members: ['a', 'd'], onError: undefined, hotTtlMs: 0 });
    const key = keyOwnedBy('d', ['a', 'd']);
    expect([await a.fetch(key), warnings]).toEqual(['old', []]);
    clock.advance(10_000);
    expect([await a.fetch(key), warnings]).toMatchObject(['old', [{ code: 'unreachable' }]]);
  });

  it('loads a key once, at its owner', async () => {
    const { a, b, c, loads } = setUp();
    const key = keyOwnedBy('b');
    expect(await Promise.all([a, b, c, a].map((member) => member.fetch(key)))).toEqual(Array(4).fill('old'));
    expect(loads).toEqual([`b ${key}`]);
  });

  it('caches values from other members for a second, then refreshes them in the background', async () => {
    const { a, b, clock } = setUp();
    const key = keyOwnedBy('b');
    const asked = (): number => b.status().own.hits + b.status().own.misses;
    for (const ms of [0, 999, 1]) {
      clock.advance(ms);
      expect(await a.fetch(key)).toBe('old');
    }
    await clock.run(0);
    expect([asked(), a.status().hot.staleHits]).toEqual([2, 1]);
  });

  it('returns a value even if `onError` throws', async () => {
    const onError = (): never => {
      throw new Error('listener');
    };
    const { a, network } = setUp({ onError });
    network.disconnect('a', 'b');
    const uncaught = await uncaughtDuring(async () => expect(await a.fetch(keyOwnedBy('b'))).toBe('old'));
    expect(uncaught).toMatchObject([{ message: 'listener' }]);
  });

  it('shares a not-found result between members', async () => {
    const { a, b, source, loads } = setUp();
    source.value = undefined;
    expect([await a.fetch(keyOwnedBy('b')), await b.fetch(keyOwnedBy('b')), loads.length]).toEqual([
      undefined,
      undefined,
      1,
    ]);
  });

  it('loads locally when the owner is unreachable', async () => {
    const { a, network, errors } = setUp();
    network.disconnect('a', 'b');
    expect(await a.fetch(keyOwnedBy('b'))).toBe('old');
    expect([a.status().ownersAway, errors]).toEqual([1, [expect.objectContaining({ code: 'unreachable' })]]);
  });

  it('loads locally after `ownerTimeoutMs` when the owner hangs', async () => {
    const { a, b, clock } = setUp({ ownerTimeoutMs: 100 });
    await b.close(); // b's transport stays open, but nothing replies
    const fetched = a.fetch(keyOwnedBy('b'));
    await clock.run(99);
    expect(a.status().ownersAway).toBe(0);
    await clock.run(1);
    expect(await fetched).toBe('old');
  });

  it("rejects with `load-failed` instead of loading locally when the owner's load fails", async () => {
    const { a, loads, errors } = setUp({
      load: (key) => {
        loads.push(key);
        throw new Error('the password is 1234');
      },
    });
    await expect(a.fetch(keyOwnedBy('b'))).rejects.toMatchObject({
      code: 'load-failed',
      message: expect.not.stringContaining('1234') as string,
    });
    expect([loads.length, errors.length]).toEqual([1, 1]);
  });

  it('does not forward in a loop when members disagree about the owner', async () => {
    const { open, loads } = setUp();
    const d = open('d', { members: ['e'] });
    const e = open('e', { members: ['d'] });
    expect(await Promise.all([d.fetch('x'), e.fetch('y')])).toEqual(['old', 'old']);
    expect(loads.sort()).toEqual(['d y', 'e x']);
  });

  it.each([null, 7, {}, { type: 'fetch', key: 1 }, { type: 'forget', keys: [1] }, { type: 'forget' }])(
    'rejects the malformed request %j',
    async (body) => {
      const { network } = setUp();
      const stranger = openRequests(network.transport('x').channel('cache'));
      await expect(stranger.request('a', body)).rejects.toMatchObject({ code: 'malformed', outcome: 'failed' });
      await stranger.close();
    },
  );
});

describe('FleetCache.delete', () => {
  it('invalidates the key on all members, whichever member owns it', async () => {
    const { a, b, c, source } = setUp();
    for (const key of ids.map((id) => keyOwnedBy(id))) {
      source.value = 'old';
      await Promise.all([a, b, c].map((member) => member.fetch(key)));
      source.value = 'new';
      await c.delete(key);
      expect(await Promise.all([a, b, c].map((member) => member.fetch(key)))).toEqual(['new', 'new', 'new']);
    }
  });

  it('invalidates the owner first, so that other members cannot refetch the old value', async () => {
    const { a, b, c, clock } = setUp({ ownerTimeoutMs: 100 });
    const key = keyOwnedBy('b');
    await a.fetch(key);
    await b.close(); // b no longer replies
    const deleted = c.delete(key);
    await clock.run(99);
    expect(a.status().hot.entries).toBe(1);
    await clock.run(1);
    await deleted;
    expect(a.status().hot.entries).toBe(0);
  });

  it('marks a member as behind if it does not acknowledge in time', async () => {
    const { b, c, clock } = setUp({ ownerTimeoutMs: 100 });
    await b.close(); // b no longer replies
    await Promise.all([c.delete(keyOwnedBy('b')), clock.run(100)]);
    expect(c.status().behind).toEqual(['b']);
  });

  it('delivers the delete to an unreachable member once it reconnects', async () => {
    const { a, b, source, network, clock } = setUp();
    const key = keyOwnedBy('b');
    await b.fetch(key);
    network.disconnect('a', 'b');
    source.value = 'new';
    await a.delete(key);
    expect([await b.fetch(key), a.status().behind]).toEqual(['old', ['b']]);
    network.connect('a', 'b');
    await clock.run(1000);
    expect([await b.fetch(key), a.status().behind]).toEqual(['new', []]);
  });
});

describe('the `members` option', () => {
  it('follows an async iterable of member lists, and loads locally until the first list', async () => {
    const { open, loads } = setUp();
    let next!: (list: readonly string[]) => void;
    async function* lists(): AsyncGenerator<readonly string[]> {
      for (;;) yield await new Promise((resolve) => (next = resolve));
    }
    const d = open('d', { members: lists() });
    const key = keyOwnedBy('b');
    await d.fetch(key);
    next(ids);
    while (d.status().members.length === 0) await Promise.resolve();
    await d.delete(key);
    await d.fetch(key);
    expect(loads).toEqual([`d ${key}`, `b ${key}`]);
    await d.close();
    await d.close();
  });
});

it.each([
  [{ members: 'abc' }, 'members is "abc"; it must be a list of ids'],
  [{ ttlMs: undefined }, 'ttlMs is undefined; it must be set'],
  [{ hotTtlMs: -1 }, 'hotTtlMs is -1'],
])('FleetCache rejects the invalid options %o', (options, message) => {
  const { open } = setUp();
  expect(() => open('d', options as never)).toThrow(message);
});

describe('a misbehaving member', () => {
  /** Creates member `e` and a mock peer `d`, which fails the first `refusals` requests and then replies with `null`. */
  function withMockPeer(refusals: number) {
    const fleet = setUp();
    const asked: unknown[] = [];
    const handler = (body: unknown): null => {
      if (asked.push(body) <= refusals) throw new Error('not now');
      return null;
    };
    const { network, clock, open } = fleet;
    openRequests(network.transport('d').channel('cache'), { clock, handler, onError() {} });
    return { ...fleet, asked, e: open('e', { members: ['d', 'e'] }) };
  }

  it('is sent its missed deletes repeatedly until it acknowledges them', async () => {
    const { e, clock, asked } = withMockPeer(10);
    for (const key of ['x', 'y']) await e.delete(key);
    await clock.run(20_000);
    expect([asked.length, asked.at(-1), e.status().behind]).toEqual([11, { type: 'forget', keys: ['x', 'y'] }, []]);
  });

  it('is neither retried nor reported after close()', async () => {
    const { e, clock, asked, errors } = withMockPeer(10);
    await Promise.all([e.delete('x'), e.close()]);
    const count = asked.length;
    await clock.run(20_000);
    expect([asked.length, errors]).toEqual([count, []]);
  });

  it('causes a local load, not a not-found result, when its reply is malformed', async () => {
    const { e, errors } = withMockPeer(0);
    expect([await e.fetch(keyOwnedBy('d', ['d', 'e'])), errors]).toMatchObject(['old', [{ code: 'malformed' }]]);
  });
});

it("FleetCache limits its copies of other members' values to an eighth of `maxEntries`", async () => {
  const { a } = setUp({ maxEntries: 16 });
  for (let i = 0; i < 30; i++) await a.fetch(`key:${i}`);
  expect(a.status().hot.entries).toBe(2);
});

it('FleetCache delivers all missed deletes to each member after every outage', async () => {
  const { clock, network, open } = setUp();
  const cache = open('x', { members: ['x', 'y', 'z'] });
  let isAway = false;
  const forgotten: string[] = [];
  for (const id of ['y', 'z']) {
    const handler = (body: unknown): null => {
      if (isAway) throw new Error('away');
      forgotten.push(...(body as { keys: string[] }).keys.map((key) => id + key));
      return null;
    };
    openRequests(network.transport(id).channel('cache'), { clock, handler, onError: () => {} });
  }
  for (const keys of [
    ['1', '2', '3'],
    ['4', '5'],
  ]) {
    isAway = true;
    for (const key of keys) await cache.delete(key);
    await clock.run(2500);
    isAway = false;
    await clock.run(2500);
    expect(forgotten.splice(0).sort()).toEqual(['y', 'z'].flatMap((id) => keys.map((key) => id + key)));
  }
});

it('a FleetCache member clears its own and hot caches after missing more than 1000 deletes', async () => {
  const { a, b, network, clock } = setUp({ members: ['a', 'b'] });
  for (const owner of 'ab') await b.fetch(keyOwnedBy(owner, ['a', 'b']));
  network.disconnect('a', 'b');
  for (let i = 0; i < 1002; i++) await a.delete(`other:${i}`);
  await clock.run(1000); // a retry fails too
  network.connect('a', 'b');
  await clock.run(2000);
  expect(b.status()).toMatchObject({ own: { entries: 0 }, hot: { entries: 0 } });
});

it('a member that missed a few deletes evicts only those keys', async () => {
  const { a, b, network, clock, source } = setUp({ members: ['b'] });
  const fetchAll = () => Promise.all([...'wxyz'].map((key) => b.fetch(key)));
  await fetchAll();
  network.disconnect('a', 'b');
  source.value = 'new';
  for (const key of 'xyz') await a.delete(key);
  network.connect('a', 'b');
  await clock.run(2000);
  expect(await fetchAll()).toEqual(['old', 'new', 'new', 'new']);
});

it("FleetCache limits its copies of other members' values to an eighth of `maxBytes`", async () => {
  const { a } = setUp({ members: ['b'], maxBytes: 80, sizeOf: (value) => value.length });
  for (const key of 'vwxyz') await a.fetch(key);
  expect(a.status().hot.bytes).toBe(9);
});

it("aborting a fetch cancels the owner's load without reporting an error", async () => {
  const { a, b, clock, errors } = setUp({ load: () => new Promise(() => {}) });
  const caller = new AbortController();
  const fetched = a.fetch(keyOwnedBy('b'), { signal: caller.signal });
  await clock.run(0);
  expect(b.status().own.loading).toBe(1);
  caller.abort(new Error('left'));
  await expect(fetched).rejects.toThrow('left');
  await clock.run(0);
  expect([b.status().own.loading, a.status().ownersAway, errors]).toEqual([0, 0, []]);
});

it('a closed FleetCache loads values locally without reporting an error', async () => {
  const { a, errors } = setUp();
  await a.close();
  expect([await a.fetch(keyOwnedBy('b')), errors]).toEqual(['old', []]);
});

it('FleetCache logs an unreachable key owner immediately when `log` is set', async () => {
  const log = vi.fn();
  await setUp({ members: ['d'], onError: undefined, log }).a.fetch('x');
  expect(log).toHaveBeenCalledOnce();
});

it('FleetCache reports a failing member source, and keeps the last member list', async () => {
  const { open, clock, errors } = setUp();
  async function* lists(): AsyncGenerator<readonly string[]> {
    yield ids;
    throw new Error('no registry');
  }
  await using d = open('d', { members: lists() });
  await clock.run(0);
  expect([d.status().members, errors]).toMatchObject([ids, [{ message: 'no registry' }]]);
});

it('FleetCache loads each key of a large batch once, at its owner', async () => {
  const { a, b, clock, errors } = setUp({
    members: ['b'],
    load: (key) => new Promise((resolve) => clock.after(20, () => resolve(key))),
  });
  const keys = Array.from({ length: 6000 }, (_, i) => `k${i}`);
  const [values] = await Promise.all([Promise.all(keys.map((key) => a.fetch(key))), clock.run(100)]);
  expect([values, a.status().own.loads, b.status().own.loads, errors]).toEqual([keys, 0, 6000, []]);
});

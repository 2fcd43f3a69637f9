import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { KeyCodec } from '../../../../src/services/coordination/consul/keys.ts';
import { ConsulReader } from '../../../../src/services/coordination/consul/reader.ts';
import { MAX_BLOCKING, ChangeWaiter } from '../../../../src/services/coordination/consul/waits.ts';

const { signal } = new AbortController();

it('a limited listing fills its limit without duplicates when keys were just deleted', async () => {
  const pairs = ['b', 'bb', 'c', 'd'].map((Key) => ({ Key, Value: null, ModifyIndex: Key === 'bb' ? 9 : 2 }));
  const client = {
    request: async () => ({ names: ['d', 'c', 'bb', 'b', 'a'], revision: 5n }),
    transact: async (operations: { KV: { Key: string } }[]) => ({
      pairs: operations.flatMap(({ KV }) => pairs.filter(({ Key }) => Key.startsWith(KV.Key))),
    }),
  };
  const reader = new ConsulReader(client as never, new KeyCodec('', true));
  const first = [{ key: 'b' }, { key: 'bb' }, { key: 'c' }];
  for (const limit of [2, 3])
    expect(await reader.readFirst('', limit)).toMatchObject({ entries: first.slice(0, limit), revision: 9n });
});

it('a failed read rejects instead of returning an empty result', async () => {
  const client = { transact: async () => ({ pairs: [], failure: { What: 'no leader' } }) };
  await expect(new ConsulReader(client as never, new KeyCodec('', true)).readPrefixes(['a'])).rejects.toMatchObject({
    code: 'unavailable',
  });
});

it('a polling wait resolves only when its own keys change, and rejects if a read fails', async () => {
  const clock = new VirtualClock();
  const trees = vi.fn(async () => ['ab', 'b', 'c', 'd'].map((key) => ({ key, revision: 2n })));
  const waits = new ChangeWaiter(
    {
      readPrefixes: trees,
      readPrefix: () => Promise.withResolvers<void>().promise,
      readKey: async () => ({ entries: [{}] }),
    } as never,
    clock,
  );
  const changed = (key: string, revision: bigint) =>
    waits.changed(key, { entries: [{ key, revision }] } as never, signal);
  for (let n = 0; n < MAX_BLOCKING; n++) void changed('other', 1n);
  const all = Promise.allSettled([
    waits.untilGone('a', signal),
    waits.untilGone('b', signal),
    changed('c', 1n),
    changed('d', 2n),
    changed('e', 2n),
  ]);
  await clock.run(600);
  trees.mockRejectedValue(new Error('away'));
  await clock.run(600);
  expect((await all).map(({ status }) => status === 'fulfilled')).toEqual([true, false, true, false, true]);
});

it('a long listing is read in transactions of 64 operations, and sorted', async () => {
  const names = Array.from({ length: 140 }, (_, at) => String(100 + at));
  const transact = vi.fn(async (operations: { KV: { Key: string } }[]) => ({
    pairs: operations.map(({ KV }) => ({ ...KV, Value: null, ModifyIndex: 1 })).reverse(),
  }));
  const client = { transact, request: async () => ({ names, revision: 1n }) };
  const { entries } = await new ConsulReader(client as never, new KeyCodec('', true)).readFirst('', 130);
  expect(entries.map(({ key }) => key)).toEqual(names.slice(0, 130));
  expect(transact.mock.calls.map(([operations]) => operations.length)).toEqual([64, 64, 2]);
});

it('`untilGone` repeats its query from the latest index until the key is deleted', async () => {
  const key = vi.fn(async (_key: string, _signal: AbortSignal, after: bigint = 0n) => ({
    entries: after < 2n ? [{}] : [],
    revision: after + 1n,
  }));
  await new ChangeWaiter({ readKey: key } as never, new VirtualClock()).untilGone('a', signal);
  expect(key.mock.calls.map(([, , after]) => after)).toEqual([undefined, 1n, 2n]);
});

it.each([
  ['a', 63_999, 0],
  ['a', 64_000, 1],
  ['', 0, 1],
])(
  'waiting on prefix %j %i ms after all blocking queries were aborted sends %i new queries',
  async (prefix, ms, queries) => {
    const clock = new VirtualClock();
    const tree = vi.fn(async () => {});
    const waits = new ChangeWaiter({ readPrefix: tree } as never, clock);
    const known = { entries: [], revision: 1n };
    const stop = new AbortController();
    const abandoned = Array.from({ length: MAX_BLOCKING }, () => waits.changed('b', known, stop.signal));
    stop.abort();
    await Promise.all(abandoned);
    clock.advance(ms);
    void waits.changed(prefix, known, signal);
    expect(tree).toHaveBeenCalledTimes(MAX_BLOCKING + queries);
  },
);

import { expect, it } from 'vitest';
import { WriteBatcher } from '../../../../src/services/coordination/postgres/writes.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

type Write = Parameters<WriteBatcher['run']>[0];

const value = new Uint8Array([1]);
const checks = { ifRevision: 0n, guard: { key: 'lock', token: 7n } };
const put: Write = { key: 'a', value, conditions: { session: 's', ...checks } };
const remove: Write = { key: 'b', value: null, conditions: checks };
const enqueue: Write = { key: 'c', value, conditions: { session: 's' }, queue: ['low', 'high'] };
const plain: Write = { key: 'd', value: new Uint8Array(), conditions: {} };

/** @param connect - runs before the parameters of a statement are read, and returns its rows */
function setup(connect: () => object[] = () => [{}]) {
  const sent: unknown[][] = [];
  const tables = {
    calls: { run: (signal: AbortSignal, action: (signal: AbortSignal) => unknown) => action(signal) },
    async selectWithin(_kind: string, _text: string, _count: number, values: () => unknown[]) {
      const rows = connect();
      sent.push(values());
      return rows;
    },
  };
  const batcher = new WriteBatcher(tables as never, { schema: 'shop', clock: new VirtualClock() } as never);
  return { sent, run: (write: Write, { signal } = new AbortController()) => batcher.run(write, signal) };
}

it.each<[string, Write, unknown[]]>([
  ['put', put, ['a', value, 's', '0', 'lock', '7']],
  ['delete', remove, ['b', '0', 'lock', '7']],
  ['enqueue', enqueue, ['c', value, 's', 'low', 'high']],
  ['unconditional put', plain, ['d', plain.value, null, null, null, null]],
])('a single %s is sent with exactly its conditions', async (_, write, parameters) => {
  const { run, sent } = setup();
  await run(write);
  expect(sent).toEqual([parameters]);
});

it('each write of a batch is sent with exactly its conditions', async () => {
  const { run, sent } = setup();
  await Promise.all([put, remove, enqueue, plain].map((write) => run(write)));
  expect(JSON.parse(sent[0]![0] as string)).toEqual([
    { at: 0, key: 'a', value: 'AQ==', session: 's', expected: '0', guard: 'lock', token: '7' },
    { at: 1, key: 'b', value: null, expected: '0', guard: 'lock', token: '7' },
    { at: 2, key: 'c', value: 'AQ==', session: 's', low: 'low', high: 'high' },
    { at: 3, key: 'd', value: '' },
  ]);
});

it('a write that is aborted while connecting is left out, and the others get their own rows', async () => {
  const caller = new AbortController();
  const { run, sent } = setup(() => (caller.abort(), [{ at: '2' }, { at: '0' }]));
  const [first, , last] = await Promise.all([run(put), run(remove, caller), run(plain)]);
  expect(JSON.parse(sent[0]![0] as string)).toMatchObject([{ at: 0 }, { at: 2 }]);
  expect([first, last]).toEqual([{ at: '0' }, { at: '2' }]);
});

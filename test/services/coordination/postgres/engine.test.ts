import { expect, it, vi } from 'vitest';
import { connectPostgres, type PostgresRow } from '../../../../src/entries/coordination/postgres.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

/**
 * Opens a store on a mock that returns `row` for every statement. `calls` records the name and arguments of each SQL
 * function that a server would run.
 */
async function open() {
  const time = new VirtualTime();
  const row: Record<string, unknown> = {
    is_there: true,
    format: 1,
    incarnation: '1',
    revision: '5',
    key: null,
    id: 's',
    is_alive: true,
  };
  const texts: string[] = [];
  const calls: unknown[][] = [];
  const query = async (text: string, values: readonly unknown[]): Promise<PostgresRow[]> => {
    const name = /FROM "shop"\.(\w+)\(/.exec(text)?.[1];
    texts.push(text);
    if (name !== undefined && values.at(-1) === row['incarnation']) calls.push([name, ...values.slice(0, -1)]);
    return name === 'put' && 'wait_event' in row
      ? new Promise(() => {})
      : [{ ...row, store_revision: row['revision'] }];
  };
  const onError = vi.fn();
  const store = await connectPostgres({ query, schema: 'shop', clock: time.clock, callTimeoutMs: 1000, onError });
  return { time, store, row, texts, calls, onError };
}

it('a write sends its session, guard and `ifRevision`, including `ifRevision: 0n`', async () => {
  const { store, calls } = await open();
  const session = await store.openSession({ ttlMs: 1500.2 });
  const guard = { key: 'lock', token: 4n };
  await store.put('k', Uint8Array.of(1), { session, ifRevision: 0n, guard });
  await store.delete('k', { ifRevision: 3n, guard });
  await session.close();
  expect(calls).toEqual([
    ['open_session', '1501'],
    ['put', 'k', Uint8Array.of(1), 's', '0', 'lock', '4'],
    ['delete', 'k', '3', 'lock', '4'],
    ['lock', 's'],
  ]);
});

it('`enqueue` returns the revisions of the new entry and of the previous entry', async () => {
  const { store, row, calls } = await open();
  Object.assign(row, { place: '9', key: 'q/a', value: new Uint8Array() });
  const place = await store.enqueue('q/', 'b', Uint8Array.of(1), { session: await store.openSession() });
  expect(place).toMatchObject({ revision: 9n, previous: { key: 'q/a', revision: 5n } });
  expect(calls.at(-1)!.slice(0, 5)).toEqual(['put', 'q/b', Uint8Array.of(1), 's', 'q/']);
});

it('`get` queries exactly one key, and treats a row with a null key as not found', async () => {
  const { store, calls } = await open();
  expect(await store.get('k')).toBeNull();
  expect(calls).toEqual([['list', 'k', 'k\u0001', '1']]);
  expect(await store.previous('q/', 3n)).toBeNull();
});

it('a session is renewed with its full TTL until the server reports it expired', async () => {
  const { time, store, row, calls } = await open();
  const { signal } = await store.openSession({ ttlMs: 3000 });
  await time.until(() => calls.length === 3);
  row['is_alive'] = false;
  await time.until(() => signal.aborted || calls.length > 4);
  expect(calls.slice(1)).toEqual(Array(3).fill(['renew_session', 's', '3000']));
});

it.each([
  ['9', []],
  ['8', ['1000009']],
])(
  'if the server restarts at revision %s, a client that saw revision 9 raises the revision to %j',
  async (revision, leaps) => {
    const { store, row, texts, calls, onError } = await open();
    for (const seen of ['9', '7']) {
      row['revision'] = seen;
      await store.list('');
    }
    Object.assign(row, { incarnation: '2', revision, comment: 'quorate store other' });
    await store.put('k', '');
    expect(calls.map(([name]) => name)).toEqual(['list', 'list', 'put']);
    expect(texts.flatMap((text) => /greatest\(revision, (\d+)/.exec(text)?.[1] ?? [])).toEqual(leaps);
    expect(onError.mock.calls).toMatchObject(leaps.map(() => [{ code: 'went-back' }]));
    expect(store.cluster).toBe('other');
  },
);

it('no write is sent while a timed-out write is still waiting for the standby', async () => {
  const { time, store, row, calls } = await open();
  row['wait_event'] = 'SyncRep';
  expect(await time.rejection(store.put('a', ''))).toMatchObject({ code: 'timeout', outcome: 'unknown' });
  for (const key of ['b', 'c']) expect(await time.rejection(store.put(key, ''))).toMatchObject({ outcome: 'failed' });
  await store.get('d');
  delete row['wait_event'];
  await store.put('e', '');
  expect(calls.map(([, key]) => key)).toEqual(['a', 'd', 'e']);
});

it('`get` and `previous` convert a row to an entry', async () => {
  const { store, row, calls } = await open();
  Object.assign(row, { key: 'q/a', value: Uint8Array.of(120) });
  const entry = { key: 'q/a', text: 'x', revision: 5n };
  expect([await store.get('q/a'), await store.previous('q/', 7n)]).toMatchObject([entry, entry]);
  expect(calls.at(-1)).toEqual(['previous', 'q/', 'q0', '7']);
});

it('`enqueue` returns `previous: null` for the first entry in a queue', async () => {
  const { store, row } = await open();
  row['place'] = '9';
  expect(await store.enqueue('q/', 'a', '')).toEqual({ revision: 9n, previous: null });
});

it("writes report the server's `missing` and `conflict` results to the caller", async () => {
  const { store, row } = await open();
  row['refusal'] = 'missing';
  expect(await store.delete('a')).toBe(false);
  row['refusal'] = 'conflict';
  await expect(store.delete('a', { ifRevision: 1n })).rejects.toMatchObject({ code: 'conflict' });
  await expect(store.put('a', '', { ifRevision: 1n })).rejects.toMatchObject({ code: 'conflict' });
  await expect(store.enqueue('q/', 'a', '')).rejects.toMatchObject({ code: 'conflict' });
});

it('a watch polls the revision, and lists only after a change', async () => {
  const { time, store, row, calls } = await open();
  const { events } = new WatchRecorder(store.watch(''));
  await time.until(() => calls.length === 2);
  Object.assign(row, { key: 'a', value: new Uint8Array(), revision: '6' });
  await time.until(() => events.length === 2);
  expect(calls.map(([name]) => name)).toEqual(['list', 'look', 'look', 'list']);
  await store.close();
});

it.each([
  ['schema', { schema: 'a"b' }],
  ['schema', { schema: 'a'.repeat(64) }],
  ['tls', { tls: true }],
  ['database', { database: { dialect: 'postgres' } }],
  ['database', { query: undefined, database: { dialect: 'mysql' } }],
])('`connectPostgres` with a user-supplied pool rejects an invalid %s option: %j', async (option, options) => {
  await expect(connectPostgres({ query: vi.fn(), ...options } as never)).rejects.toMatchObject({ option });
});

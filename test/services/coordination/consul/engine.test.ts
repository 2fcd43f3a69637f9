import { expect, it, onTestFinished, vi } from 'vitest';
import { connectConsul, type ConsulOptions, type Fetch } from '../../../../src/entries/coordination/consul.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { KeyCodec } from '../../../../src/services/coordination/consul/keys.ts';
import { countKeys } from '../../../../src/services/coordination/create-store.ts';

/** Opens a store on a mock that responds to every transaction with `answer`. */
async function open(answer: object, options: ConsulOptions = {}) {
  const operations: unknown[] = [];
  const fetch = vi.fn<Fetch>(async (url, { body }) => {
    if (url.includes('/kv/'))
      return Response.json(url.endsWith('&keys') ? ['a', 'b', 'c'] : [], { headers: { 'x-consul-index': '0' } });
    if (!url.includes('/txn')) return Response.json({ ID: 's' });
    operations.push(...(JSON.parse(body as string) as { KV: unknown }[]).map(({ KV }) => KV));
    return Response.json(answer, { status: 'Errors' in answer ? 409 : 200 });
  });
  const store = await connectConsul({ endpoints: 'a.invalid', fetch, clock: new VirtualClock(), ...options });
  onTestFinished(() => store.close());
  return { store, operations, fetch };
}

const failing = (OpIndex: number, What: string) => open({ Errors: [{ OpIndex, What }] });
const conditions = { guard: { key: 'lock', token: 3n }, ifRevision: 5n };
const checks = [
  { Verb: 'check-index', Key: 'lock', Index: 3 },
  { Verb: 'check-index', Key: 'a', Index: 5 },
];

it('a put checks its conditions, binds the key to its session, and returns the revision of the write', async () => {
  const { store, operations } = await open({ Results: [3, 5, 9].map((ModifyIndex) => ({ KV: { ModifyIndex } })) });
  expect(await store.put('a', 'x', { ...conditions, session: await store.openSession() })).toBe(9n);
  expect(operations).toEqual([
    ...checks,
    { Verb: 'delete', Key: 'a' },
    { Verb: 'lock', Key: 'a', Value: btoa('x'), Session: 's' },
  ]);
});

it('a delete of a missing key returns false before it checks its conditions', async () => {
  const { store, operations } = await failing(0, `key "a" doesn't exist`);
  expect(await store.delete('a', conditions)).toBe(false);
  expect(operations).toEqual([{ Verb: 'get', Key: 'a' }, ...checks, { Verb: 'delete', Key: 'a' }]);
});

it.each([
  [0, `key "lock" doesn't exist`, 'not-held'],
  [1, 'current modify index 6 != 5', 'conflict'],
  [1, 'key "permission denied" exists', 'conflict'],
  [1, 'failed kvs lookup', 'unavailable'],
  [0, 'Permission denied', 'unauthorized'],
  [3, 'invalid session "s"', 'session-lost'],
  [3, 'value is too large', 'too-large'],
])('a put whose step %i fails with %s is rejected as %s', async (step, words, code) => {
  const { store } = await failing(step, words);
  await expect(store.put('a', '', conditions)).rejects.toMatchObject({ code, outcome: 'failed' });
});

it('closing a session sends a destroy request with the ACL token', async () => {
  const { store, fetch } = await open({}, { token: 'secret' });
  await (await store.openSession()).close();
  expect(fetch.mock.lastCall).toMatchObject([
    'http://a.invalid/v1/session/destroy/s',
    { method: 'PUT', headers: { 'x-consul-token': 'secret' } },
  ]);
});

it.each([
  [{}, 'a.2eb/c.2ed'],
  [{ encodePrefix: true }, 'a.2eb/c.2ed'],
  [{ encodePrefix: false }, 'a.b/c.2ed'],
])('with the options %j, a key is stored as %s', async (options, Key) => {
  const { store, operations } = await open({ Results: [{ KV: { ModifyIndex: 1 } }] }, { prefix: 'a.b/', ...options });
  await store.put('c.d', '');
  expect(operations.at(-1)).toMatchObject({ Key });
});

it('`countKeys` counts keys from a names-only listing', async () => {
  expect(await countKeys((await open({})).store, '')).toBe(3);
});

it('`list` reports index 0 as revision 1, since a query at index 0 would not block', async () => {
  const { store } = await open({});
  expect((await store.list('')).revision).toBe(1n);
});

it.each([
  ['/a//b', 'p/.2fa/.2fb'],
  ['é\t', 'p/.c3.a9.09'],
  ['../.2e', 'p/.2e.2e/.2e2e'],
])('the key %j is stored as %s, and read back', (key, name) => {
  const keys = new KeyCodec('p/', true);
  expect([keys.encode(key), keys.decode(name)]).toEqual([name, key]);
});

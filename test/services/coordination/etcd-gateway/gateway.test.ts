import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { memoryStore, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import type { StoreMember } from '../../../../src/entries/coordination/embedded.ts';
import { etcdGateway, type GatewayHandler } from '../../../../src/entries/coordination/etcd-gateway.ts';
import type { StorePlace } from '../../../../src/entries/testing.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';
import { linesOf } from './lines.ts';
import { base64 } from './requests.ts';

describe('the etcd gateway', () => {
  let place: StorePlace;
  let store: CoordinationStore;
  let gateway: GatewayHandler;
  beforeAll(async () => {
    place = await embeddedFixture(['a']);
    store = await place.open();
    gateway = etcdGateway(store);
  });
  afterAll(() => place.remove!());

  const ask = (path: string, body: string | object, signal?: AbortSignal): Promise<Response> => {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return gateway(new Request(`http://localhost${path}`, { method: 'POST', body: text, ...(signal && { signal }) }));
  };

  it('reads values written through the store API, and vice versa', async () => {
    await store.put('a', 'é');
    const { kvs } = (await (await ask('/v3/kv/range', { key: base64('a') })).json()) as { kvs: { value: string }[] };
    expect(kvs[0]!.value).toBe(base64('é'));
    await ask('/v3/kv/put', { key: base64('a'), value: base64('日本') });
    expect((await store.get('a'))!.text).toBe('日本');
  });

  it.each<[string, string, object | string, number, number]>([
    ['invalid JSON', 'kv/put', '{', 400, 3],
    ['an oversized request', 'kv/put', `{"key":"YQ==","more":"${'é'.repeat(1_600_000)}"}`, 400, 3],
    ['a range deletion with an empty start key', 'kv/deleterange', { key: '', range_end: 'AA==' }, 400, 3],
    ['a missing key', 'kv/put', { key: base64('none'), ignore_value: true }, 400, 3],
    ['a missing lease', 'kv/put', { key: base64('a'), lease: '404' }, 404, 5],
    ['a future revision', 'kv/range', { key: base64('a'), revision: '99999' }, 400, 11],
  ])('returns the same error status and code as etcd for %s', async (_, path, body, status, code) => {
    const response = await ask(`/v3/${path}`, body);
    expect([response.status, await response.json()]).toMatchObject([status, { code }]);
  });

  const answer = async (path: string, body: object): Promise<unknown> => (await ask(`/v3/${path}`, body)).json();

  it('compares version, create revision and lease, including in nested transactions', async () => {
    const key = base64('compared');
    const created = Number(await store.put('compared', ''));
    await store.put('compared', '');
    for (const [target, field, value] of [
      ['VERSION', 'version', 2],
      ['CREATE', 'create_revision', created],
      ['LEASE', 'lease', 0],
    ] as const) {
      const txn = (than: number) => ({ compare: [{ key, target, result: 'EQUAL', [field]: than }] });
      expect(await answer('kv/txn', txn(value))).toHaveProperty('succeeded', true);
      const nested = await answer('kv/txn', { success: [{ request_txn: txn(value + 1) }] });
      expect(nested).toHaveProperty('responses.0.response_txn.header');
      expect(nested).not.toHaveProperty('responses.0.response_txn.succeeded');
    }
  });

  it("evaluates nested comparisons against the state before the transaction's writes", async () => {
    const key = base64('nested');
    const isNew = { compare: [{ key, target: 'VERSION', result: 'EQUAL', version: 0 }] };
    const result = await answer('kv/txn', { success: [{ request_put: { key } }, { request_txn: isNew }] });
    expect(result).toHaveProperty('responses.1.response_txn.succeeded', true);
  });

  it('lets only one of several concurrent nested transactions create a key', async () => {
    const key = base64('raced');
    const compare = [{ key, target: 'VERSION', result: 'EQUAL', version: 0 }];
    const success = [
      { request_put: { key: base64('seen') } },
      { request_txn: { compare, success: [{ request_put: { key } }] } },
    ];
    await Promise.all([1, 2, 3].map(() => answer('kv/txn', { success })));
    expect(await answer('kv/range', { key })).toHaveProperty('kvs.0.version', '1');
    expect(await answer('kv/range', { key: base64('seen') })).toHaveProperty('kvs.0.version', '3');
  });

  it('refuses more than 1000 watches in one body', async () => {
    expect((await ask('/v3/watch', '{"create_request":{}}'.repeat(1001))).status).toBe(400);
  });

  it('cancels the watches when the client cancels the response body', async () => {
    const watches = (): number => (store as StoreMember).contents().watches;
    const { body } = await ask('/v3/watch', '{"create_request":{}}'.repeat(2));
    const reader = body!.getReader();
    for (const _ of [1, 2]) await reader.read();
    await expect.poll(watches).toBe(1); // both watches share one store watch
    await reader.cancel();
    await expect.poll(watches).toBe(0);
  });

  it("reports a lease's TTL and keys, and a TTL of -1 after revocation", async () => {
    await answer('lease/grant', { ID: '78', TTL: 60 });
    await answer('kv/put', { key: base64('leased'), lease: '78' });
    expect(await answer('lease/timetolive', { ID: '78', keys: true })).toMatchObject({
      grantedTTL: '60',
      keys: [base64('leased')],
    });
    await answer('lease/revoke', { ID: '78' });
    expect(await answer('lease/timetolive', { ID: '78' })).toMatchObject({ TTL: '-1' });
    expect(await answer('lease/keepalive', { ID: '78' })).not.toHaveProperty('result.TTL');
    expect(await answer('lease/revoke', { ID: '78' })).toMatchObject({ code: 5 });
  });

  it('rejects a grant with a lease id that is already in use', async () => {
    const grant = (): Promise<Response> => ask('/v3/lease/grant', { ID: '77', TTL: 60 });
    expect([(await grant()).status, (await grant()).status]).toEqual([200, 412]);
    await ask('/v3/lease/revoke', { ID: '77' });
  });

  it('generates different lease ids in each new cluster', async () => {
    const firstLease = async (): Promise<number> => {
      const fresh = await embeddedFixture(['a']);
      onTestFinished(() => fresh.remove!());
      const request = new Request('http://localhost/v3/lease/grant', { method: 'POST', body: '{"TTL":60}' });
      const answer = await etcdGateway(await fresh.open())(request);
      return Number(((await answer.json()) as { ID: string }).ID);
    };
    const [one, other] = await Promise.all([firstLease(), firstLease()]);
    expect(Math.abs(one - other)).toBeGreaterThan(100);
  });

  it('streams every change since `start_revision`, with previous values', async () => {
    const first = await store.put('watched', '1');
    const controller = new AbortController();
    const create = { key: base64('watched'), start_revision: String(first), prev_kv: true };
    const { body } = await ask('/v3/watch', { create_request: create }, controller.signal);
    const lines = linesOf(body!);
    expect(await lines.next()).toMatchObject({ result: { created: true } });
    expect(await lines.next()).toMatchObject({ result: { events: [{ kv: { value: base64('1') } }] } });
    await store.put('watched', '2');
    const event = { kv: { value: base64('2') }, prev_kv: { value: base64('1') } };
    expect(await lines.next()).toMatchObject({ result: { events: [event] } });
    await store.delete('watched');
    expect(await lines.next()).toMatchObject({
      result: { events: [{ type: 'DELETE', prev_kv: { value: base64('2') } }] },
    });
    controller.abort();
  });

  it('sends no watch events before a future `start_revision`', async () => {
    const now = await store.put('future', '1');
    const controller = new AbortController();
    const create = { key: base64('future'), start_revision: String(now + 2n) };
    const lines = linesOf((await ask('/v3/watch', { create_request: create }, controller.signal)).body!);
    await lines.next();
    for (const value of ['2', '3']) await store.put('future', value);
    expect(await lines.next()).toMatchObject({ result: { events: [{ kv: { value: base64('3') } }] } });
    controller.abort();
  });

  it('cancels a watch whose `start_revision` has been compacted', async () => {
    const revision = await store.put('old', '1');
    await ask('/v3/kv/compaction', { revision: String(revision) });
    const lines = linesOf(
      (await ask('/v3/watch', { create_request: { key: base64('old'), start_revision: 1 } })).body!,
    );
    await lines.next();
    expect(await lines.next()).toMatchObject({ result: { canceled: true, compact_revision: String(revision) } });
  });

  it.each([
    ['invalid JSON', '{', 'not JSON'],
    ['a body that is not an object', '[]', 'an object is expected'],
    ['a key that is not base64', { key: '!' }, 'key is not base64'],
    ['a non-numeric limit', { key: 'YQ==', limit: 'ten' }, 'limit must be a whole number'],
    ['an unknown enum value', { key: 'YQ==', sort_order: 'UP' }, 'sort_order must be one of'],
  ])('rejects %s with a descriptive message', async (_, body, message) => {
    const response = await ask('/v3/kv/range', body);
    expect(response.status).toBe(400);
    expect(await response.json()).toMatchObject({ code: 3, message: expect.stringContaining(message) as string });
  });

  it('lists all leases, even if they span several read batches', async () => {
    const calls = accessOf(store).with({});
    const ids = await Promise.all(Array.from({ length: 1001 }, () => calls.grant(60_000)));
    const { leases } = (await (await ask('/v3/lease/leases', '')).json()) as { leases: { ID: string }[] };
    expect(leases.map(({ ID }) => ID).sort()).toEqual(ids.sort());
  });

  it.each(['GET', 'POST'])('responds to %s on an unknown path with 404 and the supported paths', async (method) => {
    const response = await gateway(new Request('http://localhost/v3/lock/lock', { method }));
    expect(response.status).toBe(404);
    const message = expect.stringMatching(/\/v3\/lock\/lock.*\/v3\/kv\/range.*\/v3\/watch/) as string;
    expect(await response.json()).toMatchObject({ code: 5, message });
  });

  it('throws `not-supported` for a store that is not embedded', () => {
    expect(() => etcdGateway(memoryStore())).toThrow(expect.objectContaining({ code: 'not-supported' }));
  });
});

import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { memoryStore, type CoordinationStore } from '../../../../src/entries/coordination.js';
import type { StoreMember } from '../../../../src/entries/coordination/embedded.js';
import { etcdGateway, type GatewayHandler } from '../../../../src/entries/coordination/etcd-gateway.js';
import type { StorePlace } from '../../../../src/entries/testing.js';
import { accessOf } from '../../../../src/services/coordination/embedded/access.js';
import { embeddedPlace } from '../embedded/place.js';
import { linesOf } from './lines.js';
import { base64 } from './requests.js';

describe('the gateway for clients of etcd', () => {
  let place: StorePlace;
  let store: CoordinationStore;
  let gateway: GatewayHandler;
  beforeAll(async () => {
    place = await embeddedPlace(['a']);
    store = await place.open();
    gateway = etcdGateway(store);
  });
  afterAll(() => place.remove!());

  const ask = (path: string, body: string | object, signal?: AbortSignal): Promise<Response> => {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return gateway(new Request(`http://localhost${path}`, { method: 'POST', body: text, ...(signal && { signal }) }));
  };

  it('shows what the library has stored, and the other way round', async () => {
    await store.put('a', 'é');
    const { kvs } = (await (await ask('/v3/kv/range', { key: base64('a') })).json()) as { kvs: { value: string }[] };
    expect(kvs[0]!.value).toBe(base64('é'));
    await ask('/v3/kv/put', { key: base64('a'), value: base64('日本') });
    expect((await store.get('a'))!.text).toBe('日本');
  });

  it.each<[string, string, object | string, number, number]>([
    ['no JSON', 'kv/put', '{', 400, 3],
    ['too many bytes', 'kv/put', `{"key":"YQ==","more":"${'é'.repeat(1_600_000)}"}`, 400, 3],
    ['a deletion from an empty key on', 'kv/deleterange', { key: '', range_end: 'AA==' }, 400, 3],
    ['a key that is not there', 'kv/put', { key: base64('none'), ignore_value: true }, 400, 3],
    ['a lease that is not there', 'kv/put', { key: base64('a'), lease: '404' }, 404, 5],
    ['a revision to come', 'kv/range', { key: base64('a'), revision: '99999' }, 400, 11],
  ])('refuses as etcd does: %s', async (_, path, body, status, code) => {
    const response = await ask(`/v3/${path}`, body);
    expect([response.status, await response.json()]).toMatchObject([status, { code }]);
  });

  const answer = async (path: string, body: object): Promise<unknown> => (await ask(`/v3/${path}`, body)).json();

  it('compares versions, creations and leases, also in a nested transaction', async () => {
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

  it('compares what was there before a transaction, also in a nested one after a put', async () => {
    const key = base64('nested');
    const isNew = { compare: [{ key, target: 'VERSION', result: 'EQUAL', version: 0 }] };
    const result = await answer('kv/txn', { success: [{ request_put: { key } }, { request_txn: isNew }] });
    expect(result).toHaveProperty('responses.1.response_txn.succeeded', true);
  });

  it('lets one of several such transactions take the branch for a new key', async () => {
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

  it('ends the watches of an answer that is no longer read', async () => {
    const watches = (): number => (store as StoreMember).contents().watches;
    const { body } = await ask('/v3/watch', '{"create_request":{}}'.repeat(2));
    const reader = body!.getReader();
    for (const _ of [1, 2]) await reader.read();
    await expect.poll(watches).toBe(1); // they share one
    await reader.cancel();
    await expect.poll(watches).toBe(0);
  });

  it('tells how long a lease lives and what it has, and that it is over', async () => {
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

  it('refuses the id of a lease the second time', async () => {
    const grant = (): Promise<Response> => ask('/v3/lease/grant', { ID: '77', TTL: 60 });
    expect([(await grant()).status, (await grant()).status]).toEqual([200, 412]);
    await ask('/v3/lease/revoke', { ID: '77' });
  });

  it('gives a lease another id than a new cluster would', async () => {
    const firstLease = async (): Promise<number> => {
      const fresh = await embeddedPlace(['a']);
      onTestFinished(() => fresh.remove!());
      const request = new Request('http://localhost/v3/lease/grant', { method: 'POST', body: '{"TTL":60}' });
      const answer = await etcdGateway(await fresh.open())(request);
      return Number(((await answer.json()) as { ID: string }).ID);
    };
    const [one, other] = await Promise.all([firstLease(), firstLease()]);
    expect(Math.abs(one - other)).toBeGreaterThan(100);
  });

  it('tells a watch each change from a revision on, and what was there before', async () => {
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

  it('tells a watch nothing before the revision that it waits for', async () => {
    const now = await store.put('future', '1');
    const controller = new AbortController();
    const create = { key: base64('future'), start_revision: String(now + 2n) };
    const lines = linesOf((await ask('/v3/watch', { create_request: create }, controller.signal)).body!);
    await lines.next();
    for (const value of ['2', '3']) await store.put('future', value);
    expect(await lines.next()).toMatchObject({ result: { events: [{ kv: { value: base64('3') } }] } });
    controller.abort();
  });

  it('says that a watch came too late for changes that are forgotten', async () => {
    const revision = await store.put('old', '1');
    await ask('/v3/kv/compaction', { revision: String(revision) });
    const lines = linesOf(
      (await ask('/v3/watch', { create_request: { key: base64('old'), start_revision: 1 } })).body!,
    );
    await lines.next();
    expect(await lines.next()).toMatchObject({ result: { canceled: true, compact_revision: String(revision) } });
  });

  it.each([
    ['what is not JSON', '{', 'not JSON'],
    ['what is not an object', '[]', 'an object is expected'],
    ['a key that is not base64', { key: '!' }, 'key is not base64'],
    ['a number that is none', { key: 'YQ==', limit: 'ten' }, 'limit must be a whole number'],
    ['a name that it does not know', { key: 'YQ==', sort_order: 'UP' }, 'sort_order must be one of'],
  ])('refuses %s, and says what is wrong', async (_, body, message) => {
    const response = await ask('/v3/kv/range', body);
    expect(response.status).toBe(400);
    expect(await response.json()).toMatchObject({ code: 3, message: expect.stringContaining(message) as string });
  });

  it('lists all leases, also more than are read at a time', async () => {
    const calls = accessOf(store).with({});
    const ids = await Promise.all(Array.from({ length: 1001 }, () => calls.grant(60_000)));
    const { leases } = (await (await ask('/v3/lease/leases', '')).json()) as { leases: { ID: string }[] };
    expect(leases.map(({ ID }) => ID).sort()).toEqual(ids.sort());
  });

  it.each(['GET', 'POST'])('answers %s of a path that it does not have with those that it has', async (method) => {
    const response = await gateway(new Request('http://localhost/v3/lock/lock', { method }));
    expect(response.status).toBe(404);
    const message = expect.stringMatching(/\/v3\/lock\/lock.*\/v3\/kv\/range.*\/v3\/watch/) as string;
    expect(await response.json()).toMatchObject({ code: 5, message });
  });

  it('is for an embedded store alone', () => {
    expect(() => etcdGateway(memoryStore())).toThrow(expect.objectContaining({ code: 'not-supported' }));
  });
});

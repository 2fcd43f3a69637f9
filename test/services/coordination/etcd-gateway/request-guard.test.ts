import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StoreMember } from '../../../../src/entries/coordination/embedded.ts';
import { etcdGateway, type GatewayOptions } from '../../../../src/entries/coordination/etcd-gateway.ts';
import type { StorePlace } from '../../../../src/entries/testing.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';
import { base64 } from './requests.ts';

let place: StorePlace;
let store: StoreMember;
beforeAll(async () => {
  place = await embeddedFixture(['a']);
  store = (await place.open()) as StoreMember;
});
afterAll(() => place.remove!());

type Headers = Readonly<Record<string, string>>;

/** Sends a put and returns its HTTP status. Asserts that the key was written if and only if the status is 200. */
async function put(headers: Headers, options?: GatewayOptions): Promise<number> {
  await store.delete('plan');
  const body = JSON.stringify({ key: base64('plan'), value: base64('new') });
  const asked = new Request('http://127.0.0.1:2379/v3/kv/put', { method: 'POST', body, headers });
  const { status } = await etcdGateway(store, options)(asked);
  expect((await store.get('plan')) !== null).toBe(status === 200);
  return status;
}

it.each<[string, Headers]>([
  ['another site', { origin: 'https://other.example', 'sec-fetch-site': 'cross-site' }],
  ['another port', { origin: 'http://127.0.0.1:8080', 'sec-fetch-site': 'same-site' }],
  ['another site, without `Sec-Fetch-Site`', { origin: 'https://other.example' }],
  ['another port, without `Sec-Fetch-Site`', { origin: 'http://127.0.0.1:8080', 'content-type': 'application/json' }],
  ['a sandbox or a file', { origin: 'null' }],
  ['a DNS-rebound host', { host: 'other.example:2379', origin: 'http://other.example:2379' }],
  ['a DNS-rebound host over HTTPS', { host: 'other.example', 'sec-fetch-site': 'same-origin' }],
])('the etcd gateway responds with 403 to a browser request from %s', async (_, headers) => {
  expect(await put(headers)).toBe(403);
});

it.each<[string, Headers]>([
  ['curl -d', { 'content-type': 'application/x-www-form-urlencoded' }],
  ['Node.js `fetch`', { 'sec-fetch-mode': 'cors' }],
  ['a non-browser client that uses a hostname', { host: 'etcd.internal:2379' }],
  ['a same-origin page', { origin: 'http://127.0.0.1:2379' }],
  ['a same-origin page behind a proxy', { origin: 'https://ops.example.com', 'sec-fetch-site': 'same-origin' }],
])('the etcd gateway accepts a request from %s', async (_, headers) => {
  expect(await put(headers)).toBe(200);
});

it('the etcd gateway accepts only the hostnames in `hosts` when that option is set', async () => {
  const options = { hosts: ['etcd.internal'] };
  expect(await put({ host: 'etcd.internal:2379', origin: 'http://etcd.internal:2379' }, options)).toBe(200);
  expect(await put({ host: 'other.example:2379' }, options)).toBe(403);
});

it('the etcd gateway requires the configured token for API calls, but not for `/health`', async () => {
  const token = 'a-token-of-a-test';
  const sent = [token, `Bearer ${token}`, `${token}x`, ''];
  const statuses = [await put({}, { token })];
  for (const authorization of sent) statuses.push(await put({ authorization }, { token }));
  expect(statuses).toEqual([401, 200, 200, 401, 401]);
  expect((await etcdGateway(store, { token })(new Request('http://localhost/health'))).status).toBe(200);
});

import { describe, expect, it } from 'vitest';
import { connectConsul, type ConsulOptions } from '../../../../src/entries/coordination/consul.js';

/** What a program gets when the server answers so. */
async function errorOf(status: number, body: string, options: ConsulOptions = {}): Promise<unknown> {
  const fetch = async (): Promise<Response> => new Response(body, { status });
  return connectConsul({ fetch, ...options }).catch((error: unknown) => error);
}

describe('an error of Consul', () => {
  it.each([
    ['no token', 403, 'Permission denied', 'unauthorized', 'failed'],
    ['a proxy that wants a login', 401, 'Unauthorized', 'unauthorized', 'failed'],
    ['a redirect', 302, 'Found', 'wrong-server', 'failed'],
    ['a refused method', 405, 'Not Allowed', 'wrong-server', 'failed'],
    ['no leader', 500, 'No cluster leader', 'unavailable', 'unknown'],
    ['a large value', 413, 'Value exceeds 524288 byte limit', 'too-large', 'failed'],
    ['a rate limit', 429, 'RPC rate limit exceeded', 'unavailable', 'failed'],
    ['too many connections', 429, 'Your IP is issuing too many concurrent connections', 'unavailable', 'failed'],
    ['an agent without servers', 500, 'No known Consul servers', 'unavailable', 'failed'],
    ['a refusal that a server passes on', 500, 'rpc error making call: Permission denied', 'unauthorized', 'failed'],
    ['a status that nobody has sorted', 408, 'Request Timeout', 'unavailable', 'unknown'],
    ['a port for TLS', 400, 'Client sent an HTTP request to an HTTPS server.', 'wrong-server', 'failed'],
    ['a refused key', 400, 'invalid key name', 'not-supported', 'failed'],
    ['a page of another server', 200, '<html></html>', 'wrong-server', 'failed'],
    ['an answer without an index', 200, '[]', 'wrong-server', 'failed'],
    ['another missing page', 404, 'not found', 'wrong-server', 'failed'],
  ])('has a code, an outcome and the words of the server: %s', async (_, status, body, code, outcome) => {
    expect(await errorOf(status, body)).toMatchObject({
      code,
      outcome,
      message: expect.stringContaining(body) as string,
    });
  });
});

it.each([
  ['endpoints', { endpoints: [] }],
  ['token', { token: 5 }],
  ['token', { token: 'two\nlines' }],
  ['prefix', { prefix: 5 }],
  ['prefix', { prefix: 'a/../', encodePrefix: false }],
  ['encodePrefix', { encodePrefix: 'no' }],
  ['callTimeoutMs', { callTimeoutMs: 0 }],
  ['minTtlMs', { minTtlMs: 0 }],
  ['fetch', { fetch: 'fetch' }],
])('the option %s of connectConsul is checked', async (option, options) => {
  expect(await errorOf(200, '', options as ConsulOptions)).toMatchObject({ code: 'invalid-option', option });
});

it('does not take the keys for deleted when the token loses its right to read them', async () => {
  let mayRead = true;
  // Consul refuses to read a single key, and filters listings without a word.
  const fetch = async (url: string): Promise<Response> =>
    mayRead || /&(recurse|keys)/.test(url)
      ? new Response('', { status: 404, headers: { 'x-consul-index': '1' } })
      : new Response('Permission denied', { status: 403 });
  await using store = await connectConsul({ fetch });
  expect((await store.list('a/')).entries).toEqual([]);
  mayRead = false;
  await expect(store.list('a/')).rejects.toMatchObject({ code: 'unauthorized' });
  await expect(store.list('a/', { limit: 1 })).rejects.toMatchObject({ code: 'unauthorized' });
});

it('reports once that a policy hides keys, if Consul says so', async () => {
  const headers = new Headers({ 'x-consul-index': '1' });
  const errors: unknown[] = [];
  const fetch = async (): Promise<Response> => new Response('', { status: 404, headers });
  await using store = await connectConsul({ fetch, onError: (error) => void errors.push(error) });
  await store.list('a/');
  expect(errors).toEqual([]);
  headers.set('X-Consul-Results-Filtered-By-ACLs', 'true');
  for (const prefix of ['a/', 'b/', 'c/']) await store.list(prefix);
  expect(errors).toMatchObject([{ code: 'unauthorized' }]);
});

it('reports each restore that sets revisions back once', async () => {
  const revisions = [7, 9, 4, 5, 6, 2];
  const errors: string[] = [];
  const fetch = async (url: string): Promise<Response> =>
    url.endsWith('txn')
      ? Response.json({ Results: [{ KV: { ModifyIndex: revisions.shift() } }] })
      : new Response('', { status: 404, headers: { 'x-consul-index': '1' } });
  await using store = await connectConsul({ fetch, onError: (error) => void errors.push(String(error)) });
  while (revisions.length > 0) await store.put('a', '');
  expect(errors).toEqual([expect.stringContaining('revision 9 to 4'), expect.stringContaining('revision 6 to 2')]);
});

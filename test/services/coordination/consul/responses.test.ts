import { describe, expect, it } from 'vitest';
import { connectConsul, type ConsulOptions } from '../../../../src/entries/coordination/consul.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

/** Returns the error from `connectConsul` when the server responds with `status` and `body`. */
async function connectError(status: number, body: string, options: ConsulOptions = {}): Promise<unknown> {
  const fetch = async (): Promise<Response> => new Response(body, { status });
  return connectConsul({ fetch, ...options }).catch((error: unknown) => error);
}

describe('a Consul error response', () => {
  it.each([
    ['no token', 403, 'Permission denied', 'unauthorized', 'failed'],
    ['a proxy that requires a login', 401, 'Unauthorized', 'unauthorized', 'failed'],
    ['a redirect', 302, 'Found', 'wrong-server', 'failed'],
    ['a refused method', 405, 'Not Allowed', 'wrong-server', 'failed'],
    ['no leader', 500, 'No cluster leader', 'unavailable', 'unknown'],
    ['a large value', 413, 'Value exceeds 524288 byte limit', 'too-large', 'failed'],
    ['a rate limit', 429, 'RPC rate limit exceeded', 'unavailable', 'failed'],
    ['too many connections', 429, 'Your IP is issuing too many concurrent connections', 'unavailable', 'failed'],
    ['an agent without servers', 500, 'No known Consul servers', 'unavailable', 'failed'],
    ['a forwarded permission error', 500, 'rpc error making call: Permission denied', 'unauthorized', 'failed'],
    ['an unrecognized status', 408, 'Request Timeout', 'unavailable', 'unknown'],
    ['plain HTTP on a TLS port', 400, 'Client sent an HTTP request to an HTTPS server.', 'wrong-server', 'failed'],
    ['a refused key', 400, 'invalid key name', 'not-supported', 'failed'],
    ['an HTML page from a non-Consul server', 200, '<html></html>', 'wrong-server', 'failed'],
    ['a response without an index header', 200, '[]', 'wrong-server', 'failed'],
    ['a 404 from a non-Consul server', 404, 'not found', 'wrong-server', 'failed'],
  ])("maps to a code and an outcome, and keeps the server's message: %s", async (_, status, body, code, outcome) => {
    expect(await connectError(status, body)).toMatchObject({
      code,
      outcome,
      message: expect.stringContaining(body) as string,
    });
  });
});

it.each([
  ['endpoints', { endpoints: [] }],
  ['token', { token: 'two\nlines' }],
  ['prefix', { prefix: 'a/../', encodePrefix: false }],
  ['callTimeoutMs', { callTimeoutMs: 0 }],
  ['minTtlMs', { minTtlMs: 0 }],
])('`connectConsul` rejects an invalid %s option', async (option, options) => {
  expect(await connectError(200, '', options as ConsulOptions)).toMatchObject({ code: 'invalid-option', option });
});

it('`list` fails instead of returning no keys when the token loses read permission', async () => {
  let mayRead = true;
  // Consul rejects single-key reads, but filters listings silently.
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

it('a listing that ACLs have filtered rejects with `unauthorized`', async () => {
  const headers = new Headers({ 'x-consul-index': '1' });
  await using store = await connectConsul({ fetch: async () => new Response('', { status: 404, headers }) });
  headers.set('X-Consul-Results-Filtered-By-ACLs', 'true');
  await expect(store.list('a/')).rejects.toMatchObject({ code: 'unauthorized' });
});

it('a permission error names the stored form of an encoded prefix', async () => {
  const error = await connectError(403, 'Permission denied', { prefix: 'a.b/' });
  expect(String(error)).toMatch(/under a\.2eb\/.*encodePrefix: false/);
});

describe.each(['{"status":"maintenance"}', '[]', '[{}]', 'true', '{"Results":[]}'])(
  "a proxy's own answer %s",
  (body) => {
    /** Opens a store behind a proxy that answers the requests for `path` itself. */
    async function open(path: string) {
      const time = new VirtualTime();
      const fetch = async (url: string): Promise<Response> => {
        if (url.includes(path)) return new Response(body);
        return url.includes('/kv/')
          ? new Response('', { status: 404, headers: { 'x-consul-index': '1' } })
          : Response.json({ ID: 's' });
      };
      return { time, store: await connectConsul({ fetch, clock: time.clock, onError() {} }) };
    }

    it('does not confirm a put or a delete', async () => {
      const { store } = await open('/txn');
      await expect(store.put('a', '')).rejects.toMatchObject({ code: 'wrong-server' });
      await expect(store.delete('a')).rejects.toMatchObject({ code: 'wrong-server' });
    });

    it('does not open a session', async () => {
      await expect((await open('/create')).store.openSession()).rejects.toMatchObject({ code: 'wrong-server' });
    });

    it('does not renew a session', async () => {
      const { time, store } = await open('/renew');
      const { signal } = await store.openSession({ ttlMs: 10_000 });
      await time.until(() => signal.aborted || time.clock.now() > 30_000);
      expect(signal.aborted).toBe(true);
    });
  },
);

it("a Consul store reports one error each time the server's revision goes backwards", async () => {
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

it('the answer for another session does not renew a session', async () => {
  const time = new VirtualTime();
  const fetch = async (url: string): Promise<Response> => {
    if (url.includes('/kv/')) return new Response('', { status: 404, headers: { 'x-consul-index': '1' } });
    return Response.json(url.includes('/renew') ? [{ ID: 'other' }] : { ID: 's' });
  };
  const store = await connectConsul({ fetch, clock: time.clock, onError() {} });
  const { signal } = await store.openSession({ ttlMs: 10_000 });
  await time.until(() => signal.aborted || time.clock.now() > 30_000);
  expect(signal.aborted).toBe(true);
});

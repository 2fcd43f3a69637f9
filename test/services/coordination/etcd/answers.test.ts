import { describe, expect, it } from 'vitest';
import { connectEtcd, type EtcdOptions, type Fetch } from '../../../../src/entries/coordination/etcd.js';
import { refusedWatchError } from '../../../../src/services/coordination/etcd/responses.js';

/** What a program gets when the server answers so. */
async function errorOf(status: number, body: string, options: EtcdOptions = {}): Promise<unknown> {
  const fetch = async (): Promise<Response> => new Response(body, { status });
  return connectEtcd({ fetch, ...options }).catch((error: unknown) => error);
}

describe('a server that is not etcd', () => {
  it.each([
    ['a page', 200, '<html></html>'],
    ['a missing page', 404, '404 page not found'],
    ['a server with TLS', 400, 'Client sent an HTTP request to an HTTPS server.'],
    ['other JSON', 200, '{"kvs":[]}'],
    ['a number', 200, '5'],
    ['null', 200, 'null'],
    ['fields of other types', 200, '{"header":{"revision":"x"},"kvs":5}'],
    ['a header that is null', 200, '{"header":null}'],
  ])('is named: %s', async (_, status, body) => {
    const error = await errorOf(status, body);
    expect(error).toMatchObject({ code: 'wrong-server', outcome: 'failed' });
    expect((error as Error).message).toContain('http://127.0.0.1:2379/v3/kv/range');
  });

  /** As `fetch` of Node.js, where port 22 speaks SSH, and all others are etcd. */
  const fetch: Fetch = async (url) => {
    if (!url.includes(':22/')) return Response.json({ header: { revision: '1' } });
    throw new TypeError('fetch failed', { cause: { code: 'HPE_INVALID_CONSTANT' } });
  };

  it('has its words in the error', async () => {
    expect(await errorOf(400, 'not\nhere')).toMatchObject({ message: expect.stringContaining('400: not here') });
  });

  it('is named when it does not speak HTTP', async () => {
    const refused = { code: 'wrong-server', message: expect.stringContaining('http://127.0.0.1:22 ') };
    await expect(connectEtcd({ endpoints: '127.0.0.1:22', fetch })).rejects.toMatchObject(refused);
  });

  it('is passed over when it does not speak HTTP, and there is another one', async () => {
    await using store = await connectEtcd({ endpoints: ['127.0.0.1:22', '127.0.0.1:2379'], fetch });
    expect(await store.get('a')).toBeNull();
  });
});

describe('an error of etcd', () => {
  const failure = (code: number, message: string): string => JSON.stringify({ error: message, message, code });

  it.each([
    ['no user', 400, failure(3, 'etcdserver: user name is empty'), 'unauthorized', 'failed'],
    ['a missing role', 403, failure(7, 'etcdserver: permission denied'), 'unauthorized', 'failed'],
    ['no leader', 503, failure(14, 'etcdserver: no leader'), 'unavailable', 'unknown'],
    ['no space', 429, failure(8, 'etcdserver: mvcc: database space exceeded'), 'unavailable', 'failed'],
    ['a large request', 400, failure(3, 'etcdserver: request is too large'), 'too-large', 'failed'],
    ['a proxy without servers', 502, '<html></html>', 'unavailable', 'unknown'],
    ['a proxy that limits the rate', 429, 'slow down', 'unavailable', 'failed'],
    ['a proxy that wants a login', 401, '<html></html>', 'unauthorized', 'failed'],
    ['a proxy that limits the size', 413, '', 'too-large', 'failed'],
    ['a proxy that waited for the request', 408, '', 'unavailable', 'failed'],
    ['a certificate with a name', 400, 'CommonName of client', 'unauthorized', 'failed'],
    ['a missing lease', 404, failure(5, 'requested lease not found'), 'session-lost', 'failed'],
    ['a large message', 429, failure(8, 'message larger than max'), 'too-large', 'failed'],
    ['an invalid request', 400, failure(3, 'too many operations'), 'not-supported', 'failed'],
    ['an old token', 500, failure(2, 'auth: revision in header is old'), 'unauthorized', 'failed'],
    [
      'a compaction between two pages',
      400,
      failure(11, 'required revision has been compacted'),
      'unavailable',
      'failed',
    ],
    ['the form of etcd 3.7', 403, '{"code":7,"message":"permission denied","details":[]}', 'unauthorized', 'failed'],
    ['the form of streams', 503, '{"error":{"grpc_code":14,"message":"no leader"}}', 'unavailable', 'unknown'],
  ])('has a code and an outcome: %s', async (_, status, body, code, outcome) => {
    expect(await errorOf(status, body)).toMatchObject({ code, outcome });
  });
});

describe('options of connectEtcd', () => {
  it.each([
    ['endpoints', { endpoints: [] }],
    ['endpoints', { endpoints: 'http://user:password@server' }],
    ['endpoints', { endpoints: 'http://server/?a' }],
    ['endpoints', { endpoints: 'http://' }],
    ['username', { password: 'secret' }],
    ['password', { username: 'root' }],
    ['prefix', { prefix: 5 }],
    ['callTimeoutMs', { callTimeoutMs: 0 }],
    ['fetch', { fetch: 'fetch' }],
    ['clock', { clock: {} }],
  ])('are checked: %s', async (option, options) => {
    expect(await errorOf(200, '{}', options as EtcdOptions)).toMatchObject({ code: 'invalid-option', option });
  });

  it('may leave out http://, and may end with a slash', async () => {
    const urls: string[] = [];
    const fetch = async (url: string): Promise<Response> => {
      urls.push(url);
      return Response.json({ header: { revision: '1' } });
    };
    for (const endpoints of ['server:2379', 'https://server/etcd/']) await connectEtcd({ endpoints, fetch });
    expect(urls).toEqual(['http://server:2379/v3/kv/range', 'https://server/etcd/v3/kv/range']);
  });
});

it('a listing of many entries comes in pages, all as of the same revision', async () => {
  const asked: { readonly key: string; readonly revision: string }[] = [];
  const fetch: Fetch = async (_, { body }) => {
    const { key, revision, limit } = JSON.parse(body as string);
    asked.push({ key: atob(key), revision });
    const kvs = atob(key) === 'p/' && limit > 1 ? ['p/a', 'p/b'] : ['p/c'];
    return Response.json({
      header: { revision: `${8 + asked.length}` },
      kvs: kvs.map((name) => ({ key: btoa(name), mod_revision: '5' })),
      more: kvs.length === 2,
    });
  };
  const store = await connectEtcd({ fetch, prefix: 'p/' });
  asked.length = 0;
  const { entries, revision } = await store.list('');
  expect([entries.map(({ key }) => key), revision]).toEqual([['a', 'b', 'c'], 9n]);
  expect(asked).toEqual([
    { key: 'p/', revision: '0' },
    { key: 'p/b\0', revision: '9' },
  ]);
});

describe('when etcd is replaced', () => {
  async function open() {
    const [header, reported] = [{ cluster_id: '1', revision: '9' }, [] as unknown[]];
    const store = await connectEtcd({
      fetch: async () => Response.json({ header }),
      onError: (error) => reported.push(error),
    });
    return { header, reported, store };
  }

  it('the store takes the id of the new cluster', async () => {
    const { header, store } = await open();
    header.cluster_id = '2';
    await store.get('a');
    expect(store.cluster).toBe('2');
  });

  it('the store reports that revisions went back, also under the same id', async () => {
    const { header, reported, store } = await open();
    header.revision = '3';
    await store.get('a');
    expect(reported).toMatchObject([{ code: 'went-back' }]);
  });
});

it('a watch that etcd refuses has the code of its reason', () => {
  expect(refusedWatchError('rpc error: code = PermissionDenied desc = denied').code).toBe('unauthorized');
  expect(refusedWatchError('no leader').code).toBe('unavailable');
});

import { describe, expect, it } from 'vitest';
import { connectEtcd, type EtcdOptions, type Fetch } from '../../../../src/entries/coordination/etcd.ts';
import { refusedWatchError } from '../../../../src/services/coordination/etcd/responses.ts';

/** Returns the error from `connectEtcd` when the server responds with `status` and `body`. */
async function connectError(status: number, body: string, options: EtcdOptions = {}): Promise<unknown> {
  const fetch = async (): Promise<Response> => new Response(body, { status });
  return connectEtcd({ fetch, ...options }).catch((error: unknown) => error);
}

describe('a server that is not etcd', () => {
  it.each([
    ['an HTML page', 200, '<html></html>'],
    ['a 404 page', 404, '404 page not found'],
    ['a TLS-required error', 400, 'Client sent an HTTP request to an HTTPS server.'],
    ['JSON without a header', 200, '{"kvs":[]}'],
    ['a number', 200, '5'],
    ['null', 200, 'null'],
    ['fields of the wrong type', 200, '{"header":{"revision":"x"},"kvs":5}'],
    ['an envelope with a header of its own', 200, '{"header":{"status":"maintenance"}}'],
    ['a header that is null', 200, '{"header":null}'],
  ])('causes a `wrong-server` error that includes the URL when it returns %s', async (_, status, body) => {
    const error = await connectError(status, body);
    expect(error).toMatchObject({ code: 'wrong-server', outcome: 'failed' });
    expect((error as Error).message).toContain('http://127.0.0.1:2379/v3/kv/range');
  });

  it('does not confirm a delete with an answer that has no results', async () => {
    await using store = await connectEtcd({ fetch: async () => Response.json({ header: { revision: '1' } }) });
    await expect(store.delete('a')).rejects.toMatchObject({ code: 'wrong-server' });
  });

  /** Mimics Node.js `fetch`, with SSH on port 22 and etcd on all other ports. */
  const fetch: Fetch = async (url) => {
    if (!url.includes(':22/')) return Response.json({ header: { revision: '1' } });
    const cause = new Error('Response does not match the HTTP/1.1 protocol (Expected HTTP/, RTSP/ or ICE/)');
    throw new TypeError('fetch failed', { cause });
  };

  it('has its response body quoted in the error message', async () => {
    expect(await connectError(400, 'not\nhere')).toMatchObject({ message: expect.stringContaining('400: not here') });
  });

  it('causes a `wrong-server` error that includes the URL when it does not speak HTTP', async () => {
    const refused = { code: 'wrong-server', message: expect.stringContaining('http://127.0.0.1:22 ') };
    await expect(connectEtcd({ endpoints: '127.0.0.1:22', fetch })).rejects.toMatchObject(refused);
  });

  it('is skipped for the next endpoint when it does not speak HTTP', async () => {
    await using store = await connectEtcd({ endpoints: ['127.0.0.1:22', '127.0.0.1:2379'], fetch });
    expect(await store.get('a')).toBeNull();
  });
});

describe('an etcd error response', () => {
  const failure = (code: number, message: string): string => JSON.stringify({ error: message, message, code });

  it.each([
    ['no user', 400, failure(3, 'etcdserver: user name is empty'), 'unauthorized', 'failed'],
    ['a missing role', 403, failure(7, 'etcdserver: permission denied'), 'unauthorized', 'failed'],
    ['no leader', 503, failure(14, 'etcdserver: no leader'), 'unavailable', 'unknown'],
    ['no space', 429, failure(8, 'etcdserver: mvcc: database space exceeded'), 'unavailable', 'failed'],
    ['a large request', 400, failure(3, 'etcdserver: request is too large'), 'too-large', 'failed'],
    ['a proxy without upstream servers', 502, '<html></html>', 'unavailable', 'unknown'],
    ["a proxy's rate limit", 429, 'slow down', 'unavailable', 'failed'],
    ['a proxy that requires a login', 401, '<html></html>', 'unauthorized', 'failed'],
    ["a proxy's size limit", 413, '', 'too-large', 'failed'],
    ["a proxy's request timeout", 408, '', 'unavailable', 'failed'],
    ['a client certificate with a CommonName', 400, 'CommonName of client', 'unauthorized', 'failed'],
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
    [
      'the error format of etcd 3.7',
      403,
      '{"code":7,"message":"permission denied","details":[]}',
      'unauthorized',
      'failed',
    ],
    ['the error format of streams', 503, '{"error":{"grpc_code":14,"message":"no leader"}}', 'unavailable', 'unknown'],
  ])('maps to an error code and an outcome: %s', async (_, status, body, code, outcome) => {
    expect(await connectError(status, body)).toMatchObject({ code, outcome });
  });
});

describe('connectEtcd', () => {
  it.each([
    ['endpoints', { endpoints: [] }],
    ['endpoints', { endpoints: 'http://user:password@server' }],
    ['endpoints', { endpoints: 'http://server/?a' }],
    ['endpoints', { endpoints: 'http://' }],
    ['username', { password: 'secret' }],
    ['password', { username: 'root' }],
    ['callTimeoutMs', { callTimeoutMs: 0 }],
  ])('rejects an invalid %s option', async (option, options) => {
    expect(await connectError(200, '{}', options as EtcdOptions)).toMatchObject({ code: 'invalid-option', option });
  });

  it('accepts endpoints without `http://` or with a trailing slash', async () => {
    const urls: string[] = [];
    const fetch = async (url: string): Promise<Response> => {
      urls.push(url);
      return Response.json({ header: { revision: '1' } });
    };
    for (const endpoints of ['server:2379', 'https://server/etcd/']) await connectEtcd({ endpoints, fetch });
    expect(urls).toEqual(['http://server:2379/v3/kv/range', 'https://server/etcd/v3/kv/range']);
  });
});

it('a large listing is read in pages, all at the same revision', async () => {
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

  it('the store adopts the new cluster id', async () => {
    const { header, store } = await open();
    header.cluster_id = '2';
    await store.get('a');
    expect(store.cluster).toBe('2');
  });

  it('the store reports a revision rollback, even if the cluster id is unchanged', async () => {
    const { header, reported, store } = await open();
    header.revision = '3';
    await store.get('a');
    expect(reported).toMatchObject([{ code: 'went-back' }]);
  });
});

it("`refusedWatchError` derives the error code from etcd's cancel reason", () => {
  expect(refusedWatchError('rpc error: code = PermissionDenied desc = denied').code).toBe('unauthorized');
  expect(refusedWatchError('no leader').code).toBe('unavailable');
});

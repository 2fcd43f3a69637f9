import { once } from 'node:events';
import { createServer, setGlobalProxyFromEnv } from 'node:http';
import { createSecureServer } from 'node:http2';
import { connect, type AddressInfo, type Server, type Socket } from 'node:net';
import { devNull } from 'node:os';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectConsul } from 'quorate/coordination/consul';
import { connectEtcd } from 'quorate/coordination/etcd';
import { balancedFetch, type BalancedFetchOptions } from 'quorate/http';
import { platformFetch } from '../../../src/engines/client/platform-fetch.ts';
import { download } from '../../../src/tools/supervisor/agent/archive.ts';
import { Authority } from '../../transport/certificates.ts';

const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');
const authority = await Authority.create('test');
const { cert, key } = await authority.identity('localhost');

async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, 'localhost'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

/** Starts a trusted server that prefers HTTP/2. It redirects `/old`, and never answers `/hang`. */
async function serve() {
  const trusted = getCACertificates();
  setDefaultCACertificates([authority.pem]);
  onTestFinished(() => setDefaultCACertificates(trusted));
  const versions: string[] = [];
  const server = createSecureServer({ cert, key, allowHTTP1: true }, (request, response) => {
    versions.push(request.httpVersion);
    if (request.url === '/old') response.writeHead(307, { location: '/' });
    if (request.url !== '/hang') response.end(request.httpVersion);
  });
  const port = await listen(server);
  return { server, port, url: `https://localhost:${port}`, versions };
}

function balance(url: string, options?: Partial<BalancedFetchOptions>) {
  const api = balancedFetch({ servers: [url], ...options });
  onTestFinished(() => api.close());
  return api;
}

function replaceFetch(replacement: typeof fetch): void {
  const spy = vi.spyOn(globalThis, 'fetch').mockImplementation(replacement);
  onTestFinished(() => spy.mockRestore());
}

/** Sets the global dispatcher as `setGlobalDispatcher` from undici does, and returns the previous value. */
function replaceDispatcher(dispatcher: object | undefined): object {
  const previous = Reflect.get(globalThis, GLOBAL_DISPATCHER) as object;
  Reflect.set(globalThis, GLOBAL_DISPATCHER, dispatcher);
  onTestFinished(() => void Reflect.set(globalThis, GLOBAL_DISPATCHER, previous));
  return previous;
}

const textOf = async (response: Promise<Response>): Promise<string> => (await response).text();

describe('with a server that prefers HTTP/2', () => {
  it('plain `fetch` uses HTTP/2', async () => {
    expect(await textOf(fetch((await serve()).url))).toBe('2.0');
  });

  it.each<[string, (url: string) => Promise<unknown>]>([
    ['`balancedFetch`', (url) => textOf(balance(url).fetch('/'))],
    ['`balancedFetch` given the global `fetch`', (url) => textOf(balance(url, { fetch }).fetch('/'))],
    ['a redirected POST', (url) => textOf(balance(url).fetch('/old', { method: 'POST', body: 'a' }))],
    ['a `Request`', (url) => textOf(balance(url, { origin: 'http://api' }).fetch(new Request('http://api/')))],
    ['a health check', (url) => balance(url, { checks: { path: '/' } }).ready()],
    ['the etcd client', (endpoints) => connectEtcd({ endpoints })],
    ['the etcd client given the global `fetch`', (endpoints) => connectEtcd({ endpoints, fetch })],
    ['the Consul client', (endpoints) => connectConsul({ endpoints })],
    ["the supervisor's download", (url) => download({ url, sha256: '' }, devNull, new AbortController().signal)],
  ])('%s uses HTTP/1.1', async (_, send) => {
    const { url, versions } = await serve();
    await send(url).catch(() => {}); // some clients reject the response
    expect(new Set(versions)).toEqual(new Set(['1.1']));
  });

  it('an aborted request closes its connection, which may be dead', async () => {
    const { server, url } = await serve();
    const controller = new AbortController();
    const connected = once(server, 'secureConnection');
    const failed = expect(balance(url).fetch('/hang', { signal: controller.signal })).rejects.toThrow('given up');
    await once(server, 'request');
    const [socket] = (await connected) as [Socket];
    controller.abort(new Error('given up'));
    await failed;
    await expect.poll(() => socket.destroyed).toBe(true);
  });
});

describe('platformFetch', () => {
  it("sends HTTP/1.1 through the program's global proxy", async () => {
    const { url, port } = await serve();
    const tunnels: unknown[] = [];
    const proxy = createServer().on('connect', (request, socket) => {
      tunnels.push(request.url);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      const upstream = connect(port, 'localhost').on('error', () => {});
      socket.pipe(upstream).pipe(socket.on('error', () => {}));
    });
    onTestFinished(setGlobalProxyFromEnv({ https_proxy: `http://localhost:${await listen(proxy)}` }));
    expect([await textOf(platformFetch(url)), tunnels]).toEqual(['1.1', [`localhost:${port}`]]);
  });

  it("uses the caller's `dispatcher` unchanged", async () => {
    const { url } = await serve();
    const init = { dispatcher: Reflect.get(globalThis, GLOBAL_DISPATCHER) as object } as RequestInit;
    expect(await textOf(balance(url).fetch('/', init))).toBe('2.0');
  });

  it('lets a `MockAgent` match the body of a request', async () => {
    const { url } = await serve();
    const dispatch = vi.fn(() => expect.unreachable());
    replaceDispatcher({ isMockActive: true, dispatch });
    await platformFetch(url, { method: 'POST', body: 'a' }).catch(() => {});
    expect(dispatch).toHaveBeenCalledWith(expect.objectContaining({ body: 'a' }), expect.anything());
  });

  it('passes no dispatcher where the global one is missing, as in browsers and in Jest', async () => {
    replaceDispatcher(undefined);
    replaceFetch(async (_, init) => Response.json('dispatcher' in init!));
    expect(await textOf(platformFetch('https://localhost/', {}))).toBe('false');
  });

  it('calls a replacement of the global `fetch` with equal arguments', async () => {
    replaceFetch(async () => new Response());
    await platformFetch('https://localhost/', { method: 'PUT' });
    expect(fetch).toHaveBeenCalledExactlyOnceWith('https://localhost/', { method: 'PUT' });
  });

  it('works with a global `fetch` whose handlers have version 1 of the interface, as in undici 6', async () => {
    const { url, versions } = await serve();
    replaceFetch((_, init) => {
      const { promise, resolve, reject } = Promise.withResolvers<Response>();
      const { dispatcher } = init as { dispatcher: { dispatch(options: object, handler: object): void } };
      const handler = { onConnect() {}, onHeaders() {}, onData() {}, onError: reject };
      dispatcher.dispatch(
        { origin: url, path: '/', method: 'GET' },
        { ...handler, onComplete: () => resolve(new Response()) },
      );
      return promise;
    });
    await platformFetch(url);
    expect(versions).toEqual(['1.1']);
  });

  it('does not override the default dispatcher of a wrapper around `fetch`', async () => {
    replaceFetch(async (_, init) => Response.json({ dispatcher: 'proxy', ...init }));
    expect(await textOf(platformFetch('https://localhost/'))).toBe('{"dispatcher":"proxy"}');
  });

  it('passes its dispatcher through the `fetch` of Next.js, which copies `init`', async () => {
    replaceFetch(async (_, init) => Response.json(Object.keys({ ...init })));
    Object.assign(globalThis.fetch, { __nextPatched: true });
    expect(await textOf(platformFetch('https://localhost/'))).toBe('["dispatcher"]');
  });

  it('lets a wrapper around `fetch` assign its own dispatcher', async () => {
    replaceFetch(async (_, init) =>
      Response.json(Reflect.get(Object.assign(init!, { dispatcher: 'proxy' }), 'dispatcher')),
    );
    expect(await textOf(platformFetch('https://localhost/'))).toBe('"proxy"');
  });

  it("does not modify the caller's `init`", async () => {
    replaceFetch(async () => new Response());
    const init = { method: 'PUT' };
    await platformFetch('https://localhost/', init);
    expect(Reflect.ownKeys(init)).toEqual(['method']);
  });
});

describe('the `fetch` option', () => {
  it('keeps the global `fetch` that it was given, even if the global is replaced later', async () => {
    const api = balance((await serve()).url, { fetch });
    replaceFetch(async () => new Response('replaced'));
    expect(await textOf(api.fetch('/'))).not.toBe('replaced');
  });

  it('passes no dispatcher to a custom function, which may have its own', async () => {
    const api = balance('https://localhost', { fetch: async (_, init) => Response.json('dispatcher' in init!) });
    expect(await textOf(api.fetch('/'))).toBe('false');
  });
});

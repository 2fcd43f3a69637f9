import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { isQuorateError, systemClock } from '../../../src/entries/core.ts';
import { openReplicaRouter, type ReplicaRouter } from '../../../src/entries/replicas.ts';
import { defineService, implement, method, rpcClient, rpcServer, type } from '../../../src/entries/rpc.ts';
import { Session } from '../../../src/entries/session-token.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { fakeCluster } from './fake-cluster.ts';

/** Opens two routers, standing in for two processes. Replica `c` receives every write, and replica `b` none. */
async function openTwoRouters(): Promise<ReplicaRouter[]> {
  const { a, c, servers } = fakeCluster(systemClock);
  a.onStatement = () => c.catchUp(a);
  const routers = await Promise.all(
    [1, 2].map(() => openReplicaRouter({ servers, maxFallbacks: 0, maxLagMs: Infinity, timeoutMs: 60_000 })),
  );
  for (const router of routers) onTestFinished(() => router.close());
  return routers;
}

async function work(router: ReplicaRouter, session: Session, isWrite: boolean): Promise<string> {
  if (isWrite) return router.write((query) => query('WRITE').then(() => 'written'), { session });
  return router.read(async (query, server) => `${server} has ${String((await query('READ'))[0]!['writes'])}`, {
    session,
  });
}

/** The request handler from the guide. */
async function handleRequest(router: ReplicaRouter, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const cookie = (name: string) => new RegExp(`(?:^|; )${name}=([^;]*)`).exec(request.headers.cookie ?? '')?.[1];
  const setCookie = (name: string, token: string, more = ''): unknown =>
    response.appendHeader('set-cookie', `${name}=${encodeURIComponent(token)}; Path=/; HttpOnly${more}`);
  try {
    const session = router.session(cookie('seen'));
    session.receive(router.session(cookie('wrote')).token);
    const body = await work(router, session, request.method === 'POST').finally(() => {
      if (request.method === 'POST') setCookie('wrote', session.token, '; Max-Age=60');
    });
    setCookie('seen', session.token);
    response.end(body);
  } catch (error) {
    const isBadToken = ['malformed', 'wrong-cluster', 'session-lost'].some((code) => isQuorateError(error, code));
    if (isBadToken) for (const name of ['seen', 'wrote']) setCookie(name, '');
    response.writeHead(isBadToken ? 409 : 503).end();
  }
}

async function serveHttp(router: ReplicaRouter): Promise<string> {
  const server = createServer((request, response) => void handleRequest(router, request, response)).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The Cookie header that a browser sends after these responses. */
function cookieOf(...responses: readonly Response[]): string {
  const pairs = responses.flatMap(({ headers }) => headers.getSetCookie()).map((line) => line.split(';')[0]!);
  return [...new Map(pairs.map((pair) => [pair.split('=')[0], pair])).values()].join('; ');
}

describe('a session token', () => {
  it('travels in a cookie from one process to another', async () => {
    const urls = await Promise.all((await openTwoRouters()).map(serveHttp));
    let cookie = '';
    for (let writes = 2; writes < 10; writes++) {
      cookie = cookieOf(await fetch(urls[0]!, { method: 'POST', headers: { cookie } }));
      const response = await fetch(urls[1]!, { headers: { cookie: `theme=dark; ${cookie}` } });
      expect(await response.text()).toBe(`c has ${writes}`);
      cookie = cookieOf(response);
    }
  });

  it('still covers a write when the response to an earlier read arrives late', async () => {
    const [router] = (await openTwoRouters()) as [ReplicaRouter];
    const url = await serveHttp(router);
    const late = await fetch(url);
    const cookie = cookieOf(await fetch(url, { method: 'POST' }), late);
    const reads = Array.from({ length: 20 }, async () => (await fetch(url, { headers: { cookie } })).text());
    expect(new Set(await Promise.all(reads))).toEqual(new Set(['c has 2']));
  });

  it.each(['%', 'x'.repeat(8000), '1:db.p.7001.1=0.99999999', '1:db.p.5.1=0.1'])(
    'is cleared from the cookies if it is invalid: %#',
    async (token) => {
      const response = await fetch(await serveHttp((await openTwoRouters())[0]!), {
        headers: { cookie: `seen=${token}` },
      });
      expect([response.status, cookieOf(response)]).toEqual([409, 'seen=; wrote=']);
    },
  );

  it("travels in an RPC's metadata, and returns in its output", async () => {
    const notes = defineService('notes', {
      run: method({ input: type<boolean>(), output: type<{ value: string; token: string }>() }),
    });
    const network = new MemoryNetwork();
    const [writer, reader] = (await openTwoRouters()).map((router, at) => {
      const handlers = implement(notes, {
        async run(isWrite, { metadata }) {
          const session = router.session(metadata['session']);
          return { value: await work(router, session, isWrite), token: session.token };
        },
      });
      const server = rpcServer({ services: [handlers] });
      server.listen(network.transport(`server-${at}`));
      const client = rpcClient({ transport: network.transport(`client-${at}`), servers: [`server-${at}`] });
      onTestFinished(() => client.close().then(() => server.close()));
      return client.service(notes);
    });
    const session = new Session();
    for (let writes = 2; writes < 10; writes++) {
      session.receive((await writer!.run(true, { metadata: { session: session.token } })).token);
      const { value, token } = await reader!.run(false, { metadata: { session: session.token } });
      expect(value).toBe(`c has ${writes}`);
      session.receive(token);
    }
  });
});

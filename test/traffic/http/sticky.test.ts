import { once } from 'node:events';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LeastConnections } from 'quorate/balancer';
import { ConnectionLimits } from 'quorate/balancer/layers';
import { balancedFetch, type BalancedFetchOptions, type StickyBy, type StickyOptions } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';
import { catchWarnings } from '../../support/warnings.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { fakeFetch } from './fake-fetch.ts';
import { ProxyFixture } from './proxy-fixture.ts';

const SECRET = 'a secret of sixteen bytes';

type Fields = Record<string, string>;
type Options = Pick<BalancedFetchOptions, 'sticky' | 'balancer' | 'clock' | 'ejection'>;

/** Servers a, b and c, which answer with their names. `script` holds the statuses and headers of the next responses. */
async function startServers() {
  const script: [status: number, headers?: OutgoingHttpHeaders][] = [];
  const start = (name: string) =>
    SmallServer.http((_, response) => {
      const [status, headers] = script.shift() ?? [200];
      response.writeHead(status, { connection: 'close', ...headers }).end(name);
    });
  const byName: Record<string, SmallServer> = { a: await start('a'), b: await start('b'), c: await start('c') };
  return { script, byName, servers: Object.values(byName) };
}

async function start(kind: string, options: Options) {
  const scene = await startServers();
  const proxy = kind === 'reverseProxy' ? await ProxyFixture.start(scene.servers, options as object) : undefined;
  const api = balancedFetch({
    servers: scene.servers.map(({ node }) => node),
    random: () => 0,
    ...(!proxy && options),
  });
  onTestFinished(() => api.close());
  const send = (headers: Fields = {}, redirect: 'manual' | 'follow' = 'manual') =>
    proxy ? fetch(`http://127.0.0.1:${proxy.port}`, { headers, redirect }) : api.fetch('/', { headers, redirect });
  const ask = async (headers?: Fields) => await (await send(headers)).text();
  return { ...scene, send, ask };
}

describe.each(['reverseProxy', 'balancedFetch'])('%s', (kind) => {
  describe.each<[string, StickyBy & StickyOptions, (id: string) => OutgoingHttpHeaders, (id: string) => Fields]>([
    ['header', { header: 'Session-Id', learn: true }, (id) => ({ 'SESSION-ID': id }), (id) => ({ 'session-id': id })],
    [
      'cookie',
      { cookie: 'SID', learn: true },
      (id) => ({
        'set-cookie': ['SID=; Path=/old; Expires=Thu, 01 Jan 1970 00:00:00 GMT', `SID=${id}; Path=/`, 'x=1'],
      }),
      (id) => ({ cookie: `x=1; SID=${id}` }),
    ],
  ])('with a %s that it learns', (_, sticky, issue, present) => {
    const ids = [...'0123456789'];

    it.each([200, 302, 401])('binds an id to the server that issued it with status %i', async (status) => {
      const { script, ask } = await start(kind, { sticky });
      for (const id of ids) {
        script.push([status, issue(id)]);
        const issuer = await ask();
        expect(await ask(present(id))).toBe(issuer);
      }
    });

    it('binds an id to the server that answered the retry', async () => {
      const { script, ask } = await start(kind, { sticky, ejection: false });
      for (const id of ids) {
        script.push([503, issue(id)], [200, issue(id)]);
        const issuer = await ask();
        expect(await ask(present(id))).toBe(issuer);
      }
    });

    it('keeps the old and the new id on the server after a rotation', async () => {
      const { script, ask } = await start(kind, { sticky });
      const issuer = await ask(present('unknown'));
      for (const id of ids) {
        script.push([200, issue(id)]);
        await ask(present('unknown'));
        expect([await ask(present(id)), await ask(present('unknown'))]).toEqual([issuer, issuer]);
      }
    });

    it('ignores an id that the server of a retry echoes', async () => {
      const { script, ask } = await start(kind, { sticky });
      script.push([200, issue('1')], [503], [200, issue('1')]);
      const issuer = await ask();
      expect(await ask(present('1'))).not.toBe(issuer);
      expect(await ask(present('1'))).toBe(issuer);
    });

    it('sets no cookie of its own', async () => {
      expect((await (await start(kind, { sticky })).send()).headers.has('set-cookie')).toBe(false);
    });
  });

  describe('with a sticky header', () => {
    const user = { 'x-user': 'ada' };
    const sticky = { header: 'x-user' };

    it('learns nothing by default', async () => {
      const { script, ask } = await start(kind, { sticky });
      const home = await ask(user);
      for (let i = 0; i < 3; i++) {
        script.push([200, user]);
        await ask();
        expect(await ask(user)).toBe(home);
      }
    });

    it('retries a stray 503 without moving the session', async () => {
      const { script, ask } = await start(kind, { sticky });
      const home = await ask(user);
      script.push([503]);
      expect(await ask(user)).not.toBe(home);
      expect(await ask(user)).toBe(home);
    });

    it('moves a session whose server cannot be reached', async () => {
      const { byName, ask } = await start(kind, { sticky });
      const home = await ask(user);
      await byName[home]!.die();
      const moved = await ask(user);
      await byName[home]!.start();
      expect(await ask(user)).toBe(moved);
    });

    it.each(['another', 'refuse'] as const)('starts a session where its retry succeeds, with %s', async (mode) => {
      const { script, ask } = await start(kind, { sticky: { ...sticky, learn: true, whenUnavailable: mode } });
      script.push([503]);
      const first = await ask(user);
      expect([script, await ask(user)]).toEqual([[], first]);
    });

    it("does not retry a session's request elsewhere with `whenUnavailable: 'refuse'`", async () => {
      const { script, ask, send } = await start(kind, {
        sticky: { ...sticky, learn: true, whenUnavailable: 'refuse' },
      });
      await ask(user);
      script.push([503]);
      expect((await send(user)).status).toBe(503);
    });

    it('keeps a burst on the server of its session', async () => {
      const balancer = new ConnectionLimits(new LeastConnections(), { maxPerNode: 1 });
      const { ask } = await start(kind, { balancer, sticky: { ...sticky } });
      expect(new Set(await Promise.all(Array.from({ length: 9 }, () => ask(user)))).size).toBe(1);
    });
  });
});

describe('balancedFetch with `learn`', () => {
  it('binds an id to the server that a redirect led to', async () => {
    const { script, byName, ask, send } = await start('balancedFetch', { sticky: { header: 'id', learn: true } });
    for (const id of '012345') {
      script.push([307, { location: `http://${byName['c']!.node}/` }], [200, { id }]);
      await (await send({}, 'follow')).text();
      expect(await ask({ id })).toBe('c');
    }
  });

  it('does not bind the value of another cookie', async () => {
    const { script, ask } = await start('balancedFetch', { sticky: { cookie: 'SID', learn: true } });
    const home = await ask({ cookie: 'SID=1' });
    for (let i = 0; i < 3; i++) {
      script.push([200, { 'set-cookie': 'visits=1' }]);
      await ask();
      expect(await ask({ cookie: 'SID=1' })).toBe(home);
    }
  });

  it('keeps a session beyond `idleMs` only while it has an open request', async () => {
    const clock = new VirtualClock();
    const { fetch, sent } = fakeFetch(() => 200);
    const sticky = { header: 'id', learn: true, idleMs: 1000 };
    await using api = balancedFetch({ servers: ['a', 'b'], balancer: new LeastConnections(), sticky, fetch, clock });
    const send = () => api.fetch('/', { headers: { id: '1' } });
    const stream = await send();
    clock.advance(2000);
    await (await send()).text();
    await stream.text();
    clock.advance(1000);
    await (await send()).text();
    expect(sent.map(({ server }) => server === sent[0]!.server)).toEqual([true, true, false]);
  });
});

describe('reverseProxy', () => {
  it('learns an id from the response to an upgrade', async () => {
    const { servers, byName } = await startServers();
    for (const [name, server] of Object.entries(byName)) {
      const head = `HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: chat\r\nServer: ${name}\r\nSet-Cookie: io=`;
      server.onUpgrade(({ url }, socket) => socket.end(`${head}${url}\r\n\r\n`));
    }
    const bench = await ProxyFixture.start(servers, { sticky: { cookie: 'io', learn: true } });
    for (const id of '012345') {
      const request = bench.open({ path: `/${id}`, headers: { connection: 'Upgrade', upgrade: 'chat' } }).end();
      const [response, socket] = (await once(request, 'upgrade')) as [IncomingMessage, Socket];
      socket.destroy();
      expect((await bench.ask({ headers: { cookie: `io=/${id}` } })).body).toBe(response.headers['server']);
    }
  });

  describe('with a cookie of its own', () => {
    async function startSession() {
      const scene = await start('reverseProxy', { sticky: { cookie: 'SRV', secret: SECRET } as StickyBy });
      const ask = async (cookie = '') => {
        const response = await scene.send({ cookie });
        return { by: await response.text(), cookie: response.headers.get('set-cookie')?.split(';')[0] };
      };
      return { ...scene, ask, first: await ask() };
    }

    it('retries a stray 503 without changing the cookie', async () => {
      const { script, ask, first } = await startSession();
      script.push([503]);
      expect(await ask(first.cookie)).toEqual({ by: expect.not.stringMatching(first.by), cookie: undefined });
    });

    it('starts a session where its retry succeeds', async () => {
      const { script, ask } = await startSession();
      script.push([503]);
      const { by, cookie } = await ask();
      expect((await ask(cookie)).by).toBe(by);
    });

    it('moves a session whose server cannot be reached', async () => {
      const { byName, ask, first } = await startSession();
      await byName[first.by]!.die();
      const { by, cookie } = await ask(first.cookie);
      expect(await ask(cookie)).toEqual({ by, cookie: undefined });
    });
  });

  it.each([
    [{ header: 'x-user', maxLifeMs: 5000 }, 'maxLifeMs'],
    [{ cookie: 'SID', learn: true, secure: true }, 'secure'],
    [{ cookie: 'SRV', secret: SECRET, maxSessions: 5 }, 'maxSessions'],
  ])('warns of an option that does not apply to %j', async (sticky, option) => {
    const warnings = catchWarnings();
    await ProxyFixture.start([], { sticky });
    expect(warnings).toMatchObject([{ message: expect.stringContaining(option) }]);
  });
});

import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { processHolds } from '../../src/core/waiting/process-hold.ts';
import type { StreamTransport } from '../../src/entries/transport/websocket/node.ts';
import { nextTurn } from '../support/next-turn.ts';
import { spinUntil } from '../support/until.ts';
import { controlFramesIn, frame, helloFrame, LOOPBACK, untilRefused } from './stream-bench.ts';
import { watch } from './transport-suite.ts';
import { authority, bench, wsOptions } from './websocket-setup.ts';

const secret = 'a secret of twenty-seven bytes';
const notAdmitted = { code: 'connection-refused', reason: 'not-admitted' };

afterEach(bench.reset);

/** Admits the ids of the user that the URL's token names. */
function admitByToken({ url }: IncomingMessage, id: string): boolean {
  return new URL(url!, 'ws://a').searchParams.get('token') === `of-${id.split('/')[0]}`;
}

function addressOf(server: StreamTransport, user: string): string {
  return `${server.address}?token=of-${user}`;
}

function openPage(id: string, server: StreamTransport, user: string, options: object = {}): Promise<StreamTransport> {
  const addresses = { [server.id]: addressOf(server, user) };
  return bench.node(id, { listen: null, addresses, reconnectMaxMs: 10, onError() {}, ...options });
}

/** An `admit` whose calls the test answers. */
function manualAdmit() {
  const calls: PromiseWithResolvers<boolean>[] = [];
  const admit = (): Promise<boolean> => calls[calls.push(Promise.withResolvers<boolean>()) - 1]!.promise;
  const call = async (index: number): Promise<PromiseWithResolvers<boolean>> => {
    await spinUntil(() => calls.length > index);
    return calls[index]!;
  };
  return { admit, call };
}

describe.each(['its own port', 'a shared server'])('`admit` on %s', (where) => {
  it.each(['nothing', 'a secret', 'TLS'])('ties an id to its user, with %s', async (protection) => {
    const isShared = where === 'a shared server';
    const tls = protection === 'TLS' ? await authority.identity('a') : undefined;
    const security = {
      ...(protection === 'a secret' && { secret }),
      ...(tls && { tls: { ca: tls.ca, clientCertificates: false } }),
    };
    const server = tls ? createSecureServer({ ...tls }) : createServer();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const admit = vi.fn(admitByToken);
    const serverTls = tls && { tls: { ...tls, clientCertificates: false } };
    const a = await bench.node('a', {
      ...security,
      ...serverTls,
      admit,
      listen: isShared ? { server } : LOOPBACK,
    } as object);
    const atA = watch(a.channel('c'));
    const tabs = [await openPage('ann/1', a, 'ann', security), await openPage('ann/2', a, 'ann', security)];
    for (const tab of tabs) await tab.connected('a');
    expect(admit).toHaveBeenCalledTimes(2);

    const other = await openPage('ann/1', a, 'bob', security);
    await expect(other.connected('a')).rejects.toMatchObject(notAdmitted);
    for (const tab of tabs) tab.channel('c').send('a', null);
    await atA.count(2);
    expect(atA.messages.map(({ from }) => from).sort()).toEqual(['ann/1', 'ann/2']);
    expect([...atA.peerEvents].sort()).toEqual(['ann/1 up', 'ann/2 up']);
    server.close();
  });
});

describe('a page that is not admitted', () => {
  it('shows the problem, reports it once, and connects after it gets a valid token', async () => {
    const [onError, atServer] = [vi.fn(), vi.fn()];
    const a = await bench.node('a', wsOptions({ admit: admitByToken, onError: atServer }));
    const page = await openPage('ann/1', a, 'nobody', { onError });
    await untilRefused(page, 'not-admitted', 3);
    expect(page.status().peers[0]!.problem).toEqual({
      reason: 'refused',
      message: 'it does not admit this node',
      remedy: expect.stringContaining('cookie or token'),
    });
    expect(onError.mock.calls).toEqual([[expect.objectContaining(notAdmitted)]]);
    expect([a.status().peers, atServer.mock.calls]).toEqual([[], []]);
    page.setAddress('a', addressOf(a, 'ann'));
    await page.connected('a');
    expect(page.status().peers[0]!.problem).toBeUndefined();
  });

  it('keeps waiting in `connected` if the refused attempt began before the call, as before a login', async () => {
    const { admit, call } = manualAdmit();
    const page = await openPage('ann/1', await bench.node('a', wsOptions({ admit })), 'ann');
    const beforeLogin = await call(0);
    const connected = page.connected('a');
    beforeLogin.resolve(false);
    (await call(1)).resolve(true);
    await connected;
  });

  it('keeps waiting in `connected` for another server, and after any other refusal', async () => {
    const a = await bench.node('a', wsOptions({ admit: () => false }));
    const b = await bench.node('b', { cluster: 'another' });
    const page = await openPage('ann/1', a, 'ann');
    page.setAddress('b', b.address);
    const connected = page.connected('b');
    await Promise.all([untilRefused(page, 'not-admitted', 3), untilRefused(page, 'refused-by-peer', 3)]);
    page.setAddress('b', (await bench.node('b')).address);
    await connected;
  });

  it.each([undefined, 1, 'true', {}])('is one for which `admit` returns %j', async (answer) => {
    const page = await openPage('x', await bench.node('a', wsOptions({ admit: () => answer as never })), 'x');
    await expect(page.connected('a')).rejects.toMatchObject(notAdmitted);
  });

  it('is logged once per host, whatever ids it claims, and without its token', async () => {
    const onConnectionProblem = vi.fn();
    const a = await bench.node('a', wsOptions({ admit: admitByToken, onConnectionProblem }));
    for (const id of ['x', 'y', 'z']) await expect((await openPage(id, a, 'ann')).connected('a')).rejects.toThrow();
    expect(onConnectionProblem.mock.calls).toEqual([[expect.objectContaining(notAdmitted)]]);
    expect(String(onConnectionProblem.mock.calls[0])).not.toContain('of-ann');
  });

  it('does not change the status of a server whose id it claims', async () => {
    const a = await bench.node('a', wsOptions({ admit: admitByToken }));
    const b = await bench.node('b');
    const address = addressOf(b, 'a');
    await b.close();
    a.setAddress('b', address);
    await spinUntil(() => a.status().peers[0]!.problem !== undefined);
    for (const cluster of ['test', 'another']) {
      const bare = await bench.dial(a);
      bare.write(helloFrame({ id: 'b', cluster }));
      await spinUntil(() => {
        expect(a.status().peers).toMatchObject([{ connected: false, problem: { reason: 'not-listening' } }]);
        return bare.received.length > 0;
      });
    }
    expect(a.status().refused).toEqual({ 'not-admitted': 1, cluster: 1 });
    expect(a.status().peers[0]!.problem!.message).toBe(`nothing listens at ${b.address}`); // without the token
  });
});

describe('`admit`', () => {
  it('sees servers that dial each other', async () => {
    const open = (id: string): Promise<StreamTransport> => bench.node(id, wsOptions({ admit: admitByToken }));
    const [a, b] = [await open('a'), await open('b')];
    a.setAddress('b', addressOf(b, 'a'));
    b.setAddress('a', addressOf(a, 'b'));
    await Promise.all([a.connected('b'), b.connected('a')]);
    await expect((await openPage('b', a, 'ann')).connected('a')).rejects.toMatchObject(notAdmitted);
  });

  it('is not called for a peer that fails another check', async () => {
    const admit = vi.fn(() => true);
    const a = await bench.node('a', wsOptions({ admit, secret }));
    await openPage('x', a, 'x', { secret, cluster: 'another' });
    await openPage('y', a, 'y');
    await openPage('z', a, 'z', { secret: `not ${secret}` });
    await Promise.all([
      untilRefused(a, 'cluster'),
      untilRefused(a, 'unauthenticated'),
      untilRefused(a, 'refused-by-peer'),
    ]);
    expect(admit).not.toHaveBeenCalled();
  });

  it.each(['throws', 'rejects'])('that %s is reported once per outage, and the page keeps waiting', async (how) => {
    const [cause, onError, atPage] = [new Error('the database is down'), vi.fn(), vi.fn()];
    let isDown = true;
    const check = (): boolean => {
      if (isDown) throw cause;
      return true;
    };
    const a = await bench.node('a', wsOptions({ admit: how === 'throws' ? check : async () => check(), onError }));
    for (const outage of [1, 2]) {
      isDown = true;
      const page = await openPage(`ann/${outage}`, a, 'ann', { onError: atPage });
      const connected = page.connected('a');
      await untilRefused(page, 'refused-by-peer', 3);
      expect(page.status().peers[0]!.problem!.message).toBe('the reason it gave is: admit-failed');
      expect(onError).toHaveBeenCalledTimes(outage);
      isDown = false;
      await connected;
    }
    expect(onError).toHaveBeenLastCalledWith(expect.objectContaining({ reason: 'admit-failed', cause }));
    expect(atPage).not.toHaveBeenCalled();
  });

  it('that never answers is reported, and its connection is closed, after `handshakeTimeoutMs`', async () => {
    const [{ admit }, onError] = [manualAdmit(), vi.fn()];
    const a = await bench.node('a', wsOptions({ admit, onError, handshakeTimeoutMs: 300 }));
    const bare = await bench.dial(a);
    bare.write(helloFrame());
    await bare.closed;
    await spinUntil(() => onError.mock.calls.length > 0);
    expect(onError.mock.calls).toMatchObject([[{ reason: 'admit-failed', cause: { code: 'timeout' } }]]);
  });

  it('that never answers makes the dialer learn `admit-failed` before the handshake times out', async () => {
    const a = await bench.node('a', wsOptions({ admit: manualAdmit().admit, onError() {}, handshakeTimeoutMs: 50 }));
    const page = await openPage('x', a, 'x');
    await spinUntil(() => page.status().peers[0]!.problem?.message === 'the reason it gave is: admit-failed');
    expect(a.status().peers).toEqual([]);
  });

  it.each([
    ['sends a message', frame(1, Uint8Array.of(1))],
    ['sends another hello', helloFrame({ id: 'y' })],
    ['closes', null],
  ])('admits nothing if the peer %s before the answer', async (_, bytes) => {
    const { admit, call } = manualAdmit();
    const a = await bench.node('a', wsOptions({ admit, onConnectionProblem() {} }));
    const atA = watch(a.channel('c'));
    const page = await openPage('x', a, 'x');
    (await call(0)).resolve(true);
    await page.connected('a');
    const bare = await bench.dial(a);
    bare.write(helloFrame());
    const pending = await call(1);
    if (bytes === null) bare.end(frame(0, Uint8Array.of(0)));
    else bare.write(bytes);
    await bare.closed;
    page.channel('c').send('a', 'before');
    await atA.count(1);
    pending.resolve(true);
    page.channel('c').send('a', 'after');
    await atA.count(2);
    expect([controlFramesIn(bare.received), atA.peerEvents]).toEqual([[], ['x up']]);
  });

  it.each(['resolve', 'reject'] as const)('does not delay `close`, and may %s afterwards', async (settle) => {
    const [{ admit, call }, onError] = [manualAdmit(), vi.fn()];
    const a = await bench.node('a', wsOptions({ admit, onError }));
    await openPage('x', a, 'x');
    const pending = await call(0);
    await a.close();
    pending[settle](true);
    await nextTurn();
    expect([a.status().peers, onError.mock.calls]).toEqual([[], []]);
  });

  it('does not keep the process alive while it is pending', async () => {
    const { admit, call } = manualAdmit();
    const a = await bench.node('a', wsOptions({ admit }));
    const bare = await bench.dial(a);
    const holds = processHolds();
    bare.write(helloFrame());
    await call(0);
    expect(processHolds()).toBeLessThanOrEqual(holds);
  });

  it('leaves no reference to the request of an open connection', async () => {
    let request: WeakRef<IncomingMessage> | undefined;
    const admit = (incoming: IncomingMessage): boolean => Boolean((request = new WeakRef(incoming)));
    const page = await openPage('x', await bench.node('a', wsOptions({ admit })), 'x');
    await page.connected('a');
    await nextTurn(); // a WeakRef keeps its target alive until the current task ends
    setFlagsFromString('--expose-gc');
    (runInNewContext('gc') as () => void)();
    expect(request!.deref() === undefined).toBe(true);
  });

  it.each([null, true])('must be a function, not %j', async (admit) => {
    await expect(bench.node('a', { admit } as object)).rejects.toMatchObject({
      code: 'invalid-option',
      option: 'admit',
    });
  });
});

describe('`disconnect`', () => {
  it('closes the connection of one page, whose redial `admit` then refuses', async () => {
    const users = new Set(['ann', 'bob']);
    const server = await bench.node('a', wsOptions({ admit: (_request, id) => users.has(id) }));
    const pages = await Promise.all([...users].map((user) => openPage(user, server, user)));
    await Promise.all(pages.map((page) => page.connected('a')));
    users.delete('ann');
    server.disconnect('ann');
    expect(server.status().peers.map(({ id }) => id)).toEqual(['bob']);
    await untilRefused(server, 'not-admitted');
  });

  it('ends a handshake that `admit` accepts afterwards', async () => {
    const { admit, call } = manualAdmit();
    const server = await bench.node('a', wsOptions({ admit }));
    await openPage('ann', server, 'ann');
    const first = await call(0);
    server.disconnect('ann');
    first.resolve(true);
    await call(1);
    expect(server.status().peers).toEqual([]);
  });
});

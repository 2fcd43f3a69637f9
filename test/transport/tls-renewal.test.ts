import { createServer } from 'node:http';
import { describe, expect, it } from 'vitest';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import { Authority } from './certificates.ts';
import { fingerprintOf, servedFingerprint } from './renewal-suite.ts';
import { LOOPBACK } from './stream-bench.ts';
import { authority } from './tls-setup.ts';

const next = await Authority.create('the next authority');
const client = { id: 'b', cluster: 'test', listen: null };

describe.each([
  ['TCP', openTcpTransport],
  ['WebSockets', openWebSocketTransport],
])('renewTls over %s', (_, open) => {
  it('applies new certificates to both listening and dialing', async () => {
    await using a = await open({ id: 'a', cluster: 'test', listen: LOOPBACK, tls: await authority.identity('a') });
    await using b = await open({ ...client, tls: await authority.identity('b') });
    const renewed = await next.identity('a');
    a.renewTls(renewed);
    b.renewTls(await next.identity('b'));
    b.setAddress('a', a.address);
    await b.connected('a');
    expect(await servedFingerprint(a)).toBe(fingerprintOf(renewed));
  });

  it('cannot turn client certificates off', async () => {
    await using b = await open({ ...client, tls: await authority.identity('b') });
    expect(() => b.renewTls({ ca: next.pem, clientCertificates: false })).toThrow('tls.cert is undefined');
  });

  it('cannot turn TLS on', async () => {
    await using b = await open(client);
    expect(() => b.renewTls({ ca: next.pem })).toThrow('opened without TLS');
  });
});

it("a transport does not renew the certificates of the user's server", async () => {
  await using b = await openWebSocketTransport({ ...client, listen: { server: createServer() } });
  expect(() => b.renewTls({ ca: next.pem })).toThrow(expect.objectContaining({ code: 'server-not-owned' }));
});

it("a transport on the user's server dials with renewed certificates", async () => {
  const tls = await next.identity('a');
  await using a = await openWebSocketTransport({ id: 'a', cluster: 'test', listen: LOOPBACK, tls });
  const listen = { server: createServer() };
  await using b = await openWebSocketTransport({ ...client, listen, tls: await authority.identity('b') });
  b.renewTls(await next.identity('b'));
  b.setAddress('a', a.address);
  await b.connected('a');
  expect(b.status().peers).toMatchObject([{ connected: true }]);
});

it("`renewTls` needs a certificate for the transport's own server, but not for the user's server", async () => {
  const tls = { ...(await authority.identity('b')), clientCertificates: false };
  const options = { ...client, tls, secret: 'a secret of twenty-seven bytes' };
  await using owning = await openWebSocketTransport({ ...options, listen: LOOPBACK });
  await using sharing = await openWebSocketTransport({ ...options, listen: { server: createServer() } });
  expect(() => owning.renewTls({ ca: next.pem })).toThrow(expect.objectContaining({ code: 'invalid-option' }));
  expect(() => sharing.renewTls({ ca: next.pem })).not.toThrow();
});

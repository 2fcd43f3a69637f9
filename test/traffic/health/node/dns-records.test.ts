import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { dnsEndpoints } from 'quorate/health/node';
import { VirtualClock } from 'quorate/testing';
import { DnsServer } from '../dns-server.ts';

const [SERVFAIL, NXDOMAIN, REFUSED] = [2, 3, 5];

async function serveError(responseCode: number): Promise<string> {
  const socket = createSocket('udp4', (query, { port, address }) => {
    query.writeUInt16BE(0x8180 | responseCode, 2);
    socket.send(query, port, address);
  });
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void socket.close());
  return `127.0.0.1:${socket.address().port}`;
}

/** Resolves with the first list or error. */
function firstResult(servers: string[]): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const source = dnsEndpoints({ name: 'api.test', port: 80, servers, clock: new VirtualClock(), onError: resolve });
    onTestFinished(() => source.close());
    source.next().then(({ value }) => resolve(value), reject);
  });
}

it('`dnsEndpoints` asks the next DNS server in the same round after SERVFAIL or REFUSED', async () => {
  await using working = await DnsServer.listen({ a: ['10.0.0.1'], ttl: 5 });
  const servers = [await serveError(SERVFAIL), await serveError(REFUSED), working.address];
  expect(await firstResult(servers)).toEqual([{ node: '10.0.0.1:80' }]);
});

it('`dnsEndpoints` asks no other DNS server after NXDOMAIN', async () => {
  await using working = await DnsServer.listen({ a: ['10.0.0.1'], ttl: 5 });
  expect(await firstResult([await serveError(NXDOMAIN), working.address])).toMatchObject({ code: 'dns-failed' });
});

it('`dnsEndpoints` reports an error if all DNS servers fail', async () => {
  const servers = [await serveError(SERVFAIL), await serveError(SERVFAIL)];
  expect(await firstResult(servers)).toMatchObject({ cause: { code: 'ESERVFAIL' } });
});

import { once } from 'node:events';
import type { RequestListener, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectConsul } from '../../../src/entries/coordination/consul.ts';
import { connectEtcd } from '../../../src/entries/coordination/etcd.ts';
import { readLines } from '../../../src/services/coordination/requests/fetch.ts';
import { createTlsFetch } from '../../../src/services/coordination/requests/tls-fetch.ts';
import { Authority } from '../../transport/certificates.ts';

const authority = await Authority.create('engines');
const tls = { ...(await authority.identity('client')), servername: 'engine' };

/** Starts an HTTPS server that requires a client certificate. */
async function serve(answer: RequestListener, issuer = authority) {
  const server = createServer({ ...(await issuer.identity('engine')), ca: tls.ca, requestCert: true }, answer);
  const sockets: Socket[] = [];
  server.on('secureConnection', (socket) => sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, sockets };
}

describe.each([
  ['etcd', connectEtcd, '{"header":{"revision":"5"}}'],
  ['Consul', connectConsul, '[]'],
])('%s with tls', (_, connect, body) => {
  const answer: RequestListener = (_, response) => response.setHeader('x-consul-index', 5).end(body);

  it('presents a client certificate, reuses connections, and closes them with the store', async () => {
    const { address, sockets } = await serve(answer);
    const store = await connect({ endpoints: address, tls });
    for (let read = 0; read < 4; read++) expect(await store.get('a')).toBeNull();
    expect(sockets.length).toBeLessThan(3);
    await Promise.all([...sockets.map((socket) => once(socket, 'close')), store.close()]);
  });

  it('trusts an intermediate CA without its root', async () => {
    const issuer = await authority.intermediate('servers');
    await using store = await connect({
      endpoints: (await serve(answer, issuer)).address,
      tls: { ...tls, ca: issuer.pem },
    });
    expect(await store.get('a')).toBeNull();
  });

  it('sends nothing if the certificate does not match `servername`', async () => {
    const connecting = connect({ endpoints: (await serve(answer)).address, tls: { ...tls, servername: 'other' } });
    await expect(connecting).rejects.toMatchObject({
      outcome: 'failed',
      message: expect.stringMatching(/altnames/) as string,
    });
  });

  it('rejects an `http://` endpoint', async () => {
    await expect(connect({ endpoints: 'http://a.invalid', tls: true })).rejects.toThrow(/endpoints.*tls is given/);
  });

  it('rejects a custom `fetch`, which would ignore the certificates', async () => {
    await expect(connect({ endpoints: 'a.invalid', tls, fetch })).rejects.toThrow(/fetch.*left out/);
  });
});

describe('createTlsFetch', () => {
  async function openStream() {
    const responses: ServerResponse[] = [];
    const { address } = await serve((_, response) => responses.push(response) && response.write('first\n'));
    const stop = new AbortController();
    const lines = readLines(await createTlsFetch(tls).fetch(`https://${address}`, { signal: stop.signal }));
    expect((await lines.next()).value).toBe('first');
    return { lines, stop, response: responses[0]! };
  }

  it('closes the response on both sides when the signal aborts', async () => {
    const { lines, stop, response } = await openStream();
    stop.abort();
    await Promise.all([expect(lines.next()).rejects.toThrow(/abort/), once(response, 'close')]);
  });

  it('closes the response when the consumer stops reading', async () => {
    const { lines, response } = await openStream();
    await Promise.all([once(response, 'close'), lines.return()]);
    expect(response.destroyed).toBe(true);
  });

  it('throws when the response is truncated', async () => {
    const { lines, response } = await openStream();
    response.destroy();
    await expect(lines.next()).rejects.toMatchObject({ code: 'ECONNRESET' });
  });

  it('rejects a key that does not match the certificate', async () => {
    const { key } = await authority.identity('engine');
    expect(() => createTlsFetch({ ...tls, key })).toThrow(/tls.*its matching, unencrypted key/);
  });
});

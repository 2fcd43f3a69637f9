import { once } from 'node:events';
import { createServer as createSecureServer } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { expect, it } from 'vitest';
import { GracefulServer } from '../../../src/entries/http/node.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { QUIET_MS } from '../../../src/traffic/http/node/graceful-server.ts';
import { Authority } from '../../transport/certificates.ts';
import { start } from './graceful-server-fixtures.ts';
import { listen } from './serve-listener.ts';

it('graceful shutdown lets a slow client receive all of a large response', async () => {
  const { web, ask, clock } = await start();
  const { client, response } = await ask();
  const bytes = 32 << 20;
  response.setHeader('connection', 'close').end(new Uint8Array(bytes));
  const closed = web.close();
  await clock.run(2 * QUIET_MS);
  expect((await buffer(client)).length).toBeGreaterThan(bytes);
  await closed;
});

it("graceful shutdown closes a TLS connection that sent no request, such as a browser's preconnect", async () => {
  const server = createSecureServer(await (await Authority.create('shop')).identity('shop'));
  const clock = new VirtualClock();
  const web = new GracefulServer(server, { clock });
  connect({ host: '127.0.0.1', port: await listen(server), rejectUnauthorized: false }).on('error', () => {});
  await once(server, 'secureConnection');
  const closed = web.close();
  await clock.run(QUIET_MS);
  await closed;
});

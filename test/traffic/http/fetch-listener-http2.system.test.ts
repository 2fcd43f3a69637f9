import { once } from 'node:events';
import { connect, createServer, type Http2ServerRequest } from 'node:http2';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fetchListener } from '../../../src/entries/http/node.ts';
import { listen } from './serve-listener.ts';

it('`fetchListener` sends the full response to a slow HTTP/2 client that never ends its request', async () => {
  const [answer, gaveUp] = ['x'.repeat(10_000), Promise.withResolvers<void>()];
  const server = createServer(
    fetchListener(({ body }) => {
      body!.getReader().closed.catch(() => gaveUp.resolve());
      return new Response(answer);
    }),
  );
  const session = connect(`http://127.0.0.1:${await listen(server)}`, { settings: { initialWindowSize: 1000 } });
  onTestFinished(() => session.destroy());
  await once(session, 'localSettings');
  const stream = session.request({ ':method': 'POST' });
  const [request] = (await once(server, 'request')) as [Http2ServerRequest];
  await gaveUp.promise;
  let length = 0;
  await once(
    stream.on('data', (piece: Buffer) => (length += piece.length)),
    'close',
  );
  expect(length).toBe(answer.length);
  await vi.waitUntil(() => request.stream.destroyed, { timeout: 10_000 });
});

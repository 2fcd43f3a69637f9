import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { fetchListener } from '../../../src/entries/http/node.ts';
import { MAX_DRAINED_BYTES } from '../../../src/traffic/http/node/upload.ts';
import { serve } from './fetch-listener-fixtures.ts';
import { send, serveListener } from './serve-listener.ts';

const chunk = `10000\r\n${'a'.repeat(0x10000)}\r\n`;
const stream = () => Readable.toWeb(Readable.from([Buffer.from('n'), Buffer.from('o')])) as ReadableStream;

it.each([
  ['POST', 'whole', () => 'no'],
  ['POST', 'streamed', stream],
  ['GET', 'streamed', stream],
])(
  'an endless %s upload receives the %s response and is disconnected at MAX_DRAINED_BYTES',
  async (method, _, body) => {
    const listener = fetchListener(() => new Response(body(), { status: 404 }));
    let bytesRead = (): number => NaN;
    const url = await serveListener((incoming, outgoing) => {
      const { socket } = incoming;
      bytesRead = () => socket.bytesRead;
      listener(incoming, outgoing);
    });
    const client = send(url, `${method} / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n`);
    const closed = new Promise((resolve) => client.on('error', () => {}).once('close', resolve));
    new Readable({
      read() {
        this.push(chunk);
      },
    }).pipe(client);
    expect(String(await once(client, 'data'))).toMatch(/^HTTP\/1.1 404/);
    await closed;
    expect(bytesRead()).toBeLessThan(MAX_DRAINED_BYTES + (1 << 20));
  },
);

it("a request's signal still aborts on client disconnect after garbage collection", async () => {
  const began = Promise.withResolvers<AbortSignal>();
  const url = await serve(({ signal }) => (began.resolve(signal), new Response(new ReadableStream())));
  const response = await fetch(url);
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  const aborted = once(await began.promise, 'abort');
  await response.body!.cancel();
  await aborted;
});

it('keeps a connection with `Connection: close` open after an early response, until the upload has arrived', async () => {
  const listener = fetchListener(() => new Response('too large', { status: 413 }));
  const served = Promise.withResolvers<ServerResponse>();
  const url = await serveListener((incoming, outgoing) => {
    served.resolve(outgoing);
    listener(incoming, outgoing);
  });
  const client = send(url, 'POST / HTTP/1.0\r\nHost: a\r\nConnection: close\r\nContent-Length: 4\r\n\r\nab');
  expect(String(await once(client, 'data'))).toMatch(/^HTTP\/1.1 413/);
  expect((await served.promise).writableEnded).toBe(false);
  client.resume().write('cd');
  await once(client, 'end');
});

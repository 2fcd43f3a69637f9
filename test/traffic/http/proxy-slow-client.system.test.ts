import { once } from 'node:events';
import { type IncomingMessage } from 'node:http';
import { expect, it } from 'vitest';
import { ProxyBench } from './proxy-bench.js';

it('the proxy waits for a client that reads slowly', async () => {
  const length = 64 << 20;
  let sent = 0;
  const bench = await ProxyBench.before(({ method }, response) => {
    if (method === 'HEAD') return void response.end();
    const chunk = Buffer.alloc(1 << 20);
    const more = (): void => {
      while (sent < length) {
        sent += chunk.length;
        if (!response.write(chunk)) return void response.once('drain', more);
      }
      response.end();
    };
    more();
  });
  const request = bench.open();
  request.end();
  const [message] = (await once(request, 'response')) as [IncomingMessage];
  message.pause();
  await new Promise((resolve) => setImmediate(resolve));
  await bench.untilStill(() => sent);
  expect(sent).toBeLessThan(length);
  let received = 0;
  for await (const part of message as AsyncIterable<Buffer>) received += part.length;
  expect(received).toBe(length);
});

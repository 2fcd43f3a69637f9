import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingMessage } from 'node:http';
import { describe, expect, it } from 'vitest';
import { SmallServer } from '../health/node/small-server.ts';
import { budget } from '../../support/budget.ts';
import { ProxyFixture } from './proxy-fixture.ts';
import { respondWith, createLatch, upgrade } from './reverse-proxy-fixtures.ts';

describe('a proxied request', () => {
  it('delivers a large body intact to a slow server', async () => {
    const bytes = randomBytes(8 << 20);
    let received = 0;
    let isReading = false;
    const bench = await ProxyFixture.inFrontOf((request, response) => {
      const hash = createHash('sha256');
      request.pause();
      request.on('data', (chunk: Buffer) => {
        received += chunk.length;
        hash.update(chunk);
      });
      request.on('end', () => response.end(hash.digest('hex')));
      setImmediate(() => {
        isReading = true;
        request.resume();
      });
    });
    const answer = await bench.ask({ method: 'POST' }, bytes);
    expect(isReading).toBe(true);
    expect(received).toBe(bytes.length);
    expect(answer.body).toBe(createHash('sha256').update(bytes).digest('hex'));
  });
});

describe('a proxied response', () => {
  it('applies backpressure to the server when the client reads slowly', async () => {
    const length = budget(32, 64) << 20;
    let sent = 0;
    const bench = await ProxyFixture.inFrontOf(({ method }, response) => {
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
    await bench.untilStable(() => sent);
    expect(sent).toBeLessThan(length);
    let received = 0;
    for await (const part of message as AsyncIterable<Buffer>) received += part.length;
    expect(received).toBe(length);
  });
});

describe('a client that requests an upgrade', () => {
  const agreed = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';

  it('can send data before the server accepts, without unbounded buffering', async () => {
    const [arrived, arrive] = createLatch();
    const length = budget(32, 64) << 20;
    let agree = (): void => {};
    let received = 0;
    const server = await SmallServer.http(respondWith('page'));
    server.onUpgrade((_, socket) => {
      agree = () => void socket.write(agreed);
      socket.on('data', (data) => {
        received += data.length;
        if (received === length) socket.end('all');
      });
      arrive();
    });
    const bench = await ProxyFixture.start([server]);
    const client = bench.connect();
    client.write(upgrade);
    await arrived;
    let sent = 0;
    const chunk = Buffer.alloc(1 << 20);
    for (let i = 0; i < length; i += chunk.length) client.write(chunk, () => (sent += chunk.length));
    await bench.untilStable(() => sent);
    expect(sent).toBeLessThan(length);
    agree();
    expect((await client.toArray()).join('')).toMatch(/\r\n\r\nall$/);
  });
});

import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { serveRawHttp2, drain, echo, HEAD, reply } from './client-scene.ts';
import { frame } from './scene.ts';

describe('a server stream', () => {
  it('applies backpressure while unread, without blocking other calls', async () => {
    let sent = 0;
    const { download, write } = await serveRawHttp2(async (stream, count) => {
      if (count > 0) return echo(stream);
      stream.respond(HEAD, { waitForTrailers: true });
      for (; sent < 200; sent++) if (!stream.write(frame('a'.repeat(50_000)))) await once(stream, 'drain');
      reply(stream, []);
    });
    const items = download(1);
    await items.next();
    for (let round = 0; round < 100; round++) await write(1);
    expect(sent).toBeLessThan(20);
    expect((await drain(items)).items).toHaveLength(199);
  });
});

describe('a client stream', () => {
  it('is paused while the server does not read, and closes its source on an early response', async () => {
    let [given, isEnded] = [0, false];
    function* items() {
      try {
        for (; ; given++) yield 'a'.repeat(50_000);
      } finally {
        isEnded = true;
      }
    }
    const { upload, write, streams } = await serveRawHttp2((stream, count) => count > 0 && echo(stream));
    const output = upload(items());
    for (let round = 0; round < 100; round++) await write(1);
    expect(given).toBeLessThan(10);
    reply(streams[0]!, [frame('enough')]);
    expect([await output, isEnded]).toEqual(['enough', true]);
    await expect.poll(() => streams[0]!.closed).toBe(true);
  });
});

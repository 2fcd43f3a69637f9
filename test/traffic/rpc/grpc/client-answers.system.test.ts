import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { bare, drain, echo, HEAD, reply } from './client-scene.js';
import { frame } from './scene.js';

describe('a stream of the server', () => {
  it('holds the server back while it is not read, and no other call', async () => {
    let sent = 0;
    const { download, write } = await bare(async (stream, count) => {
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

describe('a stream of the client', () => {
  it('is held back while the server does not read, and its source is ended when the server answers early', async () => {
    let [given, isEnded] = [0, false];
    function* items() {
      try {
        for (; ; given++) yield 'a'.repeat(50_000);
      } finally {
        isEnded = true;
      }
    }
    const { upload, write, streams } = await bare((stream, count) => count > 0 && echo(stream));
    const output = upload(items());
    for (let round = 0; round < 100; round++) await write(1);
    expect(given).toBeLessThan(10);
    reply(streams[0]!, [frame('enough')]);
    expect([await output, isEnded]).toEqual(['enough', true]);
    await expect.poll(() => streams[0]!.closed).toBe(true);
  });
});

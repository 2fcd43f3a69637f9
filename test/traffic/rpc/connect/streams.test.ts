import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { answerMetadata, RequestError } from '../../../../src/entries/rpc.ts';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';
import { messages, openBody, scene, streamOf } from './scene.ts';

const GZIP = { 'connect-content-encoding': 'gzip' };

describe('a streaming Connect call', () => {
  it.each([
    ['down', messages([1, 2]), [1, 2]],
    ['down', messages([]), []],
    ['up', messages(1, 2), [[1, 2]]],
    ['up', null, [[]]],
    ['both', messages(1, null), [1, null]],
  ])('answers `%s` with its items and an empty end-of-stream message', async (name, body, items) => {
    const answer = await streamOf(scene().stream(`echo/${name}`, body));
    expect([answer.items, answer.end, answer.flags]).toEqual([items, {}, [...items.map(() => 0), 2]]);
    expect(answer.headers['content-type']).toBe('application/connect+json');
  });

  it('reads messages that come a byte at a time', async () => {
    const pieces = [...messages('a', 'bc')].map((byte) => Uint8Array.of(byte));
    const body = new ReadableStream({ pull: (to) => (pieces.length > 0 ? to.enqueue(pieces.shift()) : to.close()) });
    expect((await streamOf(scene().stream('echo/both', body))).items).toEqual(['a', 'bc']);
  });

  it('reads messages with and without gzip in one stream', async () => {
    const body = Buffer.concat([envelope(1, gzipSync('1')), messages(2)]);
    expect((await streamOf(scene().stream('echo/both', body, GZIP))).items).toEqual([1, 2]);
  });

  it('sends headers first, and trailers and the error in the end-of-stream message', async () => {
    const { stream } = scene({
      *down(_, context) {
        answerMetadata(context).headers['region'] = 'west';
        yield 1;
        Object.assign(answerMetadata(context).trailers, { cost: '3', 'ids-bin': 'AQ,Ag' });
        throw new RequestError('not-found', 'gone');
      },
    });
    expect(await streamOf(stream('echo/down', messages(0)))).toMatchObject({
      status: 200,
      headers: { region: 'west' },
      items: [1],
      end: { error: { code: 'not_found', message: 'gone' }, metadata: { cost: ['3'], 'ids-bin': ['AQ', 'Ag'] } },
    });
  });

  it.each(['headers', 'trailers'] as const)('fails when its %s are not valid', async (which) => {
    const { stream } = scene({ up: (_, context) => (answerMetadata(context)[which]['cost'] = 'a\nb') });
    expect(await streamOf(stream('echo/up', null))).toMatchObject({ items: [], own: { code: 'internal' } });
  });

  it('delivers earlier items and then fails when an item cannot be encoded', async () => {
    const answer = await streamOf(scene({ down: () => [1, 2n] }).stream('echo/down', messages(0)));
    expect(answer).toMatchObject({ items: [1], own: { code: 'internal', outcome: 'unknown' } });
  });

  it.each([
    ['no message', null, {}, 'unimplemented'],
    ['two messages', messages([], []), {}, 'unimplemented'],
    ['half a message', messages([1]).subarray(0, 6), {}, 'internal'],
    ['the end-of-stream flag', envelope(2, Buffer.from('[]')), {}, 'internal'],
    ['gzip that it did not announce', envelope(1, gzipSync('[]')), {}, 'internal'],
    ['an unknown compression', messages([]), { 'connect-content-encoding': 'br' }, 'unimplemented'],
    ['a zero timeout', messages([]), { 'connect-timeout-ms': '0' }, 'deadline_exceeded'],
  ])('refuses a request with %s, with no effect', async (_, body, headers, code) => {
    const answer = await streamOf(scene().stream('echo/down', body, headers), 'echo/down');
    expect(answer).toMatchObject({ status: 200, end: { error: { code } }, own: { outcome: 'failed' } });
  });
});

describe('a Connect stream', () => {
  it('refuses an oversized item by its length prefix, after handling earlier items', async () => {
    const { body, state } = openBody(messages('x'.repeat(98), 'x'.repeat(99)).subarray(0, 110));
    const answer = await streamOf(scene({}, { maxBodyBytes: 100 }).stream('echo/both', body), 'echo/both');
    expect(answer).toMatchObject({ items: ['x'.repeat(98)], own: { code: 'too-large', outcome: 'unknown' } });
    expect(state.isCancelled).toBe(true);
  });

  it('applies `maxBodyBytes` to the decompressed item', async () => {
    const body = envelope(1, gzipSync(Buffer.alloc(1 << 20)));
    const { own } = await streamOf(scene({}, { maxBodyBytes: 2000 }).stream('echo/up', body, GZIP));
    expect(own?.code).toBe('too-large');
  });

  it('applies backpressure to the handler, and stops the handler when the client disconnects', async () => {
    const [time, ended] = [new VirtualTime(), Promise.withResolvers<void>()];
    let sent = 0;
    function* down() {
      try {
        for (; sent < 1000; sent++) yield 'x'.repeat(10_000);
      } finally {
        ended.resolve();
      }
    }
    const { body } = await scene({ down }, {}, { clock: time.clock }).stream('echo/down', messages(0));
    await time.settled(new Promise<void>((resolve) => time.clock.after(1000, resolve)));
    await body!.cancel();
    await ended.promise;
    expect(sent).toBeLessThan(30);
  });

  it('reads the request only as fast as the handler consumes it', async () => {
    let pulled = 0;
    const body = new ReadableStream({ pull: (to) => to.enqueue(messages(pulled++)) });
    const { stream } = scene({ up: async (items) => (await items[Symbol.asyncIterator]().next()).value as unknown });
    expect((await streamOf(stream('echo/up', body))).items).toEqual([0]);
    expect(pulled).toBeLessThan(5);
  });

  it('times out at its deadline while idle', async () => {
    const time = new VirtualTime();
    const { stream, server } = scene({}, {}, { clock: time.clock });
    const response = await stream('echo/both', openBody(messages(1)).body, { 'connect-timeout-ms': '500' });
    const answer = await time.settled(streamOf(response, 'echo/both'));
    expect(answer).toMatchObject({ items: [1], own: { code: 'timeout', outcome: 'unknown' } });
    expect(server.status().running).toBe(0);
  });

  it("fails the handler's input with `cancelled` when the client disconnects", async () => {
    const [caller, read] = [new AbortController(), Promise.withResolvers<unknown>()];
    async function up(items: AsyncIterable<unknown>) {
      try {
        for await (const _ of items) caller.abort();
        read.resolve('whole');
      } catch (error) {
        read.resolve(error);
      }
    }
    await scene({ up }).stream('echo/up', openBody(messages(1)).body, {}, { signal: caller.signal });
    expect(await read.promise).toMatchObject({ code: 'cancelled' });
  });
});

import { AsyncLocalStorage } from 'node:async_hooks';
import { constants, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { gunzipSync, gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { meaningOf } from '../../../../src/entries/core.ts';
import { implement, jsonCodec, RequestError, type Metadata } from '../../../../src/entries/rpc.ts';
import type { GrpcClientOptions } from '../../../../src/entries/rpc/grpc.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import { parseTimeout } from '../../../../src/traffic/rpc/grpc/fields.ts';
import {
  yieldThenHang,
  serveRawHttp2,
  clientOf,
  drain,
  echo,
  failureOf,
  HEAD,
  kinds,
  OK,
  reply,
  type RawStreamHandler,
} from './client-scene.ts';
import { frame, serve } from './scene.ts';

/** Makes a non-idempotent call, checks that it was sent only once, and returns its result or error. */
async function resultOf(answer: RawStreamHandler, options: Partial<GrpcClientOptions> = {}) {
  const { write, heads } = await serveRawHttp2(answer, options);
  const result = await failureOf(write(1));
  expect(heads).toHaveLength(1);
  return result;
}

const trailersOnly = (fields: OutgoingHttpHeaders) => (stream: ServerHttp2Stream) =>
  stream.respond({ ...HEAD, ...fields }, { endStream: true });
const unknown = (code: string) => ({ code, outcome: 'unknown' });
const NOT_FOUND = { 'grpc-status': '5', 'grpc-message': 'no such item' };

describe('the gRPC status of a response', () => {
  it.each<[string, RawStreamHandler]>([
    ['the trailers', (stream) => reply(stream, [], NOT_FOUND)],
    ['the trailers after a message', (stream) => reply(stream, [frame(1)], NOT_FOUND)],
    ['the trailers after half a message', (stream) => reply(stream, [frame(123).subarray(0, 6)], NOT_FOUND)],
    ['a trailers-only response', trailersOnly(NOT_FOUND)],
    ['headers followed by an empty body', (stream) => (stream.respond({ ...HEAD, ...NOT_FOUND }), stream.end())],
    ['headers with a non-200 HTTP status', trailersOnly({ ...NOT_FOUND, ':status': 503, 'content-type': 'text/html' })],
    ['the trailers when the headers disagree', (stream) => reply(stream, [frame(1)], NOT_FOUND, OK)],
  ])('is read from %s', async (_, answer) => {
    expect(await resultOf(answer)).toMatchObject({ ...unknown('not-found'), message: 'no such item' });
  });

  it.each<[string, RawStreamHandler]>([
    ['there are no trailers', (stream) => (stream.respond(HEAD), stream.end(frame(1)))],
    ['the trailers have none', (stream) => reply(stream, [frame(1)], { other: '1' })],
    ['there are only headers', trailersOnly({})],
    ['it precedes a message', (stream) => (stream.respond({ ...HEAD, ...OK }), stream.end(frame(1)))],
    ['the stream is closed before any answer', (stream) => stream.close()],
  ])('is reported as missing when %s', async (_, answer) => {
    expect(await resultOf(answer)).toMatchObject({
      ...unknown('internal'),
      message: expect.stringContaining('grpc-status'),
    });
  });

  it.each(['ok', '', '-0', '0.0', '17'])(
    'is treated as an error if grpc-status has the invalid value "%s"',
    async (status) => {
      expect(await resultOf((stream) => reply(stream, [frame(1)], { 'grpc-status': status }))).toMatchObject(
        unknown('failed'),
      );
    },
  );

  it('tolerates bad percent-encoding in its message, and ignores invalid details', async () => {
    const fields = { ...NOT_FOUND, 'grpc-message': '100% %zz %E2%98%BA %E2', 'grpc-status-details-bin': '/////' };
    expect(await resultOf(trailersOnly(fields))).toMatchObject({ code: 'not-found', message: '100% %zz ☺ \uFFFD' });
  });

  it.each([
    [400, 13],
    [401, 16],
    [403, 7],
    [404, 12],
    [429, 14],
    [502, 14],
    [503, 14],
    [504, 14],
    [500, 2],
    [302, 2],
  ])('is derived from the HTTP status %i, even if grpc-status is OK', async (status, grpc) => {
    const error = await resultOf((stream) => reply(stream, [frame(1)], OK, { ':status': status, ...OK }));
    expect(meaningOf(error)).toMatchObject({ grpc, outcome: 'unknown' });
  });

  it.each([
    ['CANCEL', 'cancelled'],
    ['ENHANCE_YOUR_CALM', 'overloaded'],
    ['INADEQUATE_SECURITY', 'permission-denied'],
    ['INTERNAL_ERROR', 'internal'],
    ['PROTOCOL_ERROR', 'internal'],
  ] as const)('is derived from the reset code %s', async (name, code) => {
    expect(await resultOf((stream) => stream.close(constants[`NGHTTP2_${name}`]))).toMatchObject(unknown(code));
  });

  it.each([
    ['text/html', 'not-rpc'],
    ['application/grpc-web', 'not-rpc'],
    [undefined, 'not-rpc'],
    ['application/grpc+proto', 'internal'],
  ])('is ignored, and the call fails, when the content type is %s', async (type, code) => {
    expect(await resultOf((stream) => reply(stream, [frame(1)], OK, { 'content-type': type }))).toMatchObject(
      unknown(code),
    );
  });

  it('carries the code, outcome and details of a quorate server, over MessagePack', async () => {
    const refuse = (): never => {
      throw new RequestError('sold-out', 'none left', { details: { left: 0 } });
    };
    const handlers = { write: refuse, read: (input: unknown) => input, upload: refuse, download: refuse, chat: refuse };
    const { write, read } = clientOf([(await serve({ services: [implement(kinds, handlers)] })).grpc.address]);
    expect(await failureOf(write(1))).toMatchObject({ code: 'sold-out', outcome: 'failed', details: { left: 0 } });
    expect(await read({ bytes: Uint8Array.of(1) })).toEqual({ bytes: Uint8Array.of(1) });
  });
});

describe('the messages of a unary response', () => {
  const GZIP = { 'grpc-encoding': 'gzip' };

  it.each<[string, RawStreamHandler, string]>([
    ['none', (stream) => reply(stream, []), 'not-supported'],
    ['none in a trailers-only response', trailersOnly(OK), 'not-supported'],
    ['two', (stream) => reply(stream, [frame(1), frame(2)]), 'not-supported'],
    [
      'one with an unknown compression',
      (stream) => reply(stream, [envelope(1, Buffer.from('1'))], OK, { 'grpc-encoding': 'snappy' }),
      'malformed',
    ],
    ['half of one', (stream) => reply(stream, [frame(123).subarray(0, 6)]), 'malformed'],
    ['one and a half', (stream) => reply(stream, [frame(1), frame(123).subarray(0, 3)]), 'malformed'],
    ['one that the codec cannot read', (stream) => reply(stream, [envelope(0, Buffer.from('{'))]), 'malformed'],
    ['a compressed one without grpc-encoding', (stream) => reply(stream, [envelope(1, gzipSync('1'))]), 'malformed'],
    ['one that is not gzip', (stream) => reply(stream, [envelope(1, Buffer.from('1'))], OK, GZIP), 'malformed'],
  ])('are refused when there is %s', async (_, answer, code) => {
    expect(await resultOf(answer)).toMatchObject(unknown(code));
  });

  it('are accepted up to `maxMessageBytes`', async () => {
    const text = 'a'.repeat(98);
    expect(await resultOf((stream) => reply(stream, [frame(text)]), { maxMessageBytes: 100 })).toEqual({
      output: text,
    });
  });

  it('are refused as soon as the length prefix exceeds the limit, and the stream is reset', async () => {
    const prefix = frame('a'.repeat(99)).subarray(0, 5);
    const { write, streams } = await serveRawHttp2((stream) => (stream.respond(HEAD), stream.write(prefix)), {
      maxMessageBytes: 100,
    });
    expect(await failureOf(write(1))).toMatchObject({
      ...unknown('too-large'),
      message: expect.stringContaining('maxMessageBytes'),
    });
    await expect.poll(() => streams[0]!.rstCode).toBe(constants.NGHTTP2_CANCEL);
  });

  it('are refused when they are past the limit once decompressed', async () => {
    const answer: RawStreamHandler = (stream) => reply(stream, [envelope(1, gzipSync('1'.repeat(1001)))], OK, GZIP);
    expect(await resultOf(answer, { maxMessageBytes: 1000 })).toMatchObject(unknown('too-large'));
  });

  it('are read from frames of one byte', async () => {
    const answer: RawStreamHandler = async (stream) => {
      stream.respond(HEAD, { waitForTrailers: true });
      for (const byte of frame('abc')) await new Promise((resolve) => stream.write(Uint8Array.of(byte), resolve));
      reply(stream, []);
    };
    expect(await resultOf(answer)).toEqual({ output: 'abc' });
  });
});

describe('a server stream', () => {
  it('yields its items before its error, and is not retried once it has begun', async () => {
    const { download, heads, client } = await serveRawHttp2((stream) =>
      reply(stream, [frame(1), frame(2)], { 'grpc-status': '14' }),
    );
    const items = download(1);
    expect(await items.next()).toMatchObject({ value: 1 });
    await expect.poll(() => client.status().calls).toBe(0);
    expect(await drain(items)).toMatchObject({ items: [2], error: unknown('unavailable') });
    expect(heads).toHaveLength(1);
  });

  it('is retried if it fails before its first item', async () => {
    const { download } = await serveRawHttp2((stream, count) =>
      count === 0 ? trailersOnly({ 'grpc-status': '14' })(stream) : reply(stream, [frame(1)]),
    );
    expect(await drain(download(1))).toEqual({ items: [1] });
  });

  it('is empty for a trailers-only OK response', async () => {
    expect(await drain((await serveRawHttp2(trailersOnly(OK))).download(1))).toEqual({ items: [] });
  });

  it('ends with an error when its connection is lost between two items', async () => {
    const { download, sessions } = await serveRawHttp2((stream) => (stream.respond(HEAD), stream.write(frame(1))));
    const items = download(1);
    await items.next();
    sessions[0]!.destroy();
    expect(await drain(items)).toMatchObject({ items: [], error: unknown('connection-lost') });
  });

  it('keeps all items for a slow reader when the connection closes after the status', async () => {
    const all = Array.from({ length: 100 }, (_, at) => String(at).repeat(500));
    const { download, client, sessions } = await serveRawHttp2((stream) => reply(stream, all.map(frame)));
    const items = download(1);
    await items.next();
    await expect.poll(() => client.status().calls).toBe(0);
    sessions[0]!.destroy();
    await expect.poll(() => client.status().connections).toBe(0);
    expect(await drain(items)).toEqual({ items: all.slice(1) });
  });
});

describe('a client stream', () => {
  /** Starts a server that reads the request and records whether it ended cleanly. */
  async function reading() {
    const [begun, ended] = [Promise.withResolvers<unknown>(), Promise.withResolvers<unknown>()];
    const served = await serveRawHttp2((stream) => {
      stream.on('data', begun.resolve).on('end', () => ended.resolve(stream.rstCode || 'whole'));
      stream.on('close', () => ended.resolve(stream.rstCode));
    });
    return { ...served, begun: begun.promise, ended: ended.promise };
  }

  it('is reset instead of ended cleanly when it is cancelled', async () => {
    const [{ upload, begun, ended }, controller] = [await reading(), new AbortController()];
    void failureOf(upload(yieldThenHang(1), { signal: controller.signal }));
    await begun;
    controller.abort();
    expect(await ended).toBe(constants.NGHTTP2_CANCEL);
  });

  it.each([
    ['its source throws', (): unknown => JSON.parse('{'), { name: 'SyntaxError' }],
    ['an item cannot be encoded', (): unknown => 1n, unknown('not-encodable')],
  ])('is reset instead of ended cleanly when %s', async (_, next, expected) => {
    const { upload, begun, ended } = await reading();
    async function* items() {
      yield 1;
      await begun;
      yield next();
    }
    expect(await failureOf(upload(items()))).toMatchObject(expected);
    expect(await ended).toBe(constants.NGHTTP2_CANCEL);
  });
});

describe('a gRPC client request', () => {
  it('has the gRPC headers, the authority and the metadata, which cannot override them', async () => {
    const { write, heads } = await serveRawHttp2(echo, { authority: 'stock.test' });
    await write(1, {
      metadata: { tenant: 'a', 'content-type': 'text/html', 'grpc-timeout': '1n' },
      timeoutMs: Infinity,
    });
    expect(heads[0]).toMatchObject({
      ':method': 'POST',
      ':scheme': 'http',
      ':path': '/kinds/write',
      ':authority': 'stock.test',
    });
    expect(heads[0]).toMatchObject({ te: 'trailers', 'content-type': 'application/grpc+json', tenant: 'a' });
    expect(heads[0]).not.toHaveProperty('grpc-timeout');
  });

  it.each([
    ['metadata with a line break', 1, { metadata: { a: '1\n2' } }, 'invalid-option'],
    ['an input that cannot be encoded', 1n, {}, 'not-encodable'],
  ])('is not sent if it has %s', async (_, input, options, code) => {
    const { write, client } = await serveRawHttp2(echo);
    expect(await failureOf(write(input, options))).toMatchObject({ code, outcome: 'failed' });
    expect(client.status()).toMatchObject({ calls: 0, connections: 0 });
  });

  it('is compressed with gzip', async () => {
    const chunks: Buffer[] = [];
    const answer: RawStreamHandler = (stream) =>
      stream.on('data', (chunk: Buffer) => chunks.push(chunk)).on('end', () => reply(stream, [frame(1)]));
    const { write, heads } = await serveRawHttp2(answer, { compression: 'gzip' });
    await write('a'.repeat(1000));
    const body = Buffer.concat(chunks);
    expect([heads[0]!['grpc-encoding'], body[0], gunzipSync(body.subarray(5)).length]).toEqual(['gzip', 1, 1002]);
  });

  it('carries the remaining time in grpc-timeout, and is reset at the deadline', async () => {
    const clock = new VirtualClock();
    const { write, heads, streams } = await serveRawHttp2(() => {}, { clock });
    const ended = failureOf(write(1, { timeoutMs: 1000 }));
    clock.advance(300); // while it waits for the connection
    await expect.poll(() => parseTimeout(heads[0]?.['grpc-timeout'])).toBe(700);
    clock.advance(700);
    expect(await ended).toMatchObject(unknown('timeout'));
    await expect.poll(() => streams[0]!.rstCode).toBe(constants.NGHTTP2_CANCEL);
  });

  it('is not reset after a complete response', async () => {
    const { write, upload, streams } = await serveRawHttp2(echo);
    await Promise.all([write(1), upload([1])]);
    await write(1);
    expect(streams.slice(0, 2).map(({ rstCode }) => rstCode)).toEqual([0, 0]);
  });
});

describe('onMetadata', () => {
  it('runs in the async context of its own call, even when calls share a connection', async () => {
    const [{ upload }, storage, seen] = [await serveRawHttp2(echo), new AsyncLocalStorage<string>(), [] as string[]];
    onTestFinished(() => storage.disable()); // an enabled AsyncLocalStorage slows down every promise in the process
    const call = (name: string) => {
      const note = () => seen.push(`${name} in ${storage.getStore()}`);
      function* items() {
        yield note();
      }
      return storage.run(name, () => upload(items(), { onMetadata: note }));
    };
    await Promise.all([call('a'), call('b')]);
    expect(new Set(seen)).toEqual(new Set(['a in a', 'b in b']));
  });

  it('receives a trailers-only response as trailers, with base64 values padded', async () => {
    const [{ write }, got] = [
      await serveRawHttp2(trailersOnly({ ...NOT_FOUND, 'id-bin': ['AQ', 'AgM='] })),
      [] as unknown[],
    ];
    await failureOf(write(1, { onMetadata: (metadata: Metadata, part) => got.push([part, metadata['id-bin']]) }));
    expect(got).toEqual([['trailers', 'AQ==,AgM=']]);
  });

  it('gets the headers of a stream before its first item', async () => {
    const [{ download }, got] = [
      await serveRawHttp2((stream) => stream.respond({ ...HEAD, region: 'a' })),
      Promise.withResolvers<Metadata>(),
    ];
    void drain(download(1, { onMetadata: got.resolve }));
    expect(await got.promise).toMatchObject({ region: 'a' });
  });
});

it.each([
  ["the service's codec in preference to the client's codecs", jsonCodec(), 'application/grpc+json'],
  [
    "the client's first codec if the service's codec lacks the method",
    { ...jsonCodec(), of: () => undefined },
    'application/grpc+first',
  ],
])('a gRPC client encodes its request with %s', async (_, codec, expected) => {
  const codecs = ['first', 'second'].map((name) => ({ ...jsonCodec(), type: `application/${name}` }));
  const { client, heads } = await serveRawHttp2(trailersOnly(NOT_FOUND), { codecs });
  await failureOf(client.service({ ...kinds, codec }).write(1));
  expect(heads).toMatchObject([{ 'content-type': expected }]);
});

import { once } from 'node:events';
import { connect as connectHttp2, constants } from 'node:http2';
import { connect } from 'node:net';
import { gunzipSync, gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import * as rpc from '../../../../src/entries/rpc.ts';
import { openGrpcServer } from '../../../../src/entries/rpc/grpc.ts';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import { FIRST_BYTES_MS } from '../../../../src/traffic/rpc/grpc/shared-port.ts';
import { Relay } from '../../../support/relay.ts';
import { answerOf, begin, dial, frame, send, serve } from './scene.ts';
import { any, roundTrip, start } from './server-scene.ts';

const aborted = async ({ signal }: rpc.CallContext): Promise<unknown> => {
  if (!signal.aborted) await once(signal, 'abort');
  return signal.reason;
};

describe('messages', () => {
  it('reads a message that arrives a byte at a time', async () => {
    const { session } = await start();
    const stream = begin(session, 's/echo');
    const answer = answerOf(stream);
    for (const byte of frame('abc')) await new Promise((resolve) => stream.write(Uint8Array.of(byte), resolve));
    stream.end();
    expect(String((await answer).messages)).toBe('"abc"');
  });

  it('accepts long JSON numbers that lose no precision', async () => {
    const text = '["\\"9007199254740993",1000000000000000000,0.30000000000000004]';
    const { messages } = await send((await start()).session, 's/echo', envelope(0, Buffer.from(text)));
    expect(String(messages)).toBe(text);
  });

  it('accepts a message of exactly maxMessageBytes', async () => {
    const { session } = await start({ maxMessageBytes: 100 });
    expect((await send(session, 's/echo', frame('x'.repeat(98)))).status).toBe(0);
  });

  it('refuses an oversized message by its length prefix, and closes the stream', async () => {
    const { session } = await start({ maxMessageBytes: 100 });
    const stream = begin(session, 's/echo');
    stream.write(Uint8Array.of(0, 0, 0, 0, 101));
    const { status, error } = await answerOf(stream);
    expect([status, error!.code, error!.outcome]).toEqual([8, 'too-large', 'failed']);
    expect(error!.message).toMatch(/100 bytes.*maxMessageBytes/);
  });

  it('refuses a message that grows past the limit when it is decompressed', async () => {
    const { session } = await start({ maxMessageBytes: 10_000 });
    const small = envelope(1, gzipSync(Buffer.alloc(1_000_000)));
    expect((await send(session, 's/echo', small, { 'grpc-encoding': 'gzip' })).error!.code).toBe('too-large');
  });

  it.each([
    ['a truncated message', frame('abc').subarray(0, 7), {}, 13],
    ['a truncated prefix', Uint8Array.of(0, 0), {}, 13],
    ['a message that the codec cannot read', envelope(0, Buffer.from('{')), {}, 13],
    ['an integer in JSON that would be rounded', envelope(0, Buffer.from('{"id":9007199254740993}')), {}, 13],
    ['unknown flags', envelope(2, Buffer.from('1')), {}, 13],
    ['compression without grpc-encoding', envelope(1, gzipSync('1')), {}, 13],
    ['broken gzip', envelope(1, Buffer.from('1')), { 'grpc-encoding': 'gzip' }, 13],
    ['an unknown compression', envelope(1, Buffer.from('1')), { 'grpc-encoding': 'snappy' }, 12],
    ['an unknown compression that no message uses', frame(1), { 'grpc-encoding': 'snappy' }, 12],
    ['no message', new Uint8Array(0), {}, 12],
    ['two messages', Buffer.concat([frame(1), frame(2)]), {}, 12],
    ['an unknown codec', frame(1), { 'content-type': 'application/grpc+xml' }, 12],
    ['Protobuf for a method without a .proto file', frame(1), { 'content-type': 'application/grpc' }, 12],
    ['a timeout without a unit', frame(1), { 'grpc-timeout': '100' }, 13],
    ['an expired timeout', frame(1), { 'grpc-timeout': '0m' }, 4],
  ])('refuses %s without calling the handler or onError', async (_, body, fields, expected) => {
    const { session, errors } = await start({}, () => expect.unreachable());
    const { status, error } = await send(session, 's/run', body, fields);
    expect([status, error!.outcome, errors]).toEqual([expected, 'failed', []]);
  });

  it('reports the outcome `unknown` when a stream is truncated after its first item', async () => {
    const { session, seen } = await start();
    const { error } = await send(session, 's/sum', Buffer.concat([frame(1), frame(2).subarray(0, 5)]));
    expect([error!.code, error!.outcome, seen.sums]).toEqual(['malformed', 'unknown', []]);
  });

  it.each([
    ['gzip', 1000, 1],
    ['gzip', 10, 0],
    ['identity', 1000, 0],
  ])('for a client that accepts %s, sends %i bytes with the compressed flag %i', async (accepted, size, flag) => {
    const { session } = await start({ compression: 'gzip' });
    const text = 'x'.repeat(size);
    const { flags, messages } = await send(session, 's/echo', frame(text), { 'grpc-accept-encoding': accepted });
    expect(flags).toEqual([flag]);
    expect(String(flag === 1 ? gunzipSync(messages[0]!) : messages[0])).toBe(`"${text}"`);
  });

  it('reports an unencodable output to the caller and to onError', async () => {
    const { session, errors } = await start({}, () => new Map());
    const { error } = await send(session, 's/run', frame(1));
    expect([error!.code, error!.outcome, errors.length]).toEqual(['internal', 'unknown', 1]);
  });

  it('reports invalid response metadata to the caller and to onError', async () => {
    const { session, errors } = await start({}, (_, context) => (rpc.answerMetadata(context).trailers['a'] = 'b\nc'));
    const { error } = await send(session, 's/run', frame(1));
    expect([error!.code, error!.outcome, errors.length]).toEqual(['internal', 'unknown', 1]);
  });

  it("sends a bidirectional handler's headers when it starts reading", async () => {
    const both = rpc.defineService('both', { chat: rpc.method({ ...any, stream: 'both' }) });
    const handlers = rpc.implement(both, {
      chat: (items, context) => ((rpc.answerMetadata(context).headers['room'] = '7'), items),
    });
    const { grpc } = await serve({ services: [handlers] });
    const stream = begin(await dial(grpc.address), 'both/chat');
    const answer = answerOf(stream.on('response', () => stream.end(frame(1))));
    expect(await answer).toMatchObject({ headers: { room: '7' }, messages: [Buffer.from('1')], status: 0 });
  });

  it('hides the message of an unexpected handler error from the caller', async () => {
    const { session, errors } = await start({}, () => Promise.reject(new Error('a secret')));
    const { headers, status } = await send(session, 's/run', frame(1));
    expect([status, JSON.stringify(headers).includes('secret'), errors.length]).toEqual([13, false, 1]);
  });
});

describe('limits', () => {
  it('accepts a request with 1,000 metadata headers', async () => {
    const { session } = await start({}, (_, { metadata }) => metadata['k999']);
    const fields = Object.fromEntries(Array.from({ length: 1000 }, (_, index) => [`k${index}`, 'v']));
    expect((await send(session, 's/run', frame(1), fields)).messages.map(String)).toEqual(['"v"']);
  });

  it('refuses a call beyond `maxCalls` without effect, and accepts calls once a slot is free', async () => {
    const { session, begun, grpc } = await start({ maxCalls: 1 }, (_, context) => aborted(context));
    const left = new AbortController();
    begin(session, 's/run', {}, left.signal).end(frame(1));
    await begun;
    expect((await roundTrip(session)).error).toMatchObject({ code: 'overloaded', outcome: 'failed' });
    left.abort();
    await expect.poll(() => grpc.status().calls).toBe(0);
    expect((await roundTrip(session)).status).toBe(0);
  });

  it('counts a cancelled call against maxCalls while its handler is still running', async () => {
    const { session, begun, grpc } = await start({ maxCalls: 1 });
    const left = new AbortController();
    begin(session, 's/run', {}, left.signal).end(frame(1));
    await begun;
    left.abort();
    await expect.poll(() => grpc.status().calls).toBe(0);
    expect((await roundTrip(session)).error?.code).toBe('overloaded');
  });

  it('closes the stream of a client that is still sending when the handler has responded', async () => {
    const { session } = await start({}, undefined, { middleware: [() => () => 7] });
    const stream = begin(session, 's/sum');
    stream.write(frame(1));
    expect((await answerOf(stream)).status).toBe(0); // answerOf resolves only once the stream has closed
  });

  it('applies backpressure to a handler while the client does not read', async () => {
    const { session, seen } = await start();
    const stream = begin(session, 's/flood').end(frame(null));
    await once(stream, 'response');
    for (let count = 0; count < 20; count++) await roundTrip(session);
    expect(seen.flooded).toBeLessThan(20);
    stream.destroy();
    await seen.floodEnded.promise;
  });

  it('applies backpressure to a client while the handler does not read', async () => {
    const stuck: rpc.Middleware<rpc.CallContext> = (next) => (input, call) =>
      call.method === 'sum' ? new Promise(() => {}) : next(input, call);
    const { session } = await start({}, undefined, { middleware: [stuck] });
    const stream = begin(session, 's/sum');
    for (let count = 0; count < 200; count++) stream.write(frame('x'.repeat(10_000)));
    for (let count = 0; count < 50; count++) await roundTrip(session);
    expect(stream.writableLength).toBeGreaterThan(1_000_000);
  });
});

describe('deadlines and cancellation', () => {
  it('exposes grpc-timeout to the handler as `timeLeftMs`', async () => {
    const { session, begun } = await start();
    begin(session, 's/run', { 'grpc-timeout': '2S' }).end(frame(1));
    expect((await begun).timeLeftMs).toBe(2000);
  });

  it('responds with DEADLINE_EXCEEDED when the handler hangs', async () => {
    const { session, begun, clock } = await start();
    const answer = send(session, 's/run', frame(1), { 'grpc-timeout': '100m' });
    const context = await begun;
    clock.advance(100);
    expect(await answer).toMatchObject({ status: 4, error: { outcome: 'unknown' } });
    expect(await aborted(context)).toMatchObject({ code: 'timeout' });
  });

  it('responds with DEADLINE_EXCEEDED when the input never arrives', async () => {
    const { session, clock } = await start();
    const answer = answerOf(begin(session, 's/run', { 'grpc-timeout': '100m' }));
    await roundTrip(session);
    clock.advance(100);
    expect(await answer).toMatchObject({ status: 4, error: { outcome: 'failed' } });
  });

  it('drops a stream at its deadline when the client has stopped reading', async () => {
    const { session, clock, grpc } = await start();
    await once(begin(session, 's/flood', { 'grpc-timeout': '100m' }).end(frame(null)), 'response');
    for (let count = 0; count < 20; count++) await roundTrip(session);
    clock.advance(100);
    await expect.poll(() => grpc.status().calls).toBe(0);
  });

  it('aborts the signal when the client cancels', async () => {
    const { session, begun } = await start();
    const left = new AbortController();
    begin(session, 's/run', {}, left.signal).end(frame(1));
    const context = await begun;
    left.abort();
    expect(await aborted(context)).toMatchObject({ code: 'cancelled' });
  });

  it("does not end a handler's input cleanly when the connection is lost", async () => {
    const { session, begun, seen, server } = await start();
    begin(session, 's/sum').write(frame(1));
    await begun;
    await roundTrip(session);
    session.destroy();
    await expect.poll(() => server.status().running).toBe(0);
    expect(seen.sums).toEqual([]);
  });

  it("does not end a handler's input cleanly when the stream is reset with NO_ERROR", async () => {
    const { grpc, begun, seen, server } = await start();
    const relay = await Relay.open(grpc.port, {
      filter: () => (bytes: Buffer) => {
        const reset = bytes.indexOf(Uint8Array.of(0, 0, 4, 3, 0, 0, 0, 0, 1)); // RST_STREAM of the first stream
        if (reset !== -1) bytes.writeUInt32BE(constants.NGHTTP2_NO_ERROR, reset + 9);
        return true;
      },
    });
    const [session, left] = [await dial(`127.0.0.1:${relay.port}`), new AbortController()];
    begin(session, 's/sum', {}, left.signal).write(frame(1));
    await begun;
    await roundTrip(session);
    left.abort();
    await expect.poll(() => server.status().running).toBe(0);
    expect(seen.sums).toEqual([]);
    await relay.close();
  });

  it('cancels the calls of a client that answers no ping', async () => {
    const { grpc, begun, clock } = await start({ keepAliveMs: 1000, keepAliveTimeoutMs: 500 });
    let isCut = false;
    const relay = await Relay.open(grpc.port, { filter: () => () => !isCut });
    begin(await dial(`127.0.0.1:${relay.port}`), 's/run').end(frame(1));
    const context = await begun;
    isCut = true;
    clock.advance(1500);
    expect(await aborted(context)).toMatchObject({ code: 'cancelled' });
    await relay.close();
  });
});

describe('closing', () => {
  it('sends a GOAWAY at maxConnectionAgeMs, and finishes the open call', async () => {
    const output = Promise.withResolvers<number>();
    const { session, begun, clock } = await start({ maxConnectionAgeMs: 1000 }, () => output.promise);
    const answer = send(session, 's/run', frame(1));
    await begun;
    clock.advance(899);
    expect([(await roundTrip(session)).status, session.closed]).toEqual([0, false]);
    clock.advance(201);
    await once(session, 'goaway');
    output.resolve(7);
    expect((await answer).status).toBe(0);
  });

  it('sends a GOAWAY with the last accepted stream id, and finishes that call', async () => {
    const output = Promise.withResolvers<number>();
    const { grpc, session, begun } = await start({}, () => output.promise);
    const answer = send(session, 's/run', frame(1));
    await begun;
    const closed = grpc.close();
    expect((await once(session, 'goaway')).slice(0, 2)).toEqual([constants.NGHTTP2_NO_ERROR, 1]);
    output.resolve(7);
    expect(String((await answer).messages)).toBe('7');
    await closed;
  });

  it('sends a GOAWAY to a client that begins HTTP/2 only after the close began', async () => {
    const { grpc } = await start();
    const socket = connect(grpc.port, '127.0.0.1');
    await expect.poll(() => grpc.status().connections).toBe(2);
    const closed = grpc.close();
    await once(grpc.signal, 'abort');
    await once(connectHttp2(`http://${grpc.address}`, { createConnection: () => socket }), 'goaway');
    await closed;
  });

  it('ends calls with UNAVAILABLE after timeoutMs, and reports them', async () => {
    const { session, begun, clock, grpc, errors } = await start({ timeoutMs: 1000 });
    const answer = send(session, 's/run', frame(1));
    const context = await begun;
    const closed = grpc.close();
    await once(session, 'goaway');
    clock.advance(1000);
    expect(await answer).toMatchObject({ status: 14, error: { outcome: 'unknown' } });
    await closed;
    expect([context.signal.aborted, errors]).toMatchObject([true, [{ code: 'timeout' }]]);
  });

  it("returns UNAVAILABLE without calling onError when the server's signal aborts a handler", async () => {
    const wait = (): unknown => once(new EventTarget(), 'never', { signal: grpc.signal });
    const { session, begun, grpc, errors } = await start({}, wait);
    const answer = send(session, 's/run', frame(1));
    await begun;
    await grpc.close();
    expect([await answer, errors]).toMatchObject([{ status: 14, error: { code: 'closed', outcome: 'unknown' } }, []]);
  });

  it('returns INTERNAL when a handler is aborted by an unrelated signal', async () => {
    const { session } = await start({}, () => once(new EventTarget(), 'never', { signal: AbortSignal.abort() }));
    expect((await send(session, 's/run', frame(1))).status).toBe(13);
  });

  it('rejects calls as `draining`, without effect, once the RPC server is closed', async () => {
    const { session, server } = await start();
    await server.close();
    expect(await roundTrip(session)).toMatchObject({ status: 14, error: { code: 'draining', outcome: 'failed' } });
  });

  it('openGrpcServer rejects with `address-in-use` when the port is taken', async () => {
    const { server, grpc } = await start();
    const second = openGrpcServer(server, { listen: { host: '127.0.0.1', port: grpc.port } });
    await expect(second).rejects.toMatchObject({ code: 'address-in-use' });
  });
});

describe('health', () => {
  const PROTOBUF = { 'content-type': 'application/grpc' };
  const question = (name: string) => envelope(0, Buffer.from([10, name.length, ...Buffer.from(name)]));
  const ask = (session: Parameters<typeof send>[0], method: string, name: string) =>
    send(session, `grpc.health.v1.Health/${method}`, question(name), PROTOBUF);
  const check = async (session: Parameters<typeof send>[0], name: string) =>
    (await ask(session, 'Check', name)).messages[0]![1];

  it('reports SERVING without running the middleware', async () => {
    const { session } = await start({}, undefined, { middleware: [() => () => expect.unreachable()] });
    expect([await check(session, ''), await check(session, 's')]).toEqual([1, 1]);
  });

  it('returns NOT_FOUND for an unknown service', async () => {
    expect((await ask((await start()).session, 'Check', 'other')).status).toBe(5);
  });

  it('reports NOT_SERVING only for the service passed to setServing()', async () => {
    const { session, grpc } = await start();
    grpc.setServing(false, 's');
    expect([await check(session, ''), await check(session, 's')]).toEqual([1, 2]);
  });

  it('reports NOT_SERVING for all services after setServing(false)', async () => {
    const { session, grpc } = await start();
    grpc.setServing(false);
    expect(await check(session, 's')).toBe(2);
  });

  it('reports NOT_SERVING during `delayMs`, while calls are still served', async () => {
    const { session, grpc, clock } = await start({ delayMs: 1000 });
    const closed = grpc.close();
    expect([await check(session, ''), (await roundTrip(session)).status]).toEqual([2, 0]);
    clock.advance(1000);
    await closed;
  });

  it('sends NOT_SERVING to a watcher on close, and ends the watch', async () => {
    const { session, grpc } = await start();
    const stream = begin(session, 'grpc.health.v1.Health/Watch', PROTOBUF).end(question(''));
    const answer = answerOf(stream);
    await once(stream, 'data');
    await grpc.close();
    expect((await answer).messages.map((message) => message[1])).toEqual([1, 2]);
  });
});

describe('a gRPC server that receives other traffic', () => {
  const http = async (request: Request) => new Response(`${request.method} ${await request.text()}`);

  it('passes HTTP/1.1 requests to the `http` handler', async () => {
    const { grpc } = await start({ http });
    const response = await fetch(`http://${grpc.address}`, {
      method: 'PUT',
      body: 'a',
      headers: { connection: 'close' },
    });
    expect(await response.text()).toBe('PUT a');
  });

  it('passes non-gRPC HTTP/2 requests to the `http` handler', async () => {
    const { session } = await start({ http });
    const stream = session.request({ ':method': 'POST', ':path': '/' }).end('b');
    expect((await stream.toArray()).join('')).toBe('POST b');
  });

  it('responds with 415 when there is no `http` handler', async () => {
    const { session } = await start();
    const [fields] = await once(session.request({ ':path': '/s/echo' }).resume(), 'response');
    expect(fields[constants.HTTP2_HEADER_STATUS]).toBe(415);
  });

  it('closes a connection that stays silent', async () => {
    const { grpc, clock } = await start();
    const socket = connect(grpc.port, '127.0.0.1').resume();
    await expect.poll(() => grpc.status().connections).toBe(2);
    clock.advance(FIRST_BYTES_MS);
    await once(socket, 'close');
  });

  it('keeps serving after a connection sends invalid frames', async () => {
    const { grpc, session } = await start();
    const socket = connect(grpc.port, '127.0.0.1').on('error', () => {});
    socket.resume().end(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${'\xff'.repeat(100)}`);
    await new Promise((resolve) => socket.on('close', resolve));
    expect((await roundTrip(session)).status).toBe(0);
  });
});

import { constants, type ClientHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Feed } from '../../../../src/core/waiting/index.ts';
import { RoundRobin } from '../../../../src/entries/balancer.ts';
import { jsonCodec } from '../../../../src/entries/rpc.ts';
import { grpcClient } from '../../../../src/entries/rpc/grpc.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';
import { goAway, HEADERS, PING, RST_STREAM, SETTINGS, words } from './client-connections-fixtures.ts';
import {
  yieldThenHang,
  serveRawHttp2,
  serveRawTcp,
  clientOf,
  drain,
  echo,
  failureOf,
  HEAD,
  rawFrame,
  readFrames,
  reply,
} from './client-scene.ts';
import { dial, frame } from './scene.ts';

const {
  NGHTTP2_REFUSED_STREAM: REFUSED,
  NGHTTP2_NO_ERROR,
  NGHTTP2_INTERNAL_ERROR,
  NGHTTP2_ENHANCE_YOUR_CALM,
} = constants;

/**
 * Starts a server that sends its SETTINGS and then only frames that the test writes. `ids` collects the stream ids of
 * calls.
 */
async function scriptedServer(onCall: (socket: Socket, id: number) => unknown = () => {}) {
  const [ids, pings] = [[] as number[], [] as Socket[]];
  const served = await serveRawTcp((socket) => {
    socket.write(rawFrame(SETTINGS, 0, 0));
    readFrames(socket, (type, id) => {
      if (type === PING) pings.push(socket);
      if (type === HEADERS) onCall(socket, ids[ids.push(id) - 1]!);
    });
  });
  return { ...served, ids, pings };
}

/** Creates a client that uses the servers round robin, in this order. */
const roundRobinClient = (servers: Parameters<typeof clientOf>[0], options = {}) =>
  clientOf(servers, { balancer: new RoundRobin([]), codecs: [jsonCodec()], ...options });

function sourceOf(list: string[]) {
  const source = new Feed({ newest: () => list });
  return { source, set: (next: string[]) => ((list = next), source.changed()) };
}

describe('a call that the server has not processed', () => {
  it('is retried after REFUSED_STREAM, even beyond `maxAttempts`', async () => {
    const { write } = await serveRawHttp2((stream, count) => (count < 2 ? stream.close(REFUSED) : echo(stream)), {
      maxAttempts: 1,
    });
    expect(await write(1)).toEqual([1]);
  });

  it.each([NGHTTP2_NO_ERROR, NGHTTP2_ENHANCE_YOUR_CALM, REFUSED])(
    'is retried only if its stream id is above the last id of a GOAWAY with code %i',
    async (code) => {
      const leaving = await scriptedServer((socket, id) => id === 3 && socket.end(goAway(1, code)));
      const [other, { source, set }] = [await serveRawHttp2(echo), sourceOf([leaving.address])];
      const { write, client } = roundRobinClient(source);
      await expect.poll(() => client.status().servers).toHaveLength(1);
      const taken = failureOf(write(1));
      await expect.poll(() => leaving.ids).toEqual([1]);
      const refused = write(2);
      set([other.address]);
      expect(await refused).toEqual([2]);
      expect(await taken).toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
    },
  );

  it('has an unknown outcome if REFUSED_STREAM follows the response headers', async () => {
    const head = Buffer.concat([Buffer.of(0x88, 0x5f, 16), Buffer.from('application/grpc')]); // in HPACK
    const { address, ids } = await scriptedServer((socket, id) =>
      socket.write(Buffer.concat([rawFrame(HEADERS, 4, id, head), rawFrame(RST_STREAM, 0, id, words(REFUSED))])),
    );
    const { write } = clientOf([address], { timeoutMs: 10_000 });
    expect(await failureOf(write(1))).toMatchObject({ outcome: 'unknown' });
    expect(ids).toEqual([1]);
  });

  it('resends its stream items on a retry, including an item that was still pending', async () => {
    const second = Promise.withResolvers<void>();
    async function* items() {
      yield 1;
      await second.promise;
      yield* [2, 3];
    }
    const { upload } = await serveRawHttp2((stream, count) => {
      if (count === 0) return void stream.once('data', () => stream.close(REFUSED));
      second.resolve();
      echo(stream);
    });
    expect(await upload(items())).toEqual([1, 2, 3]);
  });

  it('fails without a retry when its stream has outgrown the replay buffer', async () => {
    const { upload, heads } = await serveRawHttp2((stream) => stream.on('data', () => stream.close(REFUSED)));
    expect(await failureOf(upload(yieldThenHang('a'.repeat(256 << 10))))).toMatchObject({ outcome: 'failed' });
    expect(heads).toHaveLength(1);
  });
});

describe('a call that the server may have processed', () => {
  it('is not retried after a GOAWAY with INTERNAL_ERROR, whose last id is unreliable in Node.js', async () => {
    const { address, ids } = await scriptedServer((socket) => socket.end(goAway(0, NGHTTP2_INTERNAL_ERROR)));
    const error = await failureOf(clientOf([address], { timeoutMs: 10_000 }).write(1));
    expect([error, ids]).toMatchObject([{ code: 'connection-lost', outcome: 'unknown' }, [1]]);
  });

  it('is retried after a lost connection only if it is idempotent', async () => {
    const { write, read, heads } = await serveRawHttp2((stream, count) =>
      count < 2 ? stream.session!.destroy() : echo(stream),
    );
    expect(await failureOf(write(1))).toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
    expect([await read(2), heads.length]).toEqual([[2], 3]);
  });

  it('is hedged on another server, and the slow attempt is cancelled', async () => {
    const [clock, slow, quick] = [new VirtualClock(), await serveRawHttp2(() => {}), await serveRawHttp2(echo)];
    const output = roundRobinClient([slow.address, quick.address], { hedgeMs: 10, clock }).read(1);
    await expect.poll(() => slow.streams).toHaveLength(1);
    clock.advance(10);
    expect(await output).toEqual([1]);
    await expect.poll(() => slow.streams[0]!.rstCode).toBe(constants.NGHTTP2_CANCEL);
  });

  it('finishes after a GOAWAY, while new calls get a new connection', async () => {
    const { write, streams, sessions, client } = await serveRawHttp2((stream, count) => count > 0 && echo(stream));
    const first = write(1);
    await write(2);
    sessions[0]!.goaway();
    await expect.poll(() => client.status().servers[0]!.state).toBe('idle');
    expect([await write(3), sessions.length]).toEqual([[3], 2]);
    echo(streams[0]!);
    expect(await first).toEqual([1]);
    await expect.poll(() => client.status().connections).toBe(1);
  });
});

describe('stream resets', () => {
  it.each(['write', 'upload'] as const)(
    'aborting a `%s` call just after another call fails defers the reset until nghttp2 has returned',
    async (kind) => {
      const client = await serveRawHttp2((stream, count) => count === 1 && reply(stream, [], { 'grpc-status': '3' }));
      const request = vi.spyOn(Object.getPrototypeOf(await dial(client.address)) as ClientHttp2Session, 'request');
      onTestFinished(() => request.mockRestore());
      const controller = new AbortController();
      void failureOf(client[kind](kind === 'write' ? ([1] as never) : yieldThenHang(1), { signal: controller.signal }));
      await failureOf(client.write(2));
      controller.abort();
      expect(request.mock.results[0]!.value).toMatchObject({ closed: false });
      await expect.poll(() => client.streams[0]!.rstCode).toBe(constants.NGHTTP2_CANCEL);
    },
  );
});

describe('a gRPC client', () => {
  it('connects on the first call, and only once for concurrent calls', async () => {
    const { write, client, sessions, address } = await serveRawHttp2(echo);
    expect(client.status()).toEqual({ state: 'open', calls: 0, connections: 0, servers: [{ address, state: 'idle' }] });
    const calls = [1, 2, 3].map((input) => write(input));
    expect(client.status()).toMatchObject({ calls: 3, servers: [{ state: 'connecting' }] });
    await Promise.all(calls);
    expect(client.status()).toMatchObject({ calls: 0, connections: 1, servers: [{ state: 'ready' }] });
    expect(sessions).toHaveLength(1);
  });

  it('stops connecting after `connectTimeoutMs`, and later calls skip that server', async () => {
    const [clock, silent, good] = [new VirtualClock(), await serveRawTcp(), await serveRawHttp2(echo)];
    const { write, client } = roundRobinClient([silent.address, good.address], { clock, connectTimeoutMs: 1000 });
    const first = write(1);
    clock.advance(1000);
    expect(await first).toEqual([1]);
    expect(client.status().servers[0]).toMatchObject({ state: 'failing', error: { cause: { code: 'timeout' } } });
    clock.advance(100);
    for (const input of [2, 3]) expect(await write(input)).toEqual([input]);
    expect(client.status().connections).toBe(2);
  });

  it('reports the outcome `failed` for a call that times out while connecting', async () => {
    const { write } = clientOf([(await serveRawTcp()).address]);
    expect(await failureOf(write(1, { timeoutMs: 20 }))).toMatchObject({ code: 'timeout', outcome: 'failed' });
  });

  it('opens a new connection when stream ids are exhausted', async () => {
    const { write, sessions, address, streams } = await serveRawHttp2(echo);
    const prototype = Object.getPrototypeOf(await dial(address)) as ClientHttp2Session;
    const { request } = prototype;
    const spy = vi.spyOn(prototype, 'request').mockImplementationOnce(function (this: ClientHttp2Session, ...given) {
      (this as unknown as { setNextStreamID(id: number): void }).setNextStreamID(2 ** 31 - 3);
      return request.apply(this, given);
    });
    onTestFinished(() => spy.mockRestore());
    expect(await Promise.all([1, 2, 3].map((input) => write(input)))).toEqual([[1], [2], [3]]);
    expect([streams.map(({ id }) => id), sessions.length]).toEqual([[2 ** 31 - 3, 2 ** 31 - 1, 1], 3]);
  });
});

describe('the limits on calls', () => {
  it("queues calls beyond the server's stream limit, and reports `failed` if they time out unsent", async () => {
    const { write, streams } = await serveRawHttp2(
      (stream, count) => count > 0 && echo(stream),
      {},
      { settings: { maxConcurrentStreams: 1 } },
    );
    const calls = [write(1), write(2)];
    await expect.poll(() => streams).toHaveLength(1);
    expect(await failureOf(write(3, { timeoutMs: 20 }))).toMatchObject({ code: 'timeout', outcome: 'failed' });
    echo(streams[0]!);
    expect([await Promise.all(calls), streams.length]).toEqual([[[1], [2]], 2]);
  });

  it('refuses calls beyond `maxCalls`', async () => {
    const { write } = await serveRawHttp2(echo, { maxCalls: 2 });
    const results = await Promise.all([1, 2, 3].map((input) => failureOf(write(input))));
    expect(results).toMatchObject([{ output: [1] }, { output: [2] }, { code: 'overloaded', outcome: 'failed' }]);
  });
});

describe('keep-alive', () => {
  it('pings every five minutes, only while a call is open', async () => {
    const clock = new VirtualClock();
    const { write, download, sessions } = await serveRawHttp2(
      (stream) => (stream.id === 7 ? stream.respond(HEAD) : echo(stream)),
      { clock },
    );
    let pings = 0;
    const pingsAfter = async (ms: number) => (clock.advance(ms), await write(1), await write(1), pings);
    await write(1);
    sessions[0]!.on('ping', () => pings++);
    expect(await pingsAfter(300_000)).toBe(0);
    void drain(download(1));
    await write(1);
    expect([await pingsAfter(299_999), await pingsAfter(1), await pingsAfter(299_999)]).toEqual([0, 1, 1]);
  });

  it('ends the calls of a server that does not answer a ping', async () => {
    const [clock, { address, ids, pings }] = [new VirtualClock(), await scriptedServer()];
    const { chat, client } = clientOf([address], { clock, keepAliveMs: 1000, keepAliveTimeoutMs: 100 });
    const ended = drain(chat(yieldThenHang()));
    await expect.poll(() => ids).toEqual([1]);
    clock.advance(1000);
    await expect.poll(() => pings).toHaveLength(1);
    clock.advance(100);
    expect((await ended).error).toMatchObject({
      code: 'connection-lost',
      outcome: 'unknown',
      cause: { code: 'timeout' },
    });
    await expect.poll(() => client.status().connections).toBe(0);
  });

  it('detects a dead connection by pinging when a call times out', async () => {
    const [clock, { address, ids }] = [new VirtualClock(), await scriptedServer()];
    const { write, client } = clientOf([address], { clock, timeoutMs: 50, keepAliveTimeoutMs: 100 });
    void failureOf(write(1));
    await expect.poll(() => ids).toEqual([1]);
    clock.advance(150);
    await expect.poll(() => client.status().connections).toBe(0);
  });

  it('pings a slow server only once for all calls that time out', async () => {
    const clock = new VirtualClock();
    const { write, streams, sessions } = await serveRawHttp2(() => {}, { clock, timeoutMs: 50 });
    let pings = 0;
    for (let count = 1; count <= 4; count++) {
      void failureOf(write(1));
      await expect.poll(() => streams).toHaveLength(count);
      if (count === 1) sessions[0]!.on('ping', () => pings++);
      clock.advance(50);
    }
    expect(pings).toBe(1);
  });

  it('doubles its ping interval after too_many_pings, and reports the change', async () => {
    const [clock, { address, ids, pings, sockets }] = [new VirtualClock(), await scriptedServer()];
    const { chat, errors } = clientOf([address], { clock, keepAliveMs: 3000 });
    const first = drain(chat(yieldThenHang()));
    await expect.poll(() => ids).toEqual([1]);
    clock.advance(3000);
    sockets[0]!.write(goAway(1, NGHTTP2_ENHANCE_YOUR_CALM, 'too_many_pings'));
    expect((await first).error).toMatchObject({ code: 'connection-lost' });
    expect(errors).toMatchObject([{ message: expect.stringContaining('6000 ms') }]);
    const pingsAfter = async (ms: number) => {
      const count = ids.length;
      clock.advance(ms);
      void drain(chat(yieldThenHang())); // arrives after any ping
      await expect.poll(() => ids).toHaveLength(count + 1);
      return pings.filter((socket) => socket === sockets[1]).length;
    };
    expect([await pingsAfter(0), await pingsAfter(5999), await pingsAfter(1)]).toEqual([0, 0, 1]);
  });
});

describe('a client with a server source', () => {
  it('lets a removed server finish its calls, then closes the connection', async () => {
    const [old, next] = [await serveRawHttp2(() => {}), await serveRawHttp2(echo)];
    const { source, set } = sourceOf([old.address]);
    const { write, client } = roundRobinClient(source);
    const first = write(1);
    await expect.poll(() => old.streams).toHaveLength(1);
    set([next.address]);
    await expect.poll(() => client.status().servers).toMatchObject([{ address: next.address }]);
    expect(await write(2)).toEqual([2]);
    reply(old.streams[0]!, [frame('late')]);
    expect(await first).toBe('late');
    await expect.poll(() => old.sessions[0]!.destroyed).toBe(true);
  });

  it.each([false, true])('reports and ignores an address without a port (skipInvalid: %s)', async (skipInvalid) => {
    const { address } = await serveRawHttp2(echo);
    const { source, set } = sourceOf([address]);
    const { write, errors, client } = roundRobinClient(Object.assign(source, { skipInvalid }));
    await write(1);
    set([address, '127.0.0.1']);
    await expect.poll(() => errors).toMatchObject([{ message: expect.stringContaining('host:port') }]);
    expect(client.status().servers).toEqual([{ address, state: 'ready' }]);
  });
});

describe('closing', () => {
  it('rejects sent calls with the outcome `unknown`, and queued or later calls with `failed`', async () => {
    const { write, client, streams, sessions } = await serveRawHttp2(
      () => {},
      {},
      { settings: { maxConcurrentStreams: 1 } },
    );
    const calls = [failureOf(write(1)), failureOf(write(2))];
    await expect.poll(() => streams).toHaveLength(1);
    await client.close();
    const errors = await Promise.all([...calls, failureOf(write(3))]);
    expect(errors).toMatchObject(['unknown', 'failed', 'failed'].map((outcome) => ({ code: 'closed', outcome })));
    expect(client.status()).toMatchObject({ state: 'closed', calls: 0, connections: 0 });
    await expect.poll(() => sessions[0]!.destroyed).toBe(true);
  });

  it('ends a call that waits for a source to list a server', async () => {
    const { write, client } = clientOf(yieldThenHang<string[]>());
    const ended = failureOf(write(1));
    await client.close();
    expect(await ended).toMatchObject({ code: 'closed', outcome: 'failed' });
  });
});

it.each([
  { servers: 'stock:1' },
  { servers: { a: 'http://stock:1' } },
  { servers: ['http://stock:1'] },
  { authority: 'a b' },
  { tls: true },
  { maxCalls: 0 },
  { connectTimeoutMs: 0 },
  { keepAliveMs: 0 },
])('`grpcClient` throws on the invalid option %o', (options) => {
  expect(() => grpcClient({ servers: [], ...(options as object) })).toThrow(`${Object.keys(options)[0]} is`);
});

describe('a gRPC client with its default balancer', () => {
  async function withFailingServer() {
    const failing = await serveRawHttp2((stream) => reply(stream, [], { 'grpc-status': '13' }));
    const healthy = await serveRawHttp2(echo);
    const { source, set } = sourceOf([failing.address, healthy.address]);
    const clock = new VirtualClock();
    let draws = 0;
    const { write } = clientOf(source, { clock, codecs: [jsonCodec()], random: () => (draws++ * 0.618) % 1 });
    await clock.run(0);
    for (let i = 0; i < 30; i++) await failureOf(write(1));
    return { failing, set, clock, write };
  }

  it('ejects a server after five consecutive internal errors', async () => {
    expect((await withFailingServer()).failing.heads).toHaveLength(5);
  });

  it('uses an ejected server again when no other server is left', async () => {
    const { failing, set, clock, write } = await withFailingServer();
    const before = failing.heads.length;
    set([failing.address]);
    await clock.run(0);
    await Promise.all([failureOf(write(1)), clock.run(1000)]);
    expect(failing.heads).toHaveLength(before + 1);
  });
});

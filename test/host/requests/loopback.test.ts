import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { Channel, Transport } from '../../../src/entries/core.ts';
import { openRequests, RequestError, type RequestContext, type RequestsOptions } from '../../../src/entries/host.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import { openGossipTransport } from '../../../src/entries/transport/gossip.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../../src/entries/transport/udp.ts';
import { openPortTransport } from '../../../src/entries/transport/worker.ts';
import { withLoopback } from '../../../src/host/requests/loopback.ts';

const node = { id: 'a', cluster: 'test', listen: { host: '127.0.0.1', port: 0 } };
const transports: Record<string, () => Transport | Promise<Transport>> = {
  memory: () => new MemoryNetwork().transport('a'),
  custom: () => createTransport({ id: 'a', send: () => {} }),
  port: () => openPortTransport({ id: 'a', cluster: 'test' }),
  tcp: () => openTcpTransport(node),
  udp: () => openUdpTransport(node),
  gossip: () => openGossipTransport(node),
};

describe.each(Object.entries(transports))('a request to the own id on the %s transport', (_, open) => {
  it('reaches the handler as a copy, until the transport closes', async () => {
    await using transport = await open();
    const stored: unknown[] = [];
    const handler = (body: unknown, { from }: RequestContext) => (stored.push({ from, body }), stored);
    await using requests = openRequests(transport.channel('c'), { handler });
    const body = { items: [1] };
    const pending = requests.request('a', body);
    body.items.push(2);
    expect(stored).toEqual([]);
    const answer = await pending;
    expect(answer).toEqual([{ from: 'a', body: { items: [1] } }]);
    expect(answer).not.toBe(stored);
    await transport.close();
    await expect(requests.request('a', 1)).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
  });

  it('is lost when the transport closes, and the signal of its handler aborts', async () => {
    const clock = new VirtualClock();
    await using transport = await open();
    const signals: AbortSignal[] = [];
    const handler = (_: unknown, { signal }: RequestContext) => (signals.push(signal), new Promise(() => {}));
    await using requests = openRequests(transport.channel('c'), { handler, clock });
    const result = requests.request('a', 1).catch((error: unknown) => error);
    await clock.run(1000);
    await transport.close();
    await clock.run(100);
    expect(signals).toMatchObject([{ aborted: true }]);
    expect(await result).toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
  });

  it("does not pass the caller's async context to the handler", async () => {
    const tenant = new AsyncLocalStorage<string>();
    await using transport = await open();
    const handler = () => tenant.getStore() ?? 'none';
    await using requests = openRequests(transport.channel('c'), { handler });
    expect(await tenant.run('caller', () => requests.request('a', 1))).toBe('none');
  });
});

describe.each(['a', 'b'])('a request from a to %s', (to) => {
  function start(options: RequestsOptions) {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, codec: messagePackCodec() });
    const [a, b] = ['a', 'b'].map((id) => {
      const channel = network.transport(id, { maxMessageBytes: 400 }).channel('c');
      const requests = openRequests(channel, { clock, onError: () => {}, ...options });
      onTestFinished(() => requests.close());
      return requests;
    });
    const ask = (body: unknown, signal?: AbortSignal) => a!.request(to, body, { signal }).catch((error) => error);
    return { clock, ask, caller: a!, server: to === 'a' ? a! : b! };
  }
  const hang = (signals: AbortSignal[]) => (_: unknown, context: RequestContext) =>
    new Promise(() => signals.push(context.signal));
  const refusal = new RequestError('stale', 'too old', { outcome: 'failed', details: { epoch: 3 } });

  it.each<[string, RequestsOptions, unknown, object]>([
    ['has no handler', {}, 1, { code: 'not-served', outcome: 'failed' }],
    ['is too large', { handler: () => 1 }, 'x'.repeat(400), { code: 'too-large', outcome: 'failed' }],
    ['cannot be encoded', { handler: () => 1 }, () => {}, { code: 'not-encodable' }],
    ['has too large an answer', { handler: () => 'x'.repeat(400) }, 1, { code: 'reply-dropped', outcome: 'unknown' }],
    ['is refused', { handler: () => Promise.reject(refusal) }, 1, { code: 'stale', details: { epoch: 3 } }],
    ['meets a bug', { handler: () => Promise.reject(new Error('bug')) }, 1, { code: 'internal', outcome: 'unknown' }],
  ])('fails if it %s', async (_, options, body, error) => {
    expect(await start(options).ask(body)).toMatchObject(error);
  });

  it('aborts its handler after a timeout or an abort', async () => {
    const signals: AbortSignal[] = [];
    const { clock, ask } = start({ handler: hang(signals), timeoutMs: 100 });
    const controller = new AbortController();
    const results = Promise.all([ask(1), ask(2, controller.signal)]);
    await clock.run(50);
    controller.abort('enough');
    await clock.run(1);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
    await clock.run(50);
    expect(signals[0]!.aborted).toBe(true);
    expect(await results).toMatchObject([{ code: 'timeout', outcome: 'unknown' }, 'enough']);
  });

  it('counts towards the limit of its peer', async () => {
    const { ask, server } = start({ handler: hang([]), maxServingPerPeer: 2 });
    void [ask(1), ask(2)];
    expect(await ask(3)).toMatchObject({ code: 'overloaded', outcome: 'failed' });
    expect(server.status()).toMatchObject({ serving: 2, overloaded: 1 });
  });

  it('starts no handler once both sides have closed', async () => {
    const signals: AbortSignal[] = [];
    const { clock, ask, caller, server } = start({ handler: hang(signals) });
    const first = ask(1);
    await clock.run(1);
    const second = ask(2);
    await Promise.all([caller.close(), server.close()]);
    await clock.run(1);
    expect(await Promise.all([first, second])).toMatchObject(Array(2).fill({ code: 'closed', outcome: 'unknown' }));
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  });
});

it('a request to the own id carries what the codec makes of its body, as one to a peer does', async () => {
  const codec = {
    encode: (value: unknown) => new TextEncoder().encode(JSON.stringify(value)),
    decode: (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(bytes)),
  };
  const transport = new MemoryNetwork({ codec }).transport('a');
  await using requests = openRequests(transport.channel('c'), { handler: (body) => typeof body });
  expect(await requests.request('a', new Date(0))).toBe('string');
});

it('requests to the own id share one timer that checks the transport, and leave none behind', async () => {
  const clock = new VirtualClock();
  const transport = new MemoryNetwork({ clock }).transport('a');
  await using requests = openRequests(transport.channel('c'), { handler: () => 1, clock });
  const after = vi.spyOn(clock, 'after');
  await Promise.all([...Array.from({ length: 50 }, () => requests.request('a', 1)), clock.run(10_000)]);
  expect(after.mock.calls.filter(([ms]) => ms > 0).length).toBeLessThan(10);
});

it('a request to the own id is lost with its transport, also while one to a peer is pending', async () => {
  const clock = new VirtualClock();
  const transport = createTransport({ id: 'a', addresses: { b: 'b' }, send: () => {} });
  const handler = () => new Promise(() => {});
  await using requests = openRequests(transport.channel('c'), { handler, clock });
  const [own] = ['a', 'b'].map((to) => requests.request(to, 1).catch((error: unknown) => error));
  await clock.run(1000);
  await transport.close();
  await clock.run(10_000);
  expect(await own).toMatchObject({ code: 'connection-lost' });
});

it('a loop of requests to the own id lets timers fire', async () => {
  await using requests = openRequests(new MemoryNetwork().transport('a').channel('c'), {
    handler: () => 1,
  });
  const signal = AbortSignal.timeout(1);
  for (let count = 0; count < 1e6 && !signal.aborted; count++) await requests.request('a', 1);
  expect(signal.aborted).toBe(true);
});

it('a request is `unreachable` on a channel that does not tell its node', async () => {
  const channel: Channel = {
    name: 'c',
    supports: { ordered: true, maxBytes: 100 },
    send: () => false,
    listen: () => () => {},
  };
  await using requests = openRequests(channel, { handler: () => 1 });
  await expect(requests.request('a', 1)).rejects.toMatchObject({ code: 'unreachable', outcome: 'failed' });
});

it('a channel with loopback keeps the routes and size limits of peers, and frees the channel when it stops', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, codec: messagePackCodec() });
  const inner = network.transport('a', { maxMessageBytes: 800 }).channel('c');
  const channel = withLoopback(inner, 'a', clock);
  const [atA, atB] = [vi.fn(), vi.fn()];
  network.transport('b', { maxMessageBytes: 400 }).channel('c').listen({ message: atB });
  const stop = channel.listen({ message: atA });
  expect([channel.send('a', 1), channel.send('b', 2), channel.send('c', 3)]).toEqual([true, true, false]);
  await clock.run(10);
  expect([atA.mock.calls, atB.mock.calls]).toEqual([[['a', 1]], [['a', 2]]]);
  expect([channel.maxBytesTo!('a'), channel.maxBytesTo!('b')]).toEqual([800, 400]);
  stop();
  expect(() => inner.listen({ message() {} })).not.toThrow();
});

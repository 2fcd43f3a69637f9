import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { processHolds } from '../../src/core/waiting/process-hold.ts';
import type { Codec } from '../../src/entries/core.ts';
import { createTransport } from '../../src/entries/transport/custom.ts';
import type { ByteStream, StreamConnector } from '../../src/transport/stream/byte-stream.ts';
import { keepDialing } from '../../src/transport/stream/dialer.ts';
import { StreamNode } from '../../src/transport/stream/node.ts';
import { checkStreamOptions } from '../../src/transport/stream/options.ts';
import { Target } from '../../src/transport/udp/target.ts';
import { catchWarnings } from '../support/warnings.ts';
import { controlFramesIn, helloFrame } from './stream-bench.ts';
import { VirtualWire } from './virtual-wire.ts';

const run = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
const addresses = { b: 'b' };
let wire: VirtualWire;

beforeEach(() => {
  vi.useFakeTimers();
  wire = new VirtualWire();
});

afterEach(() => {
  vi.useRealTimers();
});

async function close(node: StreamNode): Promise<void> {
  await Promise.all([node.close(), run(300)]);
}

describe('a transport without onConnectionProblem', () => {
  it('reports a misconfigured peer once, and again if the problem recurs', async () => {
    const [onError, atPeer] = [vi.fn(), vi.fn()];
    wire.node('a', { addresses, onError });
    for (const cluster of ['another', 'test', 'another']) {
      const b = wire.node('b', { cluster, onError: atPeer });
      await run(5000);
      await close(b);
    }
    const refusal = expect.objectContaining({
      code: 'connection-refused',
      message: expect.stringContaining('cluster'),
    });
    expect(onError.mock.calls).toEqual([[refusal], [refusal]]);
    expect(atPeer).not.toHaveBeenCalled(); // the acceptor does not report dialers that it does not know
  });

  it('reports a connected peer whose messages it cannot read', async () => {
    const onError = vi.fn();
    const codec: Codec = { encode: () => Uint8Array.of(0xc1), decode: () => null };
    const a = wire.node('a', { addresses, codec });
    wire
      .node('b', { onError })
      .channel('c')
      .listen({ message() {} });
    await run(100);
    a.channel('c').send('b', 1);
    await run(100);
    expect(onError.mock.calls).toEqual([[expect.objectContaining({ reason: 'malformed' })]]);
  });

  it('logs unreachable, unresponsive and departing peers at debug level only', async () => {
    const [warnings, log] = [catchWarnings(), vi.fn()];
    const nodes = [wire.node('a', { addresses, log }), wire.node('quiet', { addresses })];
    await run(2000);
    const b = wire.node('b', { addresses: { a: 'a' } });
    await run(2000);
    wire.pause('b');
    for (const node of nodes) node.channel('c').send('b', 1);
    await run(15_000);
    wire.resume('b');
    await close(b);
    expect(new Set(log.mock.calls.map(([level]) => String(level)))).toEqual(new Set(['debug']));
    expect(warnings).toEqual([]);
  });
});

it('onConnectionProblem receives connection problems instead of onError and log', async () => {
  const [listener, onError, log] = [vi.fn(), vi.fn(), vi.fn()];
  wire.node('b', { cluster: 'another' });
  wire.node('a', { addresses: { b: 'b', c: 'c' }, onConnectionProblem: listener, onError, log });
  await run(3000);
  expect([listener, onError, log].map(({ mock }) => mock.calls.length)).toEqual([2, 0, 0]);
});

it('a transport counts and reports a failure to accept connections', () => {
  const [onError, full] = [vi.fn(), new Error('too many open files')];
  const edge = {
    address: 'a',
    listen: (_: unknown, failed: (error: Error) => void) => failed(full),
  } as StreamConnector;
  const node = new StreamNode(checkStreamOptions({ id: 'a', cluster: 'test', onError }, String), edge);
  expect([onError.mock.calls, node.status().refused]).toEqual([[[full]], { 'accept-failed': 1 }]);
});

it('a transport reports a dial exception only once, and retries with backoff', async () => {
  const [onError, dial] = [vi.fn(), vi.fn(() => new URL('not a URL'))];
  const edge = { address: null, dial, listen() {}, close() {} } as unknown as StreamConnector;
  const options = checkStreamOptions({ id: 'a', cluster: 'test', addresses, onError }, (_, address) => String(address));
  const node = new StreamNode(options, edge);
  await run(350);
  expect(onError.mock.calls).toEqual([
    [expect.objectContaining({ code: 'dial-failed', cause: expect.any(TypeError) })],
  ]);
  expect(dial.mock.calls.length).toBeOneOf([4, 5]);
  await close(node);
});

it('a custom transport reports the first of consecutive send errors, and ignores ECONNREFUSED', async () => {
  const [onError, bug] = [vi.fn(), new TypeError('a bug')];
  const down = new TypeError('fetch failed', { cause: Object.assign(new Error('down'), { code: 'ECONNREFUSED' }) });
  const results = [down, null, bug, bug, null, bug, null, bug];
  const send = (): unknown => {
    const result = results.shift();
    return result ? Promise.reject(result) : null;
  };
  const transport = createTransport({ id: 'a', send, onError });
  while (results.length > 1) {
    transport.channel('c').send('b', 1);
    await run(0);
  }
  transport.channel('c').send('b', 1);
  await Promise.all([transport.close(), run(0)]);
  expect(onError.mock.calls).toEqual([[bug], [bug]]);
});

it('consecutive DNS lookup failures are flagged as repeated until a lookup succeeds', async () => {
  const answers = [null, null, ['::1'], ['10.0.0.1'], null];
  const repeated: boolean[] = [];
  const lookup = async () => answers.shift() ?? Promise.reject(new Error('not found'));
  const failed = (_: unknown, isRepeated: boolean) => void repeated.push(isRepeated);
  const resolving = { ipv6: false, mapped: false, lookup, now: Date.now, resolveEveryMs: 1500, failed };
  const target = new Target({ host: 'b.test', port: 1 }, resolving);
  for (const ms of [1000, 1000, 1000, 1500]) {
    await run(ms);
    target.endpoint();
  }
  await run(0);
  expect([answers, repeated]).toEqual([[], [false, true, true, false]]);
});

it('keepDialing uses jittered exponential backoff, and keeps the process alive until aborted', async () => {
  const [times, holds, controller] = [[] as number[], processHolds(), new AbortController()];
  const attempt = async (): Promise<'again'> =>
    times.push(Date.now()) === 20 ? 'again' : Promise.reject(new Error('refused'));
  const dialing = keepDialing(attempt, { reconnectMinMs: 100, reconnectMaxMs: 800 }, controller.signal);
  await run(20_000);
  expect(processHolds()).toBe(holds + 1);
  controller.abort();
  await dialing;
  expect(processHolds()).toBe(holds);
  const pauses = times.slice(1, 22).map((at, i) => at - times[i]!);
  const longest = [100, 200, 400, ...Array<number>(16).fill(800), 0, 100];
  expect(pauses.map((ms, i) => ms >= longest[i]! / 2 && ms <= longest[i]!)).toEqual(longest.map(() => true));
  expect(new Set(pauses.slice(3, 19)).size).toBeGreaterThan(8);
});

describe('simultaneous dials', () => {
  /** Dials node `a` as peer `b`, and collects the replies. */
  async function dialAsB(): Promise<() => unknown[]> {
    const [stream, received] = [wire.dial('b', 'a'), [] as Buffer[]];
    const hello = helloFrame({ id: 'b', incarnation: '1' });
    stream.begin({
      connected: () => stream.write(hello, () => {}),
      data: (chunk) => void received.push(Buffer.from(chunk)),
      closed() {},
    });
    await run(10);
    return () => controlFramesIn(received).map(({ type, reason }) => reason ?? type);
  }

  it('holds the newest inbound connection, and accepts it if the outbound dial fails', async () => {
    const unanswered: ByteStream[] = [];
    wire.listen('b', (stream) => unanswered.push(stream));
    const a = wire.node('a', { addresses });
    await run(10);
    const [first, second] = [await dialAsB(), await dialAsB()];
    expect([first(), second(), a.status().peers[0]!.connected]).toEqual([['duplicate'], [], false]);
    unanswered[0]!.destroy();
    await run(10);
    expect([second(), a.status().peers[0]!.connected]).toEqual([['hello'], true]);
  });

  it('silently rejects the inbound connection if the outbound dial has just won', async () => {
    const [onError, peer] = [vi.fn(), vi.fn()];
    wire.node('b', { incarnation: '1' });
    wire
      .node('a', { addresses, onError })
      .channel('c')
      .listen({ message() {}, peer });
    await run(10);
    expect((await dialAsB())()).toEqual(['duplicate']);
    expect([peer.mock.calls, onError.mock.calls]).toEqual([[['b', true]], []]);
  });
});

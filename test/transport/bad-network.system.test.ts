import { afterEach, describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import type { StreamTransport } from '../../src/entries/transport/tcp.ts';
import { budget, FIRST_SEED } from '../support/budget.ts';
import { Relay } from '../support/relay.ts';
import { spinUntil } from '../support/until.ts';
import { Authority } from './certificates.ts';
import { StreamBench, tcp, tls, type StreamKind, type StreamOptions } from './stream-bench.ts';
import { watch } from './transport-suite.ts';
import { platformWebSockets, ws } from './websocket-kinds.ts';

/** A message whose bytes derive from its number, so that corruption can be detected. */
interface NumberedMessage {
  readonly number: number;
  readonly bytes: Uint8Array;
}

function numbered(number: number, size: number): NumberedMessage {
  const bytes = new Uint8Array(size);
  for (let i = 0; i < size; i++) bytes[i] = number * 31 + i;
  return { number, bytes };
}

/** Verifies the bytes of each received message, and returns the message numbers. */
function numbersIn(messages: readonly { readonly message: unknown }[]): number[] {
  return messages.map(({ message }) => {
    const { number, bytes } = message as NumberedMessage;
    expect(Buffer.compare(bytes, numbered(number, bytes.length).bytes), `message ${number}`).toBe(0);
    return number;
  });
}

const kinds: readonly [string, StreamKind][] = [
  ['TCP', tcp],
  ['TCP with TLS', tls(await Authority.create('an authority'))],
  ['WebSocket', ws()],
  ...platformWebSockets.map(([name, constructor]): [string, StreamKind] => [`WebSocket ${name}`, ws(constructor)]),
];

describe.each(kinds.slice(0, budget(2, kinds.length)))('%s on a bad network', (_name, kind) => {
  const bench = new StreamBench(kind);
  let relay: Relay;

  /** Node a, and node b that dials it through a relay. */
  async function nodes(options: Partial<StreamOptions> = {}): Promise<[StreamTransport, StreamTransport]> {
    const a = await bench.node('a', options);
    relay = await Relay.open(/[\d.]+:\d+/.exec(a.address!)![0]);
    const addresses = { a: kind.address(relay.address) };
    return [a, await bench.node('b', { listen: null, addresses, ...options })];
  }

  afterEach(async () => {
    await bench.reset();
    await relay.close();
  });

  it(`delivers everything in order despite delays and fragmentation (seed ${FIRST_SEED})`, async () => {
    const random = seededRandom(FIRST_SEED);
    const [a, b] = await nodes();
    relay.delayMs = () => (random() < 0.05 ? 1 + Math.floor(random() * 3) : 0);
    relay.pieceBytes = () => 1 + Math.floor(random() * 3000);
    const atA = watch(a.channel('c'));
    await b.connected('a');
    for (let i = 0; i < 500; i++) {
      expect(b.channel('c').send('a', numbered(i, Math.floor(random() * 2000)))).toBe(true);
      if (i % 20 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    await atA.count(500);
    expect(numbersIn(atA.messages)).toEqual(Array.from({ length: 500 }, (_, i) => i));
    expect(relay.connections).toBe(1);
  });

  it(`never reorders, duplicates or corrupts messages on mid-frame disconnects (seed ${FIRST_SEED})`, async () => {
    const random = seededRandom(FIRST_SEED + 1);
    const [a, b] = await nodes({ reconnectMaxMs: 10 });
    const atA = watch(a.channel('c'));
    const channel = b.channel('c');
    let number = 0;
    for (let cut = 0; cut < 15; cut++) {
      await b.connected('a');
      const { connections } = relay;
      relay.cutAfterBytes = 1 + Math.floor(random() * 20_000);
      await spinUntil(
        () => {
          channel.send('a', numbered(number++, 500));
          return relay.connections > connections;
        },
        () => `connection ${connections + 1}`,
      );
    }
    relay.cutAfterBytes = Infinity;
    await spinUntil(() => channel.send('a', numbered(number, 500)), 'a connection that takes the last message');
    await atA.until('the last message', () =>
      atA.messages.some(({ message }) => (message as NumberedMessage).number === number),
    );
    const numbers = numbersIn(atA.messages);
    expect(numbers.every((n, i) => i === 0 || n > numbers[i - 1]!)).toBe(true);
    // The listener is notified of every disconnect, even if the new connection arrives before the old one is found
    // dead.
    expect(atA.peerEvents.every((notice, i) => notice === (i % 2 === 0 ? 'b up' : 'b down'))).toBe(true);
    expect(atA.peerEvents.length).toBeGreaterThanOrEqual(15);
  });

  it('queues up to `maxQueuedBytes` during a stall, then delivers every accepted message', async () => {
    const [a, b] = await nodes({ maxFrameBytes: 100_000, maxQueuedBytes: 300_000 });
    const atA = watch(a.channel('c'));
    await b.connected('a');
    relay.stall();
    const taken: number[] = [];
    let refused = 0;
    for (let i = 0; refused < 20; i++) {
      if (b.channel('c').send('a', numbered(i, 50_000))) taken.push(i);
      else refused++;
      expect(b.status().peers[0]!.queuedBytes).toBeLessThanOrEqual(300_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
    relay.resume();
    await atA.count(taken.length);
    expect(numbersIn(atA.messages)).toEqual(taken);
    expect(b.status().peers).toMatchObject([{ sent: taken.length, dropped: 20, queuedBytes: 0 }]);
  });

  it('times out a stalled handshake, and dials again', async () => {
    const a = await bench.node('a');
    relay = await Relay.open(/[\d.]+:\d+/.exec(a.address!)![0]);
    relay.stall();
    const addresses = { a: kind.address(relay.address) };
    const b = await bench.node('b', { listen: null, addresses, handshakeTimeoutMs: 100 });
    await spinUntil(() => (b.status().refused['handshake-timeout'] ?? 0) >= 2, 'two timeouts');
    relay.resume();
    await b.connected('a');
  });
});

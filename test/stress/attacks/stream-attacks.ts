import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { systemClock, type Transport } from '../../../src/entries/core.ts';
import { openRequests } from '../../../src/entries/host.ts';
import type { StreamTransport } from '../../../src/entries/transport/tcp.ts';
import { spinUntil } from '../../support/until.ts';
import {
  wrapRawSocket,
  controlFramesIn,
  frame,
  framesIn,
  helloFrame,
  StreamBench,
  untilRefused,
  type RawConnection,
  type StreamKind,
  type StreamOptions,
} from '../../transport/stream-bench.ts';
import { watch } from '../../transport/transport-suite.ts';

const codec = messagePackCodec();
const SECRET = 'a secret of more than sixteen bytes';
/** How many unfinished handshakes a node with a low `maxConnections` allows. */
const HANDSHAKES = 256;

/** Builds a message frame for channel 1, which must have been named first. */
const message = (value: unknown): Uint8Array => frame(1, codec.encode(value));
const channelName = (name: string): Uint8Array => frame(0, Uint8Array.of(1, ...Buffer.from(name)));

/** Opens a raw TCP connection, without TLS. */
function dialTcp(a: Transport): Promise<RawConnection> {
  const port = Number(/:(\d+)/.exec(a.status().address ?? ':1')![1]);
  return wrapRawSocket(connect(port, '127.0.0.1'), 'connect');
}

/** A node `a` that echoes on channel `c`, and a well-behaved peer. */
interface Fixture {
  readonly a: StreamTransport;
  readonly honest: StreamTransport;
  /** Asserts that the well-behaved peer still gets an echo. */
  honestIsAnswered(): Promise<void>;
}

/**
 * Tests hostile peer behaviour beyond the malformed bytes of `stream-suite.ts`. The node must keep running, stay within
 * its limits and serve other peers.
 */
export function attackSuite(name: string, kind: StreamKind): void {
  const bench = new StreamBench(kind);

  async function setUp(options: Partial<StreamOptions> = {}): Promise<Fixture> {
    const a = await bench.node('a', options);
    const channel = a.channel('c');
    channel.listen({ message: (from, value) => void channel.send(from, value) });
    const { secret } = options;
    const honest = await bench.client('honest', [a], secret === undefined ? {} : { secret });
    const atHonest = watch(honest.channel('c'));
    await honest.connected('a');
    let asked = 0;
    return {
      a,
      honest,
      async honestIsAnswered() {
        asked++;
        expect(honest.channel('c').send('a', asked)).toBe(true);
        await atHonest.until(`answer ${asked}`, () => atHonest.messages.at(-1)?.message === asked);
      },
    };
  }

  async function openAs(a: Transport, id: string, fields: Record<string, unknown> = {}): Promise<RawConnection> {
    const bare = await bench.dial(a, id);
    bare.write(helloFrame({ id, ...fields }));
    await spinUntil(
      () => a.status().peers.some((peer) => peer.id === id && peer.connected),
      () => `${id} is connected`,
    );
    return bare;
  }

  describe(`${name}: a node with a misbehaving peer`, () => {
    afterEach(bench.reset);

    it('serves others while a partial hello is pending, and drops it after `handshakeTimeoutMs`', async () => {
      const { a, honestIsAnswered } = await setUp({ handshakeTimeoutMs: 200 });
      const bare = await bench.dial(a);
      bare.write(helloFrame().subarray(0, 20));
      await honestIsAnswered();
      await bare.closed;
      expect(a.status().refused).toEqual({ 'handshake-timeout': 1 });
    });

    it('does not extend `handshakeTimeoutMs` for a hello sent byte by byte', async () => {
      const { a, honestIsAnswered } = await setUp({ handshakeTimeoutMs: 200 });
      const bare = await bench.dial(a);
      let over = false;
      void bare.closed.then(() => (over = true));
      for (let sent = 0; !over; sent++) {
        if (sent < 100) bare.write(Uint8Array.of(sent === 3 ? 200 : 0)); // the first four bytes are the frame length
        await honestIsAnswered();
      }
      expect(a.status().refused).toEqual({ 'handshake-timeout': 1 });
    });

    it('serves others while a peer holds a partial frame open', async () => {
      const { a, honestIsAnswered } = await setUp();
      const bare = await openAs(a, 'x');
      bare.write(Buffer.concat([channelName('c'), Uint8Array.of(0, 0x40, 0, 0), new Uint8Array(50_000)]));
      await honestIsAnswered();
      expect(
        a
          .status()
          .peers.map(({ id }) => id)
          .sort(),
      ).toEqual(['honest', 'x']);
      bare.reset();
      await spinUntil(() => a.status().peers.length === 1, 'x is gone');
      expect(a.status().refused).toEqual({});
    });

    it('counts messages for thousands of unknown channels under one refusal reason', async () => {
      const { a, honestIsAnswered } = await setUp();
      const bare = await openAs(a, 'x');
      const count = 3000;
      for (let i = 0; i < count; i++) bare.write(Buffer.concat([channelName(`unknown-${i}`), message(i)]));
      await untilRefused(a, 'unknown-channel', count);
      await honestIsAnswered();
      expect(a.status().refused).toEqual({ 'unknown-channel': count });
    });

    it('bounds the send queue of a peer that floods it and never reads', async () => {
      const maxQueuedBytes = 300_000;
      const { a, honestIsAnswered } = await setUp({ maxFrameBytes: 10_000, maxQueuedBytes });
      const bare = await openAs(a, 'x', { maxFrameBytes: 10_000 });
      bare.pause();
      bare.write(channelName('c'));
      const dropped = (): number => a.status().peers.find(({ id }) => id === 'x')!.dropped;
      for (let i = 0; dropped() < 100; i++) {
        expect(i).toBeLessThan(20_000);
        bare.write(message(new Uint8Array(9000)));
        if (i % 20 === 0) await honestIsAnswered();
        expect(a.status().peers.find(({ id }) => id === 'x')!.queuedBytes).toBeLessThanOrEqual(maxQueuedBytes);
      }
      await honestIsAnswered();
    });

    it('serves others while a peer floods it with small messages', async () => {
      const { a, honestIsAnswered } = await setUp();
      const bare = await openAs(a, 'x');
      const flood = Buffer.concat([channelName('c'), ...Array.from({ length: 5000 }, () => message('flood'))]);
      const received = (): number => a.status().peers.find(({ id }) => id === 'x')!.received;
      for (let round = 0; round < 20; round++) {
        bare.write(flood);
        await honestIsAnswered();
      }
      await spinUntil(() => received() === 100_000, 'all of the flood was received');
    });

    it("rejects one peer's excess requests with `overloaded`, and still serves others", async () => {
      const { a, honest } = await setUp();
      const maxServing = 10;
      const served = maxServing / 2;
      const handler = (body: unknown): unknown => (body === 'honest' ? 'answer' : new Promise(() => {}));
      const requests = openRequests(a.channel('requests'), { clock: systemClock, handler, maxServing });
      const bare = await openAs(a, 'x', { maxFrameBytes: 1 << 20 });
      const asked = Array.from({ length: 1000 }, (_, id) => message({ type: 'request', run: 1, id, body: null }));
      bare.write(Buffer.concat([channelName('requests'), ...asked]));
      const refused = (): number => framesIn(bare.received).filter((bytes) => bytes[0] !== 0).length;
      await spinUntil(
        () => refused() === 1000 - served,
        () => `${refused()} are refused`,
      );
      const answers = framesIn(bare.received).filter((bytes) => bytes[0] !== 0);
      for (const answer of answers) expect(codec.decode(answer.subarray(1))).toMatchObject({ code: 'overloaded' });
      expect(requests.status()).toMatchObject({ serving: served, overloaded: 1000 - served });
      const asking = openRequests(honest.channel('requests'), { clock: systemClock });
      expect(await asking.request('a', 'honest')).toBe('answer');
      await Promise.all([asking.close(), requests.close()]);
    });

    it('counts malformed requests and still serves valid requests', async () => {
      const { a, honestIsAnswered } = await setUp();
      const requests = openRequests(a.channel('requests'), { clock: systemClock, handler: () => 'answer' });
      const bare = await openAs(a, 'x', { maxFrameBytes: 1 << 20 });
      const run = 1;
      const bad = [
        7,
        null,
        [],
        {},
        { type: 'order', run, id: 1 },
        { type: 'request', run: -1, id: 1 },
        { type: 'request' },
      ];
      const good = { type: 'request', run, id: 9, body: null, unknown: { field: 1 } };
      bare.write(Buffer.concat([channelName('requests'), ...[...bad, good].map(message)]));
      await spinUntil(() => framesIn(bare.received).some((bytes) => bytes[0] !== 0), 'the good one is answered');
      expect(requests.status()).toMatchObject({ malformed: bad.length, served: 1 });
      await honestIsAnswered();
      await requests.close();
    });
  });

  describe(`${name}: protection against connection exhaustion and impersonation`, () => {
    afterEach(bench.reset);

    it('evicts the oldest silent connection to admit a peer', async () => {
      const a = await bench.node('a', { maxConnections: 8, handshakeTimeoutMs: 60_000 });
      const silent: RawConnection[] = [];
      for (let i = 0; i < HANDSHAKES; i++) silent.push(await bench.dial(a));
      const honest = await bench.client('honest', [a]);
      await honest.connected('a');
      await silent[0]!.closed;
      expect(a.status().refused).toEqual({ 'too-many-connections': 1 });
    });

    it('admits and keeps a peer even if evicted attackers keep reconnecting', async () => {
      const a = await bench.node('a', { maxConnections: 32, handshakeTimeoutMs: 60_000 });
      let attacking = true;
      const comeBack = async (): Promise<void> => {
        while (attacking) await (await dialTcp(a)).closed;
      };
      const attackers = Array.from({ length: HANDSHAKES + 2 }, comeBack);
      await untilRefused(a, 'too-many-connections', 40);
      const honest = await bench.client('honest', [a]);
      await honest.connected('a');
      const refused = a.status().refused['too-many-connections']!;
      await untilRefused(a, 'too-many-connections', refused + 40); // the peer must stay connected meanwhile
      expect(a.status().peers).toMatchObject([{ id: 'honest', connected: true }]);
      attacking = false;
      await a.close();
      await Promise.all(attackers);
    });

    it('admits a peer even if refused connections never hang up', async () => {
      const a = await bench.node('a', { maxConnections: 4, closeGraceMs: 60_000 });
      for (let i = 0; i < HANDSHAKES; i++) {
        const bare = await bench.dial(a);
        bare.pause();
        bare.write(helloFrame({ cluster: 'other' }));
      }
      await untilRefused(a, 'cluster', HANDSHAKES);
      const honest = await bench.client('honest', [a]);
      await honest.connected('a');
    });

    it('never evicts a connection that has completed its handshake', async () => {
      const a = await bench.node('a', { maxConnections: 2, handshakeTimeoutMs: 60_000 });
      const [x, y] = [await openAs(a, 'x'), await openAs(a, 'y')];
      const silent: RawConnection[] = [];
      for (let i = 0; i < HANDSHAKES + 5; i++) silent.push(await bench.dial(a));
      await silent[4]!.closed;
      expect(a.status().refused).toEqual({ 'too-many-connections': 5 });
      expect(a.status().peers.map(({ id }) => id)).toEqual(['x', 'y']);
      for (const bare of [x, y]) bare.reset();
    });

    it('keeps a peer connected when an attacker claims its id without the secret', async () => {
      const { a, honestIsAnswered } = await setUp({ secret: SECRET });
      const nonce = new Uint8Array(32);
      for (let i = 0; i < 20; i++) {
        const bare = await bench.dial(a, 'honest');
        bare.write(helloFrame({ id: 'honest', nonce, incarnation: String(i) }));
        await spinUntil(() => controlFramesIn(bare.received).length >= 2, 'it is challenged');
        bare.write(frame(0, codec.encode({ type: 'proof', proof: new Uint8Array(32) })));
        await bare.closed;
        await honestIsAnswered();
      }
      expect(a.status().refused).toEqual({ unauthenticated: 20 });
    });
  });
}

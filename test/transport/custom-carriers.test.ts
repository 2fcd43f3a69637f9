import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock, TimeoutError } from '../../src/entries/core.ts';
import { createTransport, type CustomTransportOptions } from '../../src/entries/transport/custom.ts';
import { encodePacket, parsePacket } from '../../src/transport/custom/packet.ts';
import { ECHO_CHANNEL, PROBE_CHANNEL } from '../../src/transport/custom/part-support.ts';
import { encodePart, PART_CHANNEL, PartCollector } from '../../src/transport/custom/parts.ts';
import { asPreviousRelease } from './previous-release.ts';

const run = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
const bytesOf = (length: number): Buffer => Buffer.alloc(length, 'abcdefghijklm');

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Two transports. `carry` is the `send` of `a`. */
function setup(
  carry: (packet: Uint8Array, deliver: () => void) => unknown = (_, deliver) => deliver(),
  options: Partial<CustomTransportOptions> = {},
) {
  const peer = { isPrevious: false, answers: true };
  const b = createTransport({ id: 'b', send: (packet) => peer.answers && a.receive(packet) });
  const deliver = (packet: Uint8Array): void =>
    peer.isPrevious ? asPreviousRelease(packet, b.receive, a.receive) : b.receive(packet);
  const a = createTransport({
    id: 'a',
    onError() {},
    send: (packet) => carry(packet, () => deliver(packet)),
    ...options,
  });
  onTestFinished(() => a.close());
  const received: unknown[] = [];
  for (const name of ['c', 'other']) b.channel(name).listen({ message: (_, message) => received.push(message) });
  const send = (message: unknown, channel = 'c') => a.channel(channel).trySend!('b', message);
  const hasOnly = (message: Buffer): boolean => received.length === 1 && message.equals(received[0] as Uint8Array);
  return { a, b, peer, received, send, hasOnly };
}

const REFUSALS: Record<string, () => unknown> = {
  throws() {
    throw new Error('max_payload exceeded');
  },
  rejects: () => Promise.reject(new Error('too long')),
  'answers 413': () => ({ status: 413 }),
  'answers 400': () => ({ status: 400 }),
  'rejects with a response of 500': () =>
    Promise.reject(Object.assign(new Error('bad'), { response: { status: 500 } })),
};

describe('a large message', () => {
  it('travels in packets of at most 75 kB, in any order and with duplicates', async () => {
    const sizes: number[] = [];
    const { send, hasOnly, a } = setup((packet, deliver) => {
      systemClock.after(50 - sizes.length, () => (deliver(), deliver()));
      sizes.push(packet.length);
    });
    send(bytesOf(2e6));
    await run(180);
    expect([hasOnly(bytesOf(2e6)), Math.max(...sizes) <= 75_000]).toEqual([true, true]);
    expect(a.status().peers).toMatchObject([{ sent: 1, dropped: 0, queuedBytes: 0 }]);
  });

  it.each([
    ['silently', () => {}],
    ['with the status 503', () => ({ status: 503 })],
  ])('arrives if the carrier loses every fifth packet %s', async (_, lose) => {
    let count = 0;
    const { send, hasOnly } = setup((_, deliver) => (++count % 5 === 0 ? lose() : deliver()));
    send(bytesOf(2e6));
    await run(2000);
    expect(hasOnly(bytesOf(2e6))).toBe(true);
  });

  it('arrives only once if a part that was asked for again was merely late', async () => {
    let count = 0;
    const { send, hasOnly } = setup((_, deliver) =>
      ++count === 2 ? void systemClock.after(1000, deliver) : deliver(),
    );
    send(bytesOf(100_000));
    await run(5000);
    expect(hasOnly(bytesOf(100_000))).toBe(true);
  });

  it('counts as dropped if all its parts fail', async () => {
    const { a, send } = setup((packet, deliver) => (packet.length > 1000 ? { status: 503 } : deliver()));
    for (const bytes of [100_000, 2e6]) send(bytesOf(bytes));
    await run(10);
    expect(a.status().peers).toMatchObject([{ dropped: 2, queuedBytes: 0 }]);
  });

  it('travels in one packet if it is within an explicit `maxMessageBytes`', async () => {
    const carry = vi.fn();
    setup(carry, { maxMessageBytes: 1e6 }).send(bytesOf(999_000));
    await run(0);
    expect(carry).toHaveBeenCalledOnce();
  });

  describe.each(Object.entries(REFUSALS))('on a carrier that %s above its limit', (_, refuse) => {
    const limitedTo = (limit: number) => (packet: Uint8Array, deliver: () => void) =>
      packet.length > limit ? refuse() : deliver();

    it.each([9000, 2e6])('arrives once, in smaller parts (%i bytes)', async (bytes) => {
      const { send, hasOnly } = setup(limitedTo(8000));
      send(bytesOf(bytes));
      await run(0);
      expect(hasOnly(bytesOf(bytes))).toBe(true);
    });

    it('arrives after an outage, even if only large messages are sent', async () => {
      let isDown = true;
      const { send, received } = setup((packet, deliver) =>
        isDown ? Promise.reject(new Error('down')) : limitedTo(32_768)(packet, deliver),
      );
      send(1);
      await run(10);
      isDown = false;
      for (const bytes of [50_000, 50_001]) {
        send(bytesOf(bytes));
        await run(10);
      }
      expect(received.at(-1)).toHaveLength(50_001);
    });

    it('arrives even if the peer cannot answer', async () => {
      const { send, hasOnly, peer } = setup(limitedTo(100_000));
      peer.answers = false;
      send(bytesOf(2e6));
      await run(1000);
      expect(hasOnly(bytesOf(2e6))).toBe(true);
    });

    it('is soon refused as `too-large` for a peer on 1.1.0, while small messages arrive', async () => {
      const { send, received, peer } = setup(limitedTo(100_000));
      peer.isPrevious = true;
      const reasons = [];
      for (let round = 0; round < 5; round++) {
        reasons.push(send(bytesOf(2e6)));
        await run(10);
        send(round);
        await run(10);
      }
      expect([reasons.at(-1), received]).toEqual(['too-large', [0, 1, 2, 3, 4]]);
    });
  });

  it.each([65_536, 8000])('arrives when repeated, if the carrier disconnects above %i bytes', async (limit) => {
    let downUntil = -Infinity;
    const { send, received } = setup((packet, deliver) => {
      if (packet.length > limit) downUntil = performance.now() + 100;
      return performance.now() < downUntil ? Promise.reject(new Error('socket closed')) : deliver();
    });
    for (let round = 0; round < 8; round++) {
      send('heartbeat');
      await run(10);
      send(bytesOf(200_000));
      await run(200);
    }
    expect(received.at(-1)).toHaveLength(200_000);
  });

  it('is not sent again after a timeout, because it may have arrived', async () => {
    const { send, hasOnly } = setup((packet, deliver) => {
      deliver();
      return packet.length > 40_000 ? Promise.reject(new TimeoutError('the request', 1)) : undefined;
    });
    send(bytesOf(50_000));
    await run(1000);
    expect(hasOnly(bytesOf(50_000))).toBe(true);
  });

  it('is sent again in parts after a refusal, even if the queue is full', async () => {
    const carry = async (packet: Uint8Array, deliver: () => void) =>
      packet.length > 30_000 ? { status: 413 } : deliver();
    const { send, received } = setup(carry, { maxQueuedBytes: 200_000 });
    let count = 0;
    while (send(bytesOf(50_000)) === null) count++;
    await run(1000);
    expect(received.length).toBe(count);
  });

  it('arrives after the carrier has lowered its limit', async () => {
    let limit = Infinity;
    const { send, received } = setup((packet, deliver) => (packet.length > limit ? { status: 413 } : deliver()));
    send(bytesOf(50_000));
    await run(10);
    limit = 8000;
    send(bytesOf(50_000));
    await run(10);
    expect(received.length).toBe(2);
  });

  it('is sent whole to a peer that has been rolled back to 1.1.0', async () => {
    const { send, received, peer } = setup();
    send(bytesOf(200_000));
    await run(2000);
    peer.isPrevious = true;
    send(bytesOf(200_000));
    await run(0);
    expect(received).toHaveLength(2);
  });

  it('is passed to `send` before the transport closes', async () => {
    const { a, send, hasOnly } = setup();
    send(bytesOf(2e6));
    await a.close();
    expect(hasOnly(bytesOf(2e6))).toBe(true);
  });

  it('leaves the size of later packets unchanged if it fails in an outage', async () => {
    let [isDown, packets] = [true, 0];
    const { send } = setup((_, deliver) => (isDown ? Promise.reject(new Error('down')) : (packets++, deliver())));
    send(bytesOf(50_000));
    await run(10);
    isDown = false;
    send(bytesOf(50_000));
    await run(10);
    expect(packets).toBe(1);
  });
});

it.each([
  ['another channel', 60_000, 'other'],
  ['the same channel, in large messages', 4e6, 'c'],
])('a heartbeat passes bulk data that fills the queue on %s', async (_, bytes, channel) => {
  let freeAt = 0;
  const { send, received } = setup((packet, deliver) => {
    freeAt = Math.max(freeAt, performance.now()) + packet.length / 2500; // 20 Mbit/s
    return new Promise((resolve) => systemClock.after(freeAt - performance.now(), () => resolve(deliver())));
  });
  while (send(bytesOf(bytes), channel) === null);
  await run(100);
  while (send(bytesOf(bytes), channel) === null);
  send('heartbeat');
  await run(300);
  expect(received.includes('heartbeat')).toBe(true);
});

it('a fast carrier whose `send` takes 100 ms delivers 25 MB per second', async () => {
  const { send, received } = setup(
    (_, deliver) => new Promise((resolve) => systemClock.after(100, () => resolve(deliver()))),
  );
  for (let count = 0; count < 1000; count++) {
    send(bytesOf(50_000));
    await run(2);
  }
  await run(100);
  expect(received.length).toBe(1000);
});

it('packets whose `send` never settles count as lost, and leave the queue', async () => {
  let isDown = true;
  const { a, send, received } = setup((_, deliver) => (isDown ? new Promise(() => {}) : deliver()));
  while (send(1) === null);
  await run(15_500);
  expect(a.status().peers).toMatchObject([{ connected: false, queuedBytes: 0 }]);
  isDown = false;
  send(2);
  await run(0);
  expect(received).toEqual([2]);
});

it('an address probe of 1.1.0 is echoed', async () => {
  const send = vi.fn();
  const body = Uint8Array.of(115, 116);
  createTransport({ id: 'a', send }).receive(
    encodePacket({ from: 'b', to: 'a', replyTo: '', channel: PROBE_CHANNEL, body }),
  );
  await run(0);
  expect(parsePacket(send.mock.calls[0]![0])).toMatchObject({ channel: ECHO_CHANNEL, body });
});

describe('a received part', () => {
  const part = { channel: 'c', id: 1, messageBytes: 2, offset: 0, data: Uint8Array.of(1) };

  it.each([
    ['malformed', { offset: 2 }],
    ['too-large', { messageBytes: 2 ** 40 }],
  ])('is refused as %s with %j', (reason, change) => {
    const transport = createTransport({ id: 'a', send() {}, onError() {} });
    const body = encodePart({ ...part, ...change });
    transport.receive(encodePacket({ from: 'b', to: 'a', replyTo: '', channel: PART_CHANNEL, body }));
    expect(transport.status().refused).toEqual({ [reason]: 1 });
  });

  it("is not joined with another sender's part", () => {
    const collector = new PartCollector(systemClock, 8192, () => {});
    collector.add('b', part);
    expect(collector.add('c', { ...part, offset: 1 })).toBeUndefined();
  });

  it('displaces the oldest unfinished message at the limit', () => {
    const collector = new PartCollector(systemClock, 8192, () => {});
    for (const id of [1, 2, 3]) collector.add('b', { ...part, id });
    expect([3, 1].map((id) => collector.add('b', { ...part, id, offset: 1 }))).toEqual([
      Uint8Array.of(1, 1),
      undefined,
    ]);
  });
});

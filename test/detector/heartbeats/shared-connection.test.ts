import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { FixedTimeout } from '../../../src/entries/detector.ts';
import { Heartbeats, parseMessage, type HeartbeatsOptions } from '../../../src/entries/detector/heartbeats.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { gpidOf, runOf } from './any-message.ts';

const BEAT = { type: 'beat', run: runOf(2, 1), sequence: 0, sentAt: 0, intervalMs: 1000, announcesSilence: true };

/** `Heartbeats` on the node a, whose peer b is driven by hand. */
async function start(options: Partial<HeartbeatsOptions> = {}) {
  const clock = new VirtualClock(3_600_000);
  const network = new MemoryNetwork({ clock, latencyMs: 1 });
  const [transport, peer] = [network.transport('a'), network.transport('b')];
  const heartbeats = new Heartbeats({ gpid: gpidOf(1, 1), transport, clock, watchAll: true, ...options });
  onTestFinished(() => heartbeats.close());
  const received: unknown[] = [];
  transport.channel('data').listen({ message: () => {} });
  peer.channel('heartbeats').listen({ message: (_from, message) => void received.push(message) });
  await clock.run(10);
  return {
    network,
    transport,
    heartbeats,
    condition: () => heartbeats.peer('b')?.condition,
    send: (message: object) => peer.channel('heartbeats').send('a', message),
    /** Returns the messages that b receives meanwhile. */
    async run(ms = 10) {
      await clock.run(ms);
      return received.splice(0);
    },
    async sendData(count: number, everyMs = 1000) {
      for (let i = 0; i < count; i++) {
        peer.channel('data').send('a', i);
        await clock.run(everyMs);
      }
    },
  };
}

describe('a peer that sends data but no more heartbeats', () => {
  it('is trusted until the data ends', async () => {
    const { send, sendData, run, condition } = await start();
    send(BEAT);
    await sendData(20);
    expect(condition()).toBe('trusted');
    await run(6000);
    expect(condition()).toBe('suspected');
  });

  it('is trusted by a detector whose timeout is under two intervals', async () => {
    const { send, sendData, condition } = await start({ detector: () => new FixedTimeout({ timeoutMs: 1800 }) });
    send(BEAT);
    await sendData(50, 100);
    expect(condition()).toBe('trusted');
  });

  it('is trusted after a heartbeat outside the schedule', async () => {
    const { send, sendData, condition } = await start();
    send(BEAT);
    send({ ...BEAT, sentAt: 1, offsetMs: 1 });
    await sendData(10);
    expect(condition()).toBe('trusted');
  });

  it('does not have its next, delayed heartbeat recorded by the failure detector', async () => {
    const detector = new FixedTimeout({ timeoutMs: 5000 });
    const heartbeat = vi.spyOn(detector, 'heartbeat');
    const { send, sendData, run } = await start({ detector: () => detector });
    send(BEAT);
    await sendData(10);
    send({ ...BEAT, sequence: 1 });
    await run();
    expect(heartbeat).toHaveBeenCalledTimes(1);
  });

  it('is suspected if the transport has no `status`', async () => {
    const { transport, send, sendData, condition } = await start();
    Object.assign(transport, { status: undefined });
    send(BEAT);
    await sendData(6);
    expect(condition()).toBe('suspected');
  });

  it('is suspected on time if the data ends before a heartbeat is overdue', async () => {
    const { send, sendData, run, condition } = await start();
    send(BEAT);
    await sendData(2);
    await run(3100);
    expect(condition()).toBe('suspected');
  });

  it.each([
    ['a notice of silence', { type: 'silence' }],
    ['a heartbeat without `announcesSilence`', { ...BEAT, sequence: 2, announcesSilence: undefined }],
    ['a heartbeat with an old number', BEAT],
    ['a heartbeat of an older run', { ...BEAT, run: runOf(2, 0) }],
  ])('is suspected after %s', async (_, message) => {
    const { send, sendData, condition } = await start({ intervalMs: 2000 });
    send({ ...BEAT, sequence: 1 });
    send(message);
    await sendData(6);
    expect(condition()).toBe('suspected');
  });

  it('is suspected after a reconnection', async () => {
    const { network, send, sendData, run, condition } = await start({ suspectOnDisconnect: false });
    send(BEAT);
    await run();
    network.disconnect('a', 'b');
    await run();
    network.connect('a', 'b');
    await sendData(6);
    expect(condition()).toBe('suspected');
  });

  it.each([
    ['ten minutes', 5000, 120],
    ['100 long intervals', 60_000, 100],
  ])('is suspected after %s', async (_, intervalMs, intervals) => {
    const { send, sendData, condition } = await start({ intervalMs });
    send({ ...BEAT, intervalMs });
    await sendData(intervals, intervalMs);
    expect(condition()).toBe('trusted');
    await sendData(6, intervalMs);
    expect(condition()).toBe('suspected');
  });
});

describe('a monitor', () => {
  it('requests a heartbeat four times from a peer that has not sent its first heartbeat', async () => {
    const { heartbeats, run } = await start();
    heartbeats.watch('b');
    expect(await run(20_000)).toEqual(Array(4).fill({ type: 'request' }));
  });

  it('requests a first heartbeat and suspects the peer on time, even if its own interval far exceeds `firstHeartbeatMs`', async () => {
    const { heartbeats, run, condition } = await start({ intervalMs: 3_600_000, firstHeartbeatMs: 10_000 });
    heartbeats.watch('b');
    expect(await run(10_500)).toEqual(Array(4).fill({ type: 'request' }));
    expect(condition()).toBe('suspected');
  });

  it('does not request heartbeats from a trusted peer', async () => {
    const { send, run } = await start();
    send(BEAT);
    expect(await run(10_000)).toEqual([]);
  });

  it('ignores a `silence` signal from an unknown peer', async () => {
    const { heartbeats, send, run, condition } = await start();
    send({ type: 'silence' });
    send(BEAT);
    await run();
    expect([condition(), heartbeats.status().malformed]).toEqual(['trusted', 0]);
  });

  it('accepts a `late-beat` of the previous release that repeats the last sequence number', async () => {
    const { heartbeats, send, run } = await start();
    send(BEAT);
    send({ ...BEAT, type: 'late-beat', sentAt: 40_000, offsetMs: 40_000 });
    await run();
    expect(heartbeats.peer('b')?.lastSentAt).toBe(40_000);
  });
});

describe('a sender', () => {
  it('answers a heartbeat request with one heartbeat that includes its offset from the schedule', async () => {
    const { heartbeats, send, run } = await start();
    heartbeats.beatTo('b');
    await run(2289);
    send({ type: 'request' });
    expect(await run()).toMatchObject([{ type: 'beat', sequence: 2, offsetMs: 300, announcesSilence: true }]);
    heartbeats.report({ load: 1 });
    expect(await run()).toEqual([]);
  });

  it('does not answer a peer to which it sends no heartbeats', async () => {
    const { send, run } = await start();
    send({ type: 'request' });
    expect(await run()).toEqual([]);
  });

  it('sends one `silence` signal when progress stops, and then ignores heartbeat requests', async () => {
    const { heartbeats, send, run } = await start({ progressTimeoutMs: 500 });
    heartbeats.beatTo('b');
    expect(await run(3000)).toMatchObject([{ type: 'beat' }, { type: 'silence' }]);
    send({ type: 'request' });
    expect(await run()).toEqual([]);
  });

  it('sends a heartbeat that is far off schedule with its offset', async () => {
    const { heartbeats, run } = await start({ intervalMs: 3_600_000 });
    await run(40_000);
    heartbeats.beatTo('b');
    const messages = await run();
    expect(messages).toMatchObject([{ type: 'beat', sequence: 0, offsetMs: expect.closeTo(40_000, -2) }]);
  });

  it('sends nothing after announcing its stop', async () => {
    const { heartbeats, run } = await start();
    heartbeats.beatTo('b');
    await run();
    const [, messages] = await Promise.all([heartbeats.stop().then(() => heartbeats.close()), run()]);
    expect(messages).toMatchObject([{ type: 'stopping' }]);
  });
});

it.each([NaN, '5', null])('`parseMessage` drops an `offsetMs` or `announcesSilence` of %s', (value) => {
  expect(parseMessage({ ...BEAT, offsetMs: value, announcesSilence: value })).toEqual({
    ...BEAT,
    announcesSilence: undefined,
  });
});

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { systemClock, type Clock, type QuorateError } from '../../src/entries/core.ts';
import type { StreamNode } from '../../src/transport/stream/node.ts';
import type { StreamTransportOptions } from '../../src/transport/stream/options.ts';
import { Ticker } from '../../src/transport/stream/ticker.ts';
import { budget } from '../support/budget.ts';
import { VirtualWire } from './virtual-wire.ts';

/** The message arrival times and peer events that a node received. */
interface ReceivedEvents {
  readonly at: number[];
  readonly notices: string[];
}

function listen(node: StreamNode): ReceivedEvents {
  const events: ReceivedEvents = { at: [], notices: [] };
  node.channel('c').listen({
    message: () => events.at.push(performance.now()),
    peer: (id, up) => events.notices.push(`${id} ${up ? 'up' : 'down'}`),
  });
  return events;
}

/** Sends a message ten times a second, like a protocol's heartbeat. */
function sendHeartbeats(node: StreamNode, to: string): void {
  systemClock.after(100, () => {
    node.channel('c').send(to, 'beat');
    sendHeartbeats(node, to);
  });
}

describe('dead connection detection', () => {
  let wire: VirtualWire;
  const run = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

  beforeEach(() => {
    vi.useFakeTimers();
    wire = new VirtualWire();
  });

  afterEach(() => {
    vi.useRealTimers();
  });

  /** Connects two nodes, and records the events at `b`. */
  async function pair(
    options: Partial<StreamTransportOptions> = {},
  ): Promise<[StreamNode, StreamNode, ReceivedEvents]> {
    const [a, b] = [wire.node('a', options), wire.node('b', options)];
    const atB = listen(b);
    a.setAddress('b', 'b');
    await run(10);
    return [a, b, atB];
  }

  it.each([1, 2, 3, 5, 8, 20, 60, ...budget([], [600])])(
    'resumes delivery soon after a partition of %i s',
    async (seconds) => {
      const [a, , atB] = await pair();
      sendHeartbeats(a, 'b');
      await run(5000);
      wire.cut('a');
      await run(seconds * 1000);
      wire.heal();
      const healed = performance.now();
      await run(5000);
      expect(atB.at.find((at) => at > healed)! - healed).toBeLessThan(350);
    },
  );

  it('reconnects to all peers as soon as one peer is reachable again', async () => {
    const [a] = await pair();
    const atA = listen(a);
    wire.node('c');
    a.setAddress('c', 'c');
    await run(100);
    wire.cut('a');
    sendHeartbeats(a, 'b');
    await run(600);
    sendHeartbeats(a, 'c');
    await run(10_000);
    wire.heal();
    while (!atA.notices.some((notice, i) => i > 1 && notice.endsWith('up'))) await run(10);
    await run(20);
    expect(atA.notices.toSorted()).toEqual(['b down', 'b up', 'b up', 'c down', 'c up', 'c up']);
  });

  // Several durations, so that they cannot all coincide with a scheduled redial.
  it.each([10_000, 10_080, 10_160])(
    'after a %i ms partition, reconnects to a lost peer as soon as a connection to another peer succeeds',
    async (cutMs) => {
      const [a] = await pair();
      const atA = listen(a);
      wire.node('c');
      wire.cut('a');
      sendHeartbeats(a, 'b');
      await run(cutMs);
      wire.heal();
      a.setAddress('c', 'c');
      await run(20);
      expect(atA.notices).toEqual(['b up', 'b down', 'c up', 'b up']);
    },
  );

  it('replaces a black-holed connection when the peer accepts new connections', async () => {
    const [a, , atB] = await pair();
    sendHeartbeats(a, 'b');
    await run(5000);
    wire.flows[0]!.isForgotten = true;
    const forgotten = performance.now();
    await run(3000);
    expect(atB.at.find((at) => at > forgotten)! - forgotten).toBeLessThan(1500);
    expect(atB.notices).toEqual(['a up', 'a down', 'a up']);
  });

  it('stays connected to a peer that has taken over the address of another configured peer', async () => {
    const a = wire.node('a');
    const atA = listen(a);
    wire.node('d', {}, 'machine'); // c's former address
    a.setAddress('c', 'machine');
    a.setAddress('d', 'machine');
    await run(10_000);
    expect(atA.notices).toEqual(['d up']);
  });

  it('replaces an idle black-holed connection when `pingIntervalMs` is set', async () => {
    const [, , atB] = await pair({ pingIntervalMs: 10_000 });
    wire.flows[0]!.isForgotten = true;
    await run(9000);
    expect(atB.notices).toEqual(['a up']);
    await run(5000);
    expect(atB.notices).toEqual(['a up', 'a down', 'a up']);
  });

  it("keeps the connection and loses no messages while the peer's process is paused", async () => {
    const [a, , atB] = await pair();
    const atA = listen(a);
    sendHeartbeats(a, 'b');
    await run(1000);
    wire.pause('b');
    await run(4000);
    wire.resume('b');
    await run(5050);
    expect([atA.notices, atB.notices]).toEqual([['b up'], ['a up']]);
    expect(atB.at).toHaveLength(a.status().peers[0]!.sent);
    expect(a.status().refused).not.toHaveProperty('silent');
  });

  it('keeps the connection during a slow transfer of a large message', async () => {
    const [a, , atB] = await pair();
    wire.bytesAtATime = 10_000;
    a.channel('c').send('b', new Uint8Array(2_000_000));
    await run(25_000);
    expect(atB).toMatchObject({ at: [expect.any(Number)], notices: ['a up'] });
    expect(wire.flows).toHaveLength(1);
  });

  it('drops and reports a connection to an unreachable peer after `silenceTimeoutMs`', async () => {
    const errors: QuorateError[] = [];
    const [a] = await pair({ silenceTimeoutMs: 3000, onConnectionProblem: (error) => errors.push(error) });
    const atA = listen(a);
    wire.cut('b');
    a.channel('c').send('b', 'lost');
    await run(2900);
    expect(a.status().peers).toMatchObject([{ connected: true }]);
    await run(200);
    expect(a.status()).toMatchObject({ peers: [{ connected: false }], refused: { silent: 1 } });
    expect(atA.notices).toEqual(['b up', 'b down']);
    expect(errors.map(({ message }) => message)).toContain(
      'connection with b at b refused (silent): it sent nothing for 3000 ms, not even an answer to a ping',
    );
  });

  it('drops a dead connection even if the node has no address to redial', async () => {
    const [, b] = await pair();
    wire.cut('a');
    b.channel('c').send('a', 'lost');
    await run(6000);
    expect(b.status().peers).toEqual([]);
  });

  it('sends at most two keepalives a second for one-way traffic, and none when idle', async () => {
    const [a, b] = await pair();
    const frames = (): number => wire.flows[0]!.ends[1].written.length;
    const before = frames();
    for (let second = 0; second < 10; second++) {
      a.channel('c').send('b', 'no answer wanted');
      await run(1000);
    }
    expect(frames() - before).toBeLessThanOrEqual(20);
    const idle = frames();
    await run(3_600_000);
    expect(frames()).toBe(idle);
    expect(vi.getTimerCount()).toBe(0);
    expect(b.status().peers).toMatchObject([{ connected: true }]);
  });

  it("connects to a moved peer's new address even when no messages are sent", async () => {
    const [a] = await pair();
    wire.cut('b');
    const movedNode = wire.node('b', {}, 'elsewhere');
    a.setAddress('b', 'elsewhere');
    await run(1500);
    expect(movedNode.status().peers).toMatchObject([{ id: 'a', connected: true }]);
    expect(a.channel('c').send('b', 'there')).toBe(true);
  });

  it("keeps a healthy connection when the peer's address changes", async () => {
    const [a, , atB] = await pair();
    wire.node('nobody', {}, 'alias');
    a.setAddress('b', 'alias');
    await run(10_000);
    expect(atB.notices).toEqual(['a up']);
  });
});

it('Ticker does not catch up on ticks missed during a process pause', () => {
  const timers: (() => void)[] = [];
  let now = 0;
  const clock: Clock = { now: () => now, wall: () => now, after: (_ms, callback) => (timers.push(callback), () => {}) };
  let beats = 0;
  new Ticker(clock).add({ tick: () => ++beats > 0 });
  now = 60_000;
  for (const due of timers.splice(0)) due();
  expect(beats).toBe(1);
  expect(timers).toHaveLength(1);
});

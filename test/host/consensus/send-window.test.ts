import { describe, expect, it } from 'vitest';
import * as flow from '../../../src/host/consensus/send-window.ts';

const OPTIONS = { ordered: false, electionTimeoutMs: 1000, maxInflightBytes: 8e6 };

/** The functions of a new window, bound to it and to a sender with these options. */
function boundWindow(options: typeof OPTIONS) {
  const [state, at] = [flow.newWindow(), (now = 0) => ({ options, now })];
  return {
    sent: (start: number, end: number, bytes: number, now: number, round = 0) =>
      flow.recordSent(at(now), state, start, end, bytes, round),
    acknowledge: (position: number, now: number) => flow.recordAcknowledged(at(now), state, position),
    detectLoss: (now: number, round: number) => flow.detectLoss(at(now), state, round),
    detectLossAtGap: (now: number) => flow.detectLossAtGap(at(now), state),
    get hasCapacity() {
      return flow.hasCapacity(at(), state);
    },
    get hasBulkCapacity() {
      return flow.hasBulkCapacity(at(), state);
    },
    get timeoutMs() {
      return flow.retransmitTimeoutMs(at(), state);
    },
  };
}

/** A window whose positions count messages. */
function setUp(options: Partial<typeof OPTIONS> = {}) {
  const window = boundWindow({ ...OPTIONS, ...options });
  let [now, sent, acknowledged] = [1000, 0, 0];
  const send = (bytes = 0) => window.sent(sent, ++sent, bytes, now, 3);
  const acknowledgeAfter = (ms: number, position = sent) => window.acknowledge((acknowledged = position), (now += ms));
  /** Reports a gap each millisecond, and repeats the lost message. Returns how long the window waited. */
  function lose(bytes = 0): number {
    const start = now;
    while (!window.detectLossAtGap(now) && now - start < 20_000) now++;
    sent = acknowledged;
    send(bytes);
    return now - start;
  }
  /** Sends as many chunks as the window allows, and returns their number. */
  function flight(delayOf: (chunks: number) => number): number {
    do send(100_000);
    while (window.hasBulkCapacity && sent - acknowledged < 200);
    const chunks = sent - acknowledged;
    acknowledgeAfter(delayOf(chunks));
    return chunks;
  }
  const trip = (bytes: number, ms: number) => (send(bytes), acknowledgeAfter(ms));
  return { window, send, acknowledgeAfter, lose, flight, trip };
}

const times = <Value>(length: number, action: () => Value): Value[] => Array.from({ length }, action);

describe('a send window', () => {
  it('considers a message lost only once a later heartbeat is answered', () => {
    const { window, send } = setUp();
    send();
    expect([3, 4].map((round) => window.detectLoss(1e6, round))).toEqual([false, true]);
  });

  it.each([
    [true, 0],
    [false, 1005],
  ])('with `ordered: %s`, waits %i ms after a reported gap before retransmitting 1 MB', (ordered, ms) => {
    const { send, lose } = setUp({ ordered });
    send(1e6);
    expect(lose()).toBe(ms);
  });

  it.each([
    ['a round trip', 0, 100, 1205],
    ['a slow link', 100_000, 200, 2505],
    ['a very slow link', 100_000, 1000, 5000],
    ['a fast link, with a small message', 10_000, 1, 132],
  ])('adapts its timeout after measuring %s', (_, bytes, delayMs, timeoutMs) => {
    const { send, lose, trip } = setUp();
    trip(bytes, delayMs);
    send(1e6);
    expect(lose()).toBe(timeoutMs);
  });

  it('doubles its timeout with each retransmission, up to ten election timeouts', () => {
    const { send, lose } = setUp();
    send(1e6);
    expect(times(5, () => lose(1e6))).toEqual([1005, 2010, 4020, 8040, 10_000]);
  });

  it.each([
    [0, 206],
    [1249, 718],
    [50_000, 10_000],
  ])('doubles only the time to transmit %i bytes while the member answers heartbeats', (bytes, tenthMs) => {
    const { send, lose, trip, window } = setUp();
    trip(0, 100);
    send(bytes);
    expect(times(10, () => lose(bytes)).at(-1)).toBe(tenthMs);
    expect(window.timeoutMs).toBe(10_000);
    expect(times(20, () => lose(bytes)).at(-1)).toBe(10_000);
  });

  it('restarts its timeout when the acknowledged position advances, but not on a duplicate acknowledgement or another send', () => {
    const { send, lose, acknowledgeAfter } = setUp();
    times(2, send.bind(null, 0));
    acknowledgeAfter(100, 1);
    acknowledgeAfter(50, 1);
    send();
    expect(lose()).toBe(205 - 50);
  });

  it('does not postpone a retransmission because of data sent after the gap was reported', () => {
    const { window, send, lose } = setUp();
    send();
    window.detectLossAtGap(1000);
    send(1e6);
    expect(lose()).toBe(5);
  });

  it('ignores a stale gap report when nothing is in flight', () => {
    const { trip, lose } = setUp();
    trip(0, 100);
    expect(lose()).toBe(205);
  });

  it('has no capacity after a retransmission until the retransmission is acknowledged', () => {
    const { window } = setUp();
    for (const end of [1, 2]) window.sent(0, end, 10, 0);
    expect([1, 2].map((position) => (window.acknowledge(position, 1), window.hasCapacity))).toEqual([false, true]);
  });

  it.each([
    [1e6, 8],
    [1, 1024],
  ])('accepts messages of %i bytes until %i are in flight', (bytes, count) => {
    const { window, send } = setUp();
    expect(times(count, () => (send(bytes), window.hasCapacity)).indexOf(false)).toBe(count - 1);
  });

  it('retransmits immediately after seven of eight losses if the link never delays a message', () => {
    const { send, lose, trip, acknowledgeAfter } = setUp();
    trip(0, 100);
    const waits = times(9, () => [send(), lose(), acknowledgeAfter(100)][1] as number);
    expect(waits.map(Math.sign).join('')).toBe('100000001');
  });

  it('stops retransmitting immediately once an acknowledgement comes too soon to be for the retransmission', () => {
    const { send, lose, trip, acknowledgeAfter } = setUp();
    trip(0, 100);
    expect(times(3, () => [send(), lose(), acknowledgeAfter(10)][1])).not.toContain(0);
  });

  it('delays every retransmission once a message that seemed lost has arrived late', () => {
    const { window, send, lose, acknowledgeAfter } = setUp();
    send();
    window.detectLossAtGap(1000);
    acknowledgeAfter(100);
    expect(times(3, () => [send(), lose(), acknowledgeAfter(100)][1])).not.toContain(0);
  });

  it.each([
    [1e6, 2005],
    [0, 105],
  ])(
    'lengthens its timeout by only one step after retransmitting %i bytes, however late the acknowledgement',
    (bytes, timeoutMs) => {
      const { send, lose, acknowledgeAfter } = setUp();
      send(bytes);
      lose(bytes);
      acknowledgeAfter(3_600_000);
      send(bytes);
      expect(lose()).toBe(timeoutMs);
    },
  );

  it('does not sample the round-trip time of retransmitted messages', () => {
    const { window } = setUp();
    times(2, () => window.sent(0, 1, 0, 0));
    window.acknowledge(1, 100);
    expect(window.timeoutMs).toBe(5);
  });

  it('samples the round-trip time again after the member restarts from an earlier position', () => {
    const { window, trip } = setUp();
    times(3, () => trip(0, 100));
    window.sent(0, 1, 0, 0);
    window.acknowledge(1, 500);
    expect(window.timeoutMs).toBe(405);
  });
});

describe('a bulk transfer', () => {
  it('doubles its window in each round trip while there is no queueing delay', () => {
    const { flight } = setUp();
    expect(times(9, () => flight(() => 100))).toEqual([1, 1, 2, 4, 8, 16, 32, 64, 80]);
  });

  it.each([
    [0, 11],
    [90, 16],
    [490, 41],
  ])('with a round trip of %i ms plus 10 ms per chunk, settles at a window of %i chunks', (roundTripMs, expected) => {
    const { flight } = setUp();
    expect(times(30, () => flight((chunks) => roundTripMs + 10 * chunks)).at(-1)).toBeCloseTo(expected, -0.5);
  });

  it("grows its window again after the link's base latency increases", () => {
    const { flight } = setUp();
    times(5, () => flight(() => 1));
    expect(times(15, () => flight(() => 300)).at(-1)).toBe(80);
  });

  it('halves its window after a loss', () => {
    const { flight, send, lose, acknowledgeAfter } = setUp();
    times(5, () => flight(() => 100));
    send();
    lose();
    acknowledgeAfter(100);
    expect(flight(() => 100)).toBe(8);
  });
});

it('a send window lengthens its timeout by only one step after an outage without a retransmission', () => {
  const { window, trip } = setUp();
  trip(0, 3_600_000);
  expect(window.timeoutMs).toBe(105);
});

it('a send window waits at most five election timeouts before its first retransmission', () => {
  const { window, send } = setUp();
  send(7e6);
  expect(window.timeoutMs).toBe(5000);
});

it('a send window restarts its timeout when part of a message is acknowledged', () => {
  const { window } = setUp();
  window.sent(0, 2, 0, 0);
  window.acknowledge(1, 100);
  expect([104, 105].map((now) => window.detectLossAtGap(now))).toEqual([false, true]);
});

it('a send window keeps a short timeout after a loss that was repaired quickly', () => {
  const { window, send, lose, acknowledgeAfter } = setUp();
  send();
  lose();
  acknowledgeAfter(1);
  expect(window.timeoutMs).toBe(17);
});

it('a send window accepts a late acknowledgement when nothing is in flight', () => {
  const { window, acknowledgeAfter } = setUp();
  acknowledgeAfter(60_000, 1);
  expect([window.timeoutMs, window.hasBulkCapacity]).toEqual([5, true]);
});

it('a send window still measures the round trip after rewinding to an earlier position for a lagging member', () => {
  const { window } = setUp();
  window.sent(60, 61, 0, 0);
  window.sent(0, 1, 0, 0);
  window.acknowledge(1, 100);
  expect(window.timeoutMs).toBe(205);
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  compareHybridTimestamps,
  decodeHybridTimestamp,
  encodeHybridTimestamp,
  HybridClock,
  type HybridClockOptions,
  type HybridTimestamp,
} from 'quorate/clock';
import { InvalidOptionError, isQuorateError, MalformedError, systemClock, type Clock } from 'quorate/core';

/** Creates a hybrid clock whose wall time the test sets through `wall`. */
function setup(options: HybridClockOptions = {}): { wall: number; readonly hybrid: HybridClock } {
  const clock: Clock = { ...systemClock, wall: () => fixture.wall };
  const fixture = { wall: 0, hybrid: new HybridClock({ clock, ...options }) };
  return fixture;
}

const format = ({ ms, counter }: HybridTimestamp): string => `${ms}.${counter}`;
const timestamps = fc.record({ ms: fc.nat(2 ** 48 - 1), counter: fc.nat(0xffff) });

describe('HybridClock', () => {
  it('produces the same timestamps as other implementations', () => {
    const fixture = setup();
    const steps: readonly (readonly [number, HybridTimestamp?])[] = [
      [5],
      [6],
      [10, { ms: 10, counter: 5 }],
      [7],
      [8, { ms: 10, counter: 4 }],
      [10, { ms: 10, counter: 99 }],
      [11, { ms: 10, counter: 31 }],
      [11],
    ];
    const made = steps.map(([wall, received]) => {
      fixture.wall = wall;
      return format(received === undefined ? fixture.hybrid.now() : fixture.hybrid.receive(received));
    });
    expect(made).toEqual(['5.0', '6.0', '10.6', '10.7', '10.8', '10.100', '11.0', '11.1']);
  });

  it('carries a counter overflow into the milliseconds', () => {
    const { hybrid } = setup({ after: { ms: 7, counter: 0xfffe } });
    expect([hybrid.now(), hybrid.now(), hybrid.now()].map(format)).toEqual(['7.65535', '8.0', '8.1']);
  });

  it('carries into the milliseconds when a received counter is at its maximum', () => {
    const { hybrid } = setup();
    expect(format(hybrid.receive({ ms: 7, counter: 0xffff }))).toBe('8.0');
  });

  it('keeps advancing when the wall clock is set back, and reports the gap in `aheadMs`', () => {
    const fixture = setup();
    fixture.wall = 10_000;
    fixture.hybrid.now();
    fixture.wall = 4000;
    expect(format(fixture.hybrid.now())).toBe('10000.1');
    expect(fixture.hybrid.aheadMs).toBe(6000);
  });

  it('rejects a timestamp more than `maxOffsetMs` ahead of the wall clock, and keeps its state', () => {
    const fixture = setup({ maxOffsetMs: 500 });
    fixture.wall = 1000;
    expect(format(fixture.hybrid.receive({ ms: 1500, counter: 0 }))).toBe('1500.1');
    const refused = expect.toSatisfy((error) => isQuorateError(error, 'clock-offset'));
    // Although only 1 ms ahead of the hybrid time.
    expect(() => fixture.hybrid.receive({ ms: 1501, counter: 0 })).toThrow(refused);
    expect(format(fixture.hybrid.last)).toBe('1500.1');
  });

  it('accepts an arbitrarily old timestamp', () => {
    const fixture = setup();
    fixture.wall = 1e12;
    expect(format(fixture.hybrid.receive({ ms: 0, counter: 3 }))).toBe('1000000000000.0');
  });

  it('resumes from the `after` timestamp even if the wall clock is behind it', () => {
    const fixture = setup({ after: { ms: 5000, counter: 7 } });
    fixture.wall = 10;
    expect(format(fixture.hybrid.now())).toBe('5000.8');
  });

  it('calls `storeBound` only when a timestamp is about to reach the stored bound', () => {
    const bounds: HybridTimestamp[] = [];
    const fixture = setup({ maxOffsetMs: 500, storeBound: (bound) => void bounds.push(bound) });
    const made: HybridTimestamp[] = [];
    for (fixture.wall = 1000; fixture.wall < 2000; fixture.wall += 10) {
      made.push(fixture.hybrid.now());
      expect(compareHybridTimestamps(made.at(-1)!, bounds.at(-1)!)).toBeLessThan(0);
    }
    expect(bounds.map(({ ms }) => ms)).toEqual([1250, 1500, 1750, 2000]);
    const next = setup({ after: bounds.at(-1)! });
    expect(compareHybridTimestamps(next.hybrid.now(), made.at(-1)!)).toBeGreaterThan(0);
  });

  it('stays within half of `maxOffsetMs` of wall-clock time across quick restarts', () => {
    let after: HybridTimestamp = { ms: 0, counter: 0 };
    let last = after;
    for (let wall = 1000; wall < 1100; wall += 10) {
      const fixture = setup({ maxOffsetMs: 500, after, storeBound: (bound) => void (after = bound) });
      fixture.wall = wall;
      const made = fixture.hybrid.now();
      expect(compareHybridTimestamps(made, last)).toBeGreaterThan(0);
      expect(compareHybridTimestamps(made, after)).toBeLessThan(0);
      expect(fixture.hybrid.aheadMs).toBeLessThanOrEqual(250);
      last = made;
    }
  });

  it('is not pushed ahead by quick restarts when a peer echoes its timestamps', () => {
    let wallMs = 1_000_000;
    let after = { ms: 0, counter: 0 };
    const options = { clock: { ...systemClock, wall: () => wallMs }, maxOffsetMs: 300_000 };
    const server = new HybridClock(options);
    for (let load = 0; load < 20; load++, wallMs += 10_000) {
      const page = new HybridClock({ ...options, after, storeBound: (bound) => void (after = bound) });
      page.receive(server.now());
      server.receive(page.now());
      expect(after.ms - wallMs).toBeLessThanOrEqual(151_000);
    }
  });

  it('stores a bound above its timestamps after the wall clock has gone back', () => {
    const bounds: HybridTimestamp[] = [];
    const after = { ms: 9000, counter: 0 };
    const made = setup({ maxOffsetMs: 500, after, storeBound: (bound) => void bounds.push(bound) }).hybrid.now();
    expect(compareHybridTimestamps(made, bounds.at(-1)!)).toBeLessThan(0);
  });

  it('does not store a bound for each timestamp from a peer whose clock is ahead', () => {
    let writes = 0;
    const fixture = setup({ maxOffsetMs: 500, storeBound: () => void writes++ });
    for (; fixture.wall < 200; fixture.wall++) fixture.hybrid.receive({ ms: fixture.wall + 400, counter: 0 });
    expect(writes).toBe(1);
  });

  it('issues no timestamp while `storeBound` throws', () => {
    let isFull = true;
    const storeBound = (): void => {
      if (isFull) throw new Error('disk full');
    };
    const { hybrid } = setup({ storeBound });
    for (let i = 0; i < 2; i++) expect(() => hybrid.now()).toThrow('disk full');
    isFull = false;
    expect(hybrid.now().counter).toBeGreaterThan(0);
  });

  it('orders effects after causes for any clock skew within the maximum offset', async () => {
    const step = fc.record({ from: fc.nat(2), to: fc.nat(2), walls: fc.tuple(fc.nat(400), fc.nat(400)) });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 50 }), (steps) => {
        const nodes = [setup(), setup(), setup()];
        for (const { from, to, walls } of steps) {
          const [sender, receiver] = [nodes[from]!, nodes[to]!];
          [sender.wall, receiver.wall] = walls;
          const before = receiver.hybrid.last;
          const cause = sender.hybrid.now();
          const effect = receiver.hybrid.receive(cause);
          expect(compareHybridTimestamps(cause, effect)).toBeLessThan(0);
          expect(compareHybridTimestamps(before, effect)).toBeLessThan(0);
        }
      }),
    );
  });

  it('throws MalformedError when it receives an invalid timestamp', () => {
    const { hybrid } = setup();
    for (const value of [
      null,
      {},
      { ms: 1 },
      { ms: -1, counter: 0 },
      { ms: 2 ** 48, counter: 0 },
      { ms: 1, counter: 65_536 },
    ])
      expect(() => hybrid.receive(value as HybridTimestamp)).toThrow(MalformedError);
  });

  it('rejects invalid options', () => {
    expect(() => new HybridClock({ maxOffsetMs: 0 })).toThrow(InvalidOptionError);
    expect(() => new HybridClock({ after: 7 as never })).toThrow('after is 7; it must be a hybrid timestamp');
  });
});

describe('hybrid timestamp encoding', () => {
  it('round-trips a timestamp through eight bytes', async () => {
    await fc.assert(
      fc.property(timestamps, (timestamp) => {
        const bytes = encodeHybridTimestamp(timestamp);
        expect(bytes).toHaveLength(8);
        expect(decodeHybridTimestamp(bytes)).toEqual(timestamp);
      }),
    );
  });

  it('preserves the sort order of timestamps', async () => {
    await fc.assert(
      fc.property(timestamps, timestamps, (a, b) => {
        const order = Buffer.compare(encodeHybridTimestamp(a), encodeHybridTimestamp(b));
        expect(order).toBe(Math.sign(compareHybridTimestamps(a, b)));
      }),
    );
  });

  it('rejects input that is not eight bytes long', () => {
    for (const length of [0, 7, 9]) expect(() => decodeHybridTimestamp(new Uint8Array(length))).toThrow(MalformedError);
  });
});

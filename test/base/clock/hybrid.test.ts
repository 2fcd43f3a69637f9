import fc from 'fast-check';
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

/** A wall clock that is set by hand, and a hybrid clock on it. */
function setup(options: HybridClockOptions = {}): { wall: number; readonly hybrid: HybridClock } {
  const clock: Clock = { ...systemClock, wall: () => bench.wall };
  const bench = { wall: 0, hybrid: new HybridClock({ clock, ...options }) };
  return bench;
}

const text = ({ ms, counter }: HybridTimestamp): string => `${ms}.${counter}`;
const timestamps = fc.record({ ms: fc.nat(2 ** 48 - 1), counter: fc.nat(0xffff) });

describe('HybridClock', () => {
  it('makes the timestamps that other implementations make', () => {
    const bench = setup();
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
      bench.wall = wall;
      return text(received === undefined ? bench.hybrid.now() : bench.hybrid.receive(received));
    });
    expect(made).toEqual(['5.0', '6.0', '10.6', '10.7', '10.8', '10.100', '11.0', '11.1']);
  });

  it('carries a counter that is full into the milliseconds', () => {
    const { hybrid } = setup({ after: { ms: 7, counter: 0xfffe } });
    expect([hybrid.now(), hybrid.now(), hybrid.now()].map(text)).toEqual(['7.65535', '8.0', '8.1']);
  });

  it('carries a full counter that it receives, so that the effect comes after its cause', () => {
    const { hybrid } = setup();
    expect(text(hybrid.receive({ ms: 7, counter: 0xffff }))).toBe('8.0');
  });

  it('goes on while the clock of the machine is set back, and says by how much it is ahead', () => {
    const bench = setup();
    bench.wall = 10_000;
    bench.hybrid.now();
    bench.wall = 4000;
    expect(text(bench.hybrid.now())).toBe('10000.1');
    expect(bench.hybrid.aheadMs).toBe(6000);
  });

  it('refuses a timestamp that is too far ahead of the machine, and stays as it was', () => {
    const bench = setup({ maxOffsetMs: 500 });
    bench.wall = 1000;
    expect(text(bench.hybrid.receive({ ms: 1500, counter: 0 }))).toBe('1500.1');
    const refused = expect.toSatisfy((error) => isQuorateError(error, 'clock-offset'));
    expect(() => bench.hybrid.receive({ ms: 1501, counter: 0 })).toThrow(refused); // though 1 ms ahead of its own time
    expect(text(bench.hybrid.last)).toBe('1500.1');
  });

  it('takes a timestamp of any age, as that of a laptop that slept', () => {
    const bench = setup();
    bench.wall = 1e12;
    expect(text(bench.hybrid.receive({ ms: 0, counter: 3 }))).toBe('1000000000000.0');
  });

  it('starts after the last timestamp of the run before, whatever the clock of the machine says', () => {
    const bench = setup({ after: { ms: 5000, counter: 7 } });
    bench.wall = 10;
    expect(text(bench.hybrid.now())).toBe('5000.8');
  });

  it('stores a bound before it makes a timestamp that reaches the last one, and none otherwise', () => {
    const bounds: HybridTimestamp[] = [];
    const bench = setup({ maxOffsetMs: 500, storeBound: (bound) => void bounds.push(bound) });
    const made: HybridTimestamp[] = [];
    for (bench.wall = 1000; bench.wall < 2000; bench.wall += 10) {
      made.push(bench.hybrid.now());
      expect(compareHybridTimestamps(made.at(-1)!, bounds.at(-1)!)).toBeLessThan(0);
    }
    expect(bounds.map(({ ms }) => ms)).toEqual([1250, 1500, 1750, 2000]);
    const next = setup({ after: bounds.at(-1)! });
    expect(compareHybridTimestamps(next.hybrid.now(), made.at(-1)!)).toBeGreaterThan(0);
  });

  it('makes no timestamp while its bound cannot be stored', () => {
    let isFull = true;
    const storeBound = (): void => {
      if (isFull) throw new Error('disk full');
    };
    const { hybrid } = setup({ storeBound });
    for (let i = 0; i < 2; i++) expect(() => hybrid.now()).toThrow('disk full');
    isFull = false;
    expect(hybrid.now().counter).toBeGreaterThan(0);
  });

  it('puts effects after causes, whatever the clocks of the machines do within the offset', () => {
    const step = fc.record({ from: fc.nat(2), to: fc.nat(2), walls: fc.tuple(fc.nat(400), fc.nat(400)) });
    fc.assert(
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

  it('refuses what is not a timestamp', () => {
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

  it('checks its options', () => {
    expect(() => new HybridClock({ maxOffsetMs: 0 })).toThrow(InvalidOptionError);
    expect(() => new HybridClock({ after: 7 as never })).toThrow('after is 7; it must be a hybrid timestamp');
    expect(() => new HybridClock({ storeBound: 7 as never })).toThrow(InvalidOptionError);
  });
});

describe('the bytes of a hybrid timestamp', () => {
  it('are eight, and give it back', () => {
    fc.assert(
      fc.property(timestamps, (timestamp) => {
        const bytes = encodeHybridTimestamp(timestamp);
        expect(bytes).toHaveLength(8);
        expect(decodeHybridTimestamp(bytes)).toEqual(timestamp);
      }),
    );
  });

  it('sort as the timestamps do', () => {
    fc.assert(
      fc.property(timestamps, timestamps, (a, b) => {
        const order = Buffer.compare(encodeHybridTimestamp(a), encodeHybridTimestamp(b));
        expect(order).toBe(Math.sign(compareHybridTimestamps(a, b)));
      }),
    );
  });

  it('are refused in another number', () => {
    for (const length of [0, 7, 9]) expect(() => decodeHybridTimestamp(new Uint8Array(length))).toThrow(MalformedError);
  });
});

import { describe, expect, it } from 'vitest';
import { compareLamportTimestamps, LamportClock } from 'quorate/clock';
import { InvalidOptionError, MalformedError } from 'quorate/core';

describe('LamportClock', () => {
  it('counts events, and orders an effect after its cause', () => {
    const [a, b] = [new LamportClock({ id: 'a' }), new LamportClock({ id: 'b' })];
    expect([a.tick(), a.tick(), a.tick()].map(({ time }) => time)).toEqual([1, 2, 3]);
    expect(b.receive(a.tick())).toEqual({ time: 5, node: 'b' });
    expect(a.receive({ time: 1, node: 'b' })).toEqual({ time: 5, node: 'a' }); // an old message only ticks the clock
  });

  it('resumes from the time given in `after`', () => {
    expect(new LamportClock({ id: 'a', after: 7 }).tick().time).toBe(8);
  });

  it('rejects a received time that is invalid or would overflow', () => {
    const clock = new LamportClock({ id: 'a' });
    for (const time of [Number.MAX_SAFE_INTEGER, -1, 1.5, NaN])
      expect(() => clock.receive({ time, node: 'b' })).toThrow(MalformedError);
    expect(clock.time).toBe(0);
  });

  it('rejects invalid options', () => {
    expect(() => new LamportClock({ id: 'a b' })).toThrow(InvalidOptionError);
    expect(() => new LamportClock({ id: 'a', after: -1 })).toThrow(InvalidOptionError);
  });
});

describe('compareLamportTimestamps', () => {
  it('compares the time first, then the id', () => {
    const [a1, b1, a2] = [
      { time: 1, node: 'a' },
      { time: 1, node: 'b' },
      { time: 2, node: 'a' },
    ];
    expect([a2, b1, a1].sort(compareLamportTimestamps)).toEqual([a1, b1, a2]);
    expect(compareLamportTimestamps(a1, { ...a1 })).toBe(0);
  });
});

it('`compareLamportTimestamps` orders timestamps with equal times by node id', () => {
  const orders = [...'abc'].map((node) => compareLamportTimestamps({ time: 1, node }, { time: 1, node: 'b' }));
  expect(orders).toEqual([-1, 0, 1]);
});

import { describe, expect, it } from 'vitest';
import { systemClock, type Clock } from '../../../../src/entries/core.ts';
import { clockCases, VirtualClock, type ClockSetup } from '../../../../src/entries/testing.ts';
import { failureOf, runCases } from './run-cases.ts';

const virtual: ClockSetup = {
  clock: () => new VirtualClock(),
  pass: (clock, ms) => (clock as VirtualClock).run(ms),
};

describe('the system clock', () => {
  runCases(clockCases({ clock: () => systemClock }, { orderedTies: true, earlyMs: 2, soon: true }));
});

describe('a virtual clock', () => {
  runCases(clockCases(virtual, { orderedTies: true, earlyMs: 0, soon: true }));
});

it('a case with an unclear name keeps that name, and has a description', () => {
  const cases = clockCases(virtual, { orderedTies: true, earlyMs: 0, soon: true });
  expect(cases.find(({ name }) => name === 'never goes back')?.description).toBe('`now()` is monotonic.');
});

/** Faulty clocks, each with the name of the conformance case that must detect it. */
const faults: readonly {
  readonly name: string;
  readonly found: string;
  readonly change: (clock: Clock) => Partial<Clock>;
}[] = [
  {
    name: 'runs backwards',
    found: 'never goes back',
    change: (clock) => {
      let reads = 0;
      return { now: () => clock.now() - (reads++ % 2) };
    },
  },
  { name: 'never advances', found: 'moves on while time passes', change: () => ({ now: () => 7 }) },
  {
    name: 'has no valid wall-clock time',
    found: 'tells the time of the day as milliseconds',
    change: () => ({ wall: () => NaN }),
  },
  {
    name: 'fires a zero-delay timer synchronously',
    found: 'never calls a timer within after(), whatever the delay',
    change: (clock) => ({ after: (ms, callback) => (ms > 0 ? clock.after(ms, callback) : (callback(), () => {})) }),
  },
  {
    name: 'fires early',
    found: 'fires once, and not too early',
    change: (clock) => ({ after: (ms, callback) => clock.after(ms - 3, callback) }),
  },
  {
    name: 'fires twice',
    found: 'fires once, and not too early',
    change: (clock) => ({ after: (ms, callback) => (clock.after(ms, callback), clock.after(ms, callback)) }),
  },
  {
    name: 'treats very long delays as zero, as native timers do',
    found: 'takes delays beyond what platforms know, Infinity among them, for long',
    change: (clock) => ({ after: (ms, callback) => clock.after(ms > 0x7fff_ffff ? 1 : ms, callback) }),
  },
  {
    name: 'fires timers out of order',
    found: 'fires timers in the order of their times',
    change: (clock) => ({ after: (ms, callback) => clock.after(50 - ms, callback) }),
  },
  {
    name: 'fires timers with equal deadlines in reverse order',
    found: 'fires timers of equal times in the order in which they were armed',
    change: (clock) => {
      let armed = 0;
      return { after: (ms, callback) => clock.after(ms - armed++ / 1000, callback) };
    },
  },
  {
    name: 'does not cancel',
    found: 'fires nothing that was cancelled, however often',
    change: (clock) => ({ after: (ms, callback) => (clock.after(ms, callback), () => {}) }),
  },
  {
    name: 'cancels all timers with the same deadline',
    found: 'cancels one timer only',
    change: (clock) => {
      const gone = new Set<number>();
      return {
        after(ms, callback) {
          const at = clock.now() + ms;
          clock.after(ms, () => gone.has(at) || callback());
          return () => void gone.add(at);
        },
      };
    },
  },
  {
    name: 'cancels the next timer when a fired timer is cancelled',
    found: 'takes a cancel after the timer fired, and within it, for nothing',
    change: (clock) => {
      let last = (): void => {};
      return { after: (ms, callback) => ((last = clock.after(ms, callback)), () => last()) };
    },
  },
  {
    name: 'runs soon() callbacks synchronously',
    found: 'calls soon once, in order, and not within the call',
    change: () => ({ soon: (callback) => callback() }),
  },
  {
    name: 'runs soon() callbacks twice',
    found: 'calls soon once, in order, and not within the call',
    change: () => ({ soon: (callback) => [callback, callback].forEach(queueMicrotask) }),
  },
  {
    name: 'runs soon() callbacks out of order',
    found: 'calls soon once, in order, and not within the call',
    change: (clock) => {
      let calls = 0;
      return { soon: (callback) => void clock.after(10 - calls++, callback) };
    },
  },
  {
    name: 'fires due timers even if they were cancelled',
    found: 'cancels a timer that is due, from within another',
    change: (clock) => ({
      after(ms, callback) {
        const at = clock.now() + ms;
        const cancel = clock.after(ms, callback);
        return () => (clock.now() < at ? cancel() : undefined);
      },
    }),
  },
];

describe('clock conformance suite', () => {
  it.each(faults)('detects a clock that $name', async ({ found, change }) => {
    const setup: ClockSetup = {
      clock() {
        const clock = new VirtualClock();
        const bound: Clock = {
          now: () => clock.now(),
          wall: () => clock.wall(),
          after: (ms, callback) => clock.after(ms, callback),
        };
        return Object.assign(bound, change({ ...bound }), { run: (ms: number) => clock.run(ms) });
      },
      pass: (clock, ms) => (clock as VirtualClock).run(ms),
    };
    expect(await failureOf(clockCases(setup, { orderedTies: true, earlyMs: 0, soon: true }), found)).toMatch(
      'expected',
    );
  });
});

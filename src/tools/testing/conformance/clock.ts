import type { Clock } from '../../../core/clock.ts';
import { checkNumber } from '../../../core/options.ts';
import { runWithTimeout, assert, assertEqual, described, type ConformanceCase } from './case.ts';

/** How {@link clockCases} makes clocks. */
export interface ClockSetup {
  /** Returns the clock for one case. It may be new, or shared by all cases. */
  clock(): Clock;
  /**
   * Lets `ms` milliseconds pass on the clock, then resolves.
   * @defaultValue a function that waits on the clock. For a manual clock, pass a function that advances it
   */
  pass?(clock: Clock, ms: number): Promise<unknown>;
  /**
   * The timeout for each case, in milliseconds of real time.
   *
   * @defaultValue 10,000, far more than the 60 ms that the longest case waits
   */
  readonly timeoutMs?: number;
}

/** What a clock guarantees. Selects the cases that {@link clockCases} returns. */
export interface ClockSupports {
  /** Timers that come due at the same time fire in the order in which they were armed. */
  readonly orderedTies: boolean;
  /**
   * How early a timer may fire, in milliseconds as measured by `now()`. Allows for the resolution of the platform's
   * timers.
   */
  readonly earlyMs: number;
  /** Whether the clock has the method `soon`. @defaultValue `false` */
  readonly soon?: boolean;
}

type ClockTest = (
  name: string,
  run: (clock: Clock, advance: (ms: number) => Promise<unknown>) => Promise<void>,
) => ConformanceCase;

/**
 * Returns the conformance cases that every `Clock` must pass, for any test runner. On a real clock they take a few
 * tenths of a second in total. They do not check whether a pending timer keeps the process alive, or whether `wall()`
 * is right.
 *
 * @throws InvalidOptionError
 */
export function clockCases(setup: ClockSetup, supports: ClockSupports): readonly ConformanceCase[] {
  checkNumber('earlyMs', supports.earlyMs, { min: 0, integer: false });
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 10_000, { min: 1, integer: false });
  const test: ClockTest = (name, run) => ({
    name,
    run: () =>
      runWithTimeout(timeoutMs, async () => {
        const clock = setup.clock();
        const wait = (ms: number): Promise<unknown> => new Promise<void>((resolve) => void clock.after(ms, resolve));
        await run(clock, setup.pass === undefined ? wait : (ms) => setup.pass!(clock, ms));
      }),
  });
  const soon = supports.soon === true ? soonCases(test) : [];
  return [
    ...timeCases(test),
    ...timerCases(test, supports),
    ...orderCases(test, supports),
    ...cancelCases(test),
    ...soon,
  ];
}

function timeCases(test: ClockTest): ConformanceCase[] {
  return [
    described(
      '`now()` is monotonic.',
      test('never goes back', async (clock, advance) => {
        let last = clock.now();
        assert(Number.isFinite(last), 'now() to be a finite number', last);
        for (let i = 0; i < 1000; i++) {
          if (i % 200 === 0) await advance(1);
          const now = clock.now();
          assert(now >= last, `now() never to fall below ${last}`, now);
          last = now;
        }
      }),
    ),
    described(
      '`now()` increases as time passes.',
      test('moves on while time passes', async (clock, advance) => {
        const start = clock.now();
        await advance(10);
        assert(clock.now() > start, `now() to advance from ${start} in 10 ms`, clock.now());
      }),
    ),
    described(
      '`wall()` returns milliseconds since the Unix epoch.',
      test('tells the time of the day as milliseconds', async (clock) => {
        const wall = clock.wall();
        assert(Number.isFinite(wall) && wall >= 0, 'wall() to be milliseconds since the Unix epoch', wall);
      }),
    ),
  ];
}

function soonCases(test: ClockTest): ConformanceCase[] {
  return [
    described(
      '`soon()` runs each callback once, in order, and never synchronously.',
      test('calls soon once, in order, and not within the call', async (clock, advance) => {
        const called: number[] = [];
        for (const i of [0, 1, 2]) clock.soon!(() => called.push(i));
        assertEqual('the callbacks that ran inside soon()', called, []);
        await advance(20);
        assertEqual('the order of the soon() callbacks', called, [0, 1, 2]);
      }),
    ),
  ];
}

function timerCases(test: ClockTest, { earlyMs }: ClockSupports): ConformanceCase[] {
  return [
    test('never calls a timer within after(), whatever the delay', async (clock, advance) => {
      let firedCount = 0;
      for (const ms of [0, -5, -Infinity, 1]) {
        let isInsideCall = true;
        clock.after(ms, () => {
          assert(!isInsideCall, `a timer of ${ms} ms not to fire within the call`);
          firedCount++;
        });
        assertEqual(`timers that fired within after(${ms})`, firedCount, 0);
        isInsideCall = false;
      }
      await advance(10);
      assertEqual('how many timers fired later', firedCount, 4);
    }),
    test('fires once, and not too early', async (clock, advance) => {
      const [start, times] = [clock.now(), [] as number[]];
      clock.after(15, () => times.push(clock.now() - start));
      await advance(40);
      assertEqual('how often the timer fired', times.length, 1);
      assert(times[0]! >= 15 - earlyMs, `a timer of 15 ms to fire at most ${earlyMs} ms early`, times[0]);
    }),
    described(
      'A delay of 2^31 ms or more, even `Infinity`, does not overflow and fire at once.',
      test('takes delays beyond what platforms know, Infinity among them, for long', async (clock, advance) => {
        let firedCount = 0;
        const cancels = [2 ** 31, 2 ** 32 + 5, Infinity].map((ms) => clock.after(ms, () => firedCount++));
        await advance(20);
        for (const cancel of cancels) cancel();
        assertEqual('how many timers fired at once', firedCount, 0);
      }),
    ),
    test('arms timers from within timers, to fire later', async (clock, advance) => {
      const firedNames: string[] = [];
      clock.after(1, () => {
        clock.after(0, () => firedNames.push('inner'));
        firedNames.push('outer');
      });
      await advance(20);
      // If the event loop stalled, the outer timer fired just as the first wait ended, and the inner timer is still
      // pending. So wait again.
      await advance(20);
      assertEqual('the firing order', firedNames, ['outer', 'inner']);
    }),
  ];
}

function orderCases(test: ClockTest, { orderedTies }: ClockSupports): ConformanceCase[] {
  const firingOrder = async (
    clock: Clock,
    advance: (ms: number) => Promise<unknown>,
    delays: number[],
  ): Promise<number[]> => {
    const order: number[] = [];
    delays.forEach((ms, i) => void clock.after(ms, () => order.push(i)));
    await advance(60);
    return order;
  };
  return [
    test('fires timers in the order of their times', async (clock, advance) => {
      assertEqual('the firing order', await firingOrder(clock, advance, [30, 10, 20, 0, 40]), [3, 1, 2, 0, 4]);
    }),
    ...(orderedTies
      ? [
          test('fires timers of equal times in the order in which they were armed', async (clock, advance) => {
            const indexes = Array.from({ length: 100 }, (_, i) => i);
            assertEqual(
              'the firing order',
              await firingOrder(
                clock,
                advance,
                indexes.map(() => 10),
              ),
              indexes,
            );
            assertEqual(
              'the firing order for zero and negative delays',
              await firingOrder(clock, advance, [0, -1, 0, -100, 0]),
              [0, 1, 2, 3, 4],
            );
          }),
        ]
      : []),
  ];
}

function cancelCases(test: ClockTest): ConformanceCase[] {
  return [
    described(
      'A cancelled timer never fires, and cancelling twice is harmless.',
      test('fires nothing that was cancelled, however often', async (clock, advance) => {
        let firedCount = 0;
        const cancels = [0, 5, 10].map((ms) => clock.after(ms, () => firedCount++));
        for (const cancel of [...cancels, ...cancels]) cancel();
        await advance(30);
        assertEqual('how many timers fired', firedCount, 0);
      }),
    ),
    test('cancels one timer only', async (clock, advance) => {
      const firedNames: string[] = [];
      clock.after(5, () => firedNames.push('first'));
      const cancel = clock.after(5, () => firedNames.push('second'));
      clock.after(5, () => firedNames.push('third'));
      cancel();
      await advance(30);
      assertEqual('the timers that fired', firedNames.sort(), ['first', 'third']);
    }),
    described(
      'Cancelling a timer inside or after its own callback has no effect.',
      test('takes a cancel after the timer fired, and within it, for nothing', async (clock, advance) => {
        let firedCount = 0;
        const cancel = clock.after(1, () => {
          firedCount++;
          cancel();
        });
        await advance(20);
        clock.after(1, () => firedCount++);
        cancel();
        await advance(20);
        assertEqual('how many timers fired', firedCount, 2);
      }),
    ),
    test('cancels a timer that is due, from within another', async (clock, advance) => {
      let firedCount = 0;
      const cancels: (() => void)[] = [];
      const cancelAll = (): void => {
        firedCount++;
        for (const cancel of cancels) cancel();
      };
      for (let i = 0; i < 3; i++) cancels.push(clock.after(5, cancelAll));
      await advance(30);
      assertEqual('how many timers fired', firedCount, 1);
    }),
  ];
}

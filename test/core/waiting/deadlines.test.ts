import { expect, it } from 'vitest';
import { Deadlines } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { CountingClock } from '../../host/driver/counting-clock.ts';

/** Numbered fake calls. Each stays open until its deadline or until it is answered. */
class Calls {
  readonly clock = new VirtualClock();
  readonly counting = new CountingClock(this.clock);
  readonly open = new Map<number, number>();
  readonly expired: number[] = [];
  /** The number of `isOpen` checks, as a measure of work. */
  looks = 0;
  readonly deadlines = new Deadlines<number>({
    clock: this.counting,
    count: () => this.open.size,
    isOpen: (call, deadline) => (this.looks++, this.open.get(call) === deadline),
    expire: (call) => {
      this.open.delete(call);
      this.expired.push(call);
    },
  });

  add(call: number, deadline: number): void {
    this.open.set(call, deadline);
    this.deadlines.add(call, deadline);
  }
}

it('Deadlines expires each call at its own deadline, regardless of insertion order', () => {
  const calls = new Calls();
  for (const deadline of [50, 20, 80, 20]) calls.add(calls.open.size, deadline);
  calls.clock.advance(19);
  expect(calls.expired).toEqual([]);
  calls.clock.advance(1);
  expect(calls.expired).toEqual([1, 3]);
  calls.clock.advance(60);
  expect(calls.expired).toEqual([1, 3, 0, 2]);
  expect(calls.counting.armed).toBe(0);
});

it('Deadlines does not scan all open calls when one expires', () => {
  const calls = new Calls();
  for (let call = 0; call < 10_000; call++) calls.add(call, 1_000_000);
  for (let call = 10_000; call < 10_100; call++) calls.add(call, call - 9_999);
  const before = calls.looks;
  calls.clock.advance(100);
  expect(calls.expired).toHaveLength(100);
  expect(calls.looks - before).toBeLessThan(500);
});

it('Deadlines purges answered calls in amortized constant time', () => {
  const calls = new Calls();
  for (let call = 0; call < 10_000; call++) {
    calls.add(call, 1_000_000);
    calls.open.delete(call);
  }
  expect(calls.looks).toBeLessThan(20_000);
  const before = calls.looks;
  calls.clock.advance(1_000_000);
  expect(calls.looks - before).toBeLessThan(100);
});

it('Deadlines does not re-arm its timer for answered calls', () => {
  const calls = new Calls();
  for (let call = 1; call <= 50; call++) calls.add(call, 1000 + call);
  for (let call = 1; call < 50; call++) calls.open.delete(call);
  calls.clock.advance(2000);
  expect(calls.expired).toEqual([50]);
  expect(calls.counting.total).toBe(2);
});

it('Deadlines does not expire a call at the deadline of an earlier call with the same id', () => {
  const calls = new Calls();
  calls.add(1, 100);
  calls.add(1, 200);
  calls.clock.advance(100);
  expect(calls.expired).toEqual([]);
  calls.clock.advance(100);
  expect(calls.expired).toEqual([1]);
});

it('Deadlines cancels its timer on close', () => {
  const calls = new Calls();
  calls.add(1, 100);
  calls.deadlines.close();
  expect(calls.counting.armed).toBe(0);
});

it('`Deadlines` purges answered calls even while an earlier call is still pending', () => {
  const calls = new Calls();
  for (let call = 0; call < 1000; call++) {
    calls.add(call, 100 + call);
    if (call % 400 !== 0) calls.open.delete(call);
  }
  const before = calls.looks;
  calls.clock.advance(2000);
  expect(calls.expired).toEqual([0, 400, 800]);
  expect(calls.looks - before).toBeLessThan(100);
});

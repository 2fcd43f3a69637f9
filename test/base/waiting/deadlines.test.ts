import { expect, it } from 'vitest';
import { Deadlines } from '../../../src/base/waiting/index.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { CountingClock } from '../../io/driver/counting-clock.js';

/** Calls by number, each open until its deadline or until it is answered. */
class Calls {
  readonly clock = new VirtualClock();
  readonly counting = new CountingClock(this.clock);
  readonly open = new Map<number, number>();
  readonly expired: number[] = [];
  /** How often it was asked whether a call is still open: the work. */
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

it('ends each call at its own deadline, in whatever order they were added', () => {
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

it('does not look at all others when one is over', () => {
  const calls = new Calls();
  for (let call = 0; call < 10_000; call++) calls.add(call, 1_000_000);
  for (let call = 10_000; call < 10_100; call++) calls.add(call, call - 9_999);
  const before = calls.looks;
  calls.clock.advance(100);
  expect(calls.expired).toHaveLength(100);
  expect(calls.looks - before).toBeLessThan(500);
});

it('holds no more of those that were answered than of those that are open, and looks at each of them a few times at most', () => {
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

it('is not woken for what was answered', () => {
  const calls = new Calls();
  for (let call = 1; call <= 50; call++) calls.add(call, 1000 + call);
  for (let call = 1; call < 50; call++) calls.open.delete(call);
  calls.clock.advance(2000);
  expect(calls.expired).toEqual([50]);
  expect(calls.counting.total).toBe(2);
});

it('does not end a call by the deadline of another one that had its name', () => {
  const calls = new Calls();
  calls.add(1, 100);
  calls.add(1, 200);
  calls.clock.advance(100);
  expect(calls.expired).toEqual([]);
  calls.clock.advance(100);
  expect(calls.expired).toEqual([1]);
});

it('has no timer when it is closed', () => {
  const calls = new Calls();
  calls.add(1, 100);
  calls.deadlines.close();
  expect(calls.counting.armed).toBe(0);
});

it('drops answered calls that are behind an open one, and keeps the open ones', () => {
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

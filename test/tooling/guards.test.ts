import { spawnSync } from 'node:child_process';
import { expect, it, vi } from 'vitest';
import { systemClock } from '../../src/core/system.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MAX_EVENTS_PER_INSTANT, requireNoBusyLoop } from '../support/busy-loops.ts';
import { cancelLeftoverTimers } from '../support/leftover-timers.ts';

it.each<[string, (clock: VirtualClock, callback: () => void) => unknown]>([
  ['timers without a delay', (clock, callback) => clock.after(0, callback)],
  ['calls of `soon`', (clock, callback) => clock.soon(callback)],
])('an endless chain of %s ends, and fails its test', (_, schedule) => {
  const clock = new VirtualClock();
  const again = (): void => void schedule(clock, again);
  clock.after(7, again);
  clock.advance(10);
  expect(requireNoBusyLoop).toThrow('events at the virtual time 7 ms');
});

it('a virtual clock allows any number of events while its time moves', () => {
  const clock = new VirtualClock();
  let count = 0;
  for (let instant = 0; instant < 3; instant++) {
    for (let event = 0; event < MAX_EVENTS_PER_INSTANT / 2; event++) clock.after(0, () => count++);
    clock.advance(1);
  }
  expect(count).toBe(1.5 * MAX_EVENTS_PER_INSTANT);
});

it('a loop of promises that never uses a clock kills its worker, and the output names the test', () => {
  const program = `
    const { watchEventLoop } = await import('./test/support/busy-loops.ts');
    watchEventLoop('the spinning test', 500);
    for (;;) await null;`;
  const flags = ['--input-type=module', '--eval', program];
  const { status, stderr } = spawnSync(process.execPath, flags, { encoding: 'utf8' });
  expect([status === 0, stderr]).toEqual([false, expect.stringMatching(/a busy loop .* in the spinning test/)]);
});

it('a timer of the real clock does not fire once the leftovers are cancelled', async () => {
  const leftover = vi.fn();
  systemClock.after(0, leftover);
  cancelLeftoverTimers();
  await new Promise<void>((resolve) => systemClock.after(1, resolve));
  expect(leftover).not.toHaveBeenCalled();
});

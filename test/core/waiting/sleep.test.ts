import { expect, it, vi } from 'vitest';
import { sleepInBackground, WakeablePause } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

it('sleeps that share a signal add only one listener, and all end on abort', async () => {
  const clock = new VirtualClock();
  const controller = new AbortController();
  const listening = vi.spyOn(controller.signal, 'addEventListener');
  const pauses = Array.from({ length: 20 }, () => sleepInBackground(clock, 1000, controller.signal));
  expect(listening).toHaveBeenCalledTimes(1);
  controller.abort();
  await Promise.all(pauses);
  await sleepInBackground(clock, 1000, controller.signal);
  expect(clock.now()).toBe(0);
});

it("a sleep can exceed the platform's maximum timer delay", async () => {
  const clock = new VirtualClock();
  const after = clock.after.bind(clock);
  vi.spyOn(clock, 'after').mockImplementation((ms, callback) => after(Math.min(ms, 0x7fff_ffff), callback));
  const days = 24 * 3_600_000;
  const ended = vi.fn();
  void sleepInBackground(clock, 60 * days).then(ended);
  await clock.run(59 * days);
  expect(ended).not.toHaveBeenCalled();
  await clock.run(days);
  expect(ended).toHaveBeenCalledTimes(1);
});

it('`wake` ends the current pause, but not the next', async () => {
  const clock = new VirtualClock();
  const [pause, ended] = [new WakeablePause(clock), vi.fn()];
  const first = pause.wait(Infinity);
  pause.wake();
  await first;
  void pause.wait(100).then(ended);
  await clock.run(99);
  expect(ended).not.toHaveBeenCalled();
});

it('several `wake` calls between pauses skip only one pause', async () => {
  const clock = new VirtualClock();
  const [pause, ended] = [new WakeablePause(clock), vi.fn()];
  pause.wake();
  pause.wake();
  await pause.wait(Infinity);
  void pause.wait(100).then(ended);
  await clock.run(99);
  expect(ended).not.toHaveBeenCalled();
});

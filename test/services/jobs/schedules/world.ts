import { vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { seededRandom, type Clock, type QuorateError } from '../../../../src/entries/core.ts';
import { Jobs, type JobEngine, type QueueOptions } from '../../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { ModelEngine } from '../model-engine.ts';

export const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];
export const START = Date.parse('2027-01-01T00:00Z');

/** Sets up one engine, whose clock can jump, and a factory for replicas that share it. */
export function world(engineOf = (clock: Clock): JobEngine => new ModelEngine(clock)) {
  const clock = new VirtualClock(0, START);
  const clockWith = (more: Partial<Clock>): Clock => ({
    ...{ now: () => clock.now(), wall: () => clock.wall(), after: (ms, call) => clock.after(ms, call) },
    ...more,
  });
  let offset = 0;
  let writeMs = 0;
  const engine = engineOf(clockWith({ wall: () => clock.wall() + offset })) as Required<JobEngine>;
  engine.close = async () => {};
  const [errors, warnings, slots] = [[] as QuorateError[], [] as string[], [] as number[]];
  const change = engine.changeSchedule.bind(engine);
  const changes = vi.spyOn(engine, 'changeSchedule').mockImplementation(async (queue, given) => {
    if (writeMs > 0) await sleepInBackground(clock, writeMs);
    const isStored = await change(queue, given);
    if (isStored) slots.push(...given.jobs.map(({ meta }) => JSON.parse(meta).slot - START));
    return isStored;
  });
  const random = seededRandom(1);
  const replica = (options: QueueOptions = {}, clockOverrides: Partial<Clock> = {}) => {
    const log = (_: string, message: string) => void warnings.push(message);
    const jobs = new Jobs(engine, {
      clock: clockWith(clockOverrides),
      random,
      log,
      onError: (error) => errors.push(error as QuorateError),
    });
    return Object.assign(jobs.queue('q', options), { stop: () => jobs.close() });
  };
  return {
    ...{ clock, engine, changes, errors, warnings, slots, replica },
    jump: (ms: number) => void (offset += ms),
    /** From now on writes take time, so that replicas race for a slot. */
    slowDown: () => void (writeMs = 5),
    codes: () => [...new Set(errors.map(({ code }) => code))],
    info: async () => (await replica().schedules())[0]!,
    text: async () => (await engine.schedules('q', 's')).schedules[0]!.text,
  };
}

export const idOf = (slot: number) => `s@${new Date(START + slot).toISOString()}`;
export const seconds = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, at) => (from + at) * SECOND);

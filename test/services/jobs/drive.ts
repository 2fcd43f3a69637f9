import type { VirtualClock } from '../../../src/entries/testing.js';

/** Runs a clock in steps until the work ends. */
export async function drive<Value>(clock: VirtualClock, work: Promise<Value>, stepMs = 1): Promise<Value> {
  let isOver = false;
  const end = () => (isOver = true);
  work.then(end, end);
  for (await clock.run(0); !isOver; await clock.run(stepMs)) await new Promise(setImmediate);
  return work;
}

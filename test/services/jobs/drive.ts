import type { VirtualClock } from '../../../src/entries/testing.ts';

/** Advances `clock` in steps until `work` settles. */
export async function drive<Value>(clock: VirtualClock, work: Promise<Value>, stepMs = 1): Promise<Value> {
  let isOver = false;
  const end = () => (isOver = true);
  work.then(end, end);
  for (let steps = 0; steps < 20_000; steps++) {
    await new Promise((resolve) => setImmediate(resolve));
    if (isOver) return work;
    await clock.run(stepMs);
  }
  throw new Error('the work never ended');
}

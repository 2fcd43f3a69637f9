import { expect } from 'vitest';
import type { Jobs, QueueOptions } from '../../../src/entries/jobs.ts';

/** The `keep` option of a queue with three done jobs, and how many of them a full engine must keep. */
export const KEPT_WHEN_FULL: [NonNullable<QueueOptions['keep']>, number][] = [
  [{ done: { maxAgeMs: 3_600_000 } }, 3],
  [{ done: { maxCount: 2 } }, 2],
  [{ done: { maxAgeMs: 0 } }, 0],
  [{ dead: { maxCount: 5 } }, 0],
];

/**
 * Completes three jobs, calls `setLimit`, and fills the engine through another queue. Returns how many of the three
 * jobs remain.
 */
export async function keptWhenFull(jobs: Jobs, options: QueueOptions, setLimit?: () => unknown): Promise<number> {
  const payments = jobs.queue('payments', options);
  await payments.addMany([...'abc'].map((id) => ({ id, input: 'x'.repeat(100) })));
  const worker = payments.work(() => {});
  await expect.poll(() => worker.status().done).toBe(3);
  await worker.close();
  await setLimit?.();
  await expect(async () => {
    for (;;) await jobs.queue('mails').add(1);
  }).rejects.toMatchObject({ code: 'queue-full' });
  return (await payments.counts()).done;
}

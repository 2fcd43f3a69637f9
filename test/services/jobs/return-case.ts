import { expect } from 'vitest';
import type { JobFixture } from '../../../src/tools/testing/conformance/job-fixture.js';

/** Returns a plain job, a keyed job and a child with `keepsRunAt`, and expects them to start before a later job. */
export async function expectReturnsKeepPlace(fixture: JobFixture): Promise<void> {
  const children = { group: 'returned', jobs: fixture.jobs('child') };
  await fixture.add('plain', { id: 'keyed', key: 'k' }, { id: 'parent', children });
  const claimed = await fixture.claimOnly(['plain', 'keyed', 'child']);
  await fixture.add('later');
  for (const job of [...claimed].reverse())
    await fixture.settle(job, { type: 'retry', delayMs: 0, isUncounted: true, keepsRunAt: true });
  for (const { id, runAt } of claimed) expect(await fixture.take(1)).toMatchObject([{ id, runAt, attempts: 1 }]);
}

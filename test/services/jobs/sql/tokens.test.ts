import { expect, it } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { claimOf, newJob } from '../embedded/job-builders.ts';
import { intercepted, sqliteAt } from './fixtures.ts';

it('the tokens of a key are raised to the clock even if the first attempt to raise them fails', async () => {
  const clock = new VirtualClock(0, 1.8e12);
  let isDown = true;
  const database = intercepted(sqliteAt(clock), (text, send) =>
    isDown && text.trimEnd().endsWith('AS clock') ? Promise.reject(new Error('down')) : send(),
  );
  await using jobs = sqlJobs({ database });
  await jobs.engine.add([newJob('a', { key: 'k' })]);
  await expect(jobs.engine.claim('q', claimOf('c'))).rejects.toBeInstanceOf(Error);
  isDown = false;
  expect((await jobs.engine.claim('q', claimOf('d'))).jobs[0]!.token).toBeGreaterThan(clock.wall());
});

import { expect, it } from 'vitest';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { jobEngineCases, type ConformanceCase } from '../../../../src/entries/testing.ts';
import type { JobEngine } from '../../../../src/services/jobs/engine.ts';
import { failureOf } from './run-cases.ts';

const NAME = 'holds maxJobs against adds at the same time, if it promises so';

/** Returns the conformance cases for an engine that accepts one job too many. */
function casesWith(exactMaxJobs: boolean): readonly ConformanceCase[] {
  const { engine } = memoryJobs();
  const exactAdd = engine.add.bind(engine);
  const add: JobEngine['add'] = (jobs) => exactAdd(jobs.map((job) => ({ ...job, maxJobs: 4 })));
  Object.assign(engine, { add, caps: { ...engine.caps, exactMaxJobs } });
  return jobEngineCases({ place: () => ({ open: () => engine }) });
}

it('a job engine that declares `exactMaxJobs` fails conformance if it exceeds `maxJobs`', async () => {
  expect(await failureOf(casesWith(true), NAME)).toMatch('3 jobs');
});

it('an engine may exceed maxJobs if it does not declare exactMaxJobs', async () => {
  await expect(
    casesWith(false)
      .find(({ name }) => name === NAME)!
      .run(),
  ).resolves.toBeUndefined();
});

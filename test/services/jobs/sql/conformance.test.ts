import { it } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { jobEngineCases } from '../../../../src/entries/testing.ts';
import { budget } from '../../../support/budget.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { onSqlite } from '../../transaction/databases.ts';
import { compareWithModel } from '../model-comparison.ts';
import { isHeavy } from './fixtures.ts';

onSqlite('the SQL job engine', (here) => {
  const open = () => sqlJobs({ database: here.database }).engine;
  runCases(jobEngineCases({ place: () => ({ open }) }).filter((one) => !isHeavy(one)));

  it('matches the model for random calls', async () => {
    await using jobs = sqlJobs({ database: here.database });
    await compareWithModel(jobs.engine, budget(2, 200));
  });
});

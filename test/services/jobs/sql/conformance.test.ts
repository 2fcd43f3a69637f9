import { it } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.js';
import { jobEngineCases } from '../../../../src/entries/testing.js';
import { budget } from '../../../support/budget.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { onSqlite } from '../../transaction/databases.js';
import { compareWithModel } from '../model-comparison.js';
import { isHeavy } from './fixtures.js';

onSqlite('the SQL job engine', (here) => {
  const open = () => sqlJobs({ database: here.database }).engine;
  runCases(jobEngineCases({ place: () => ({ open }) }).filter((one) => !isHeavy(one)));

  it('matches the model for random calls', async () => {
    await using jobs = sqlJobs({ database: here.database });
    await compareWithModel(jobs.engine, budget(2, 200));
  });
});

import { sqlJobs } from '../../../../src/entries/jobs/sql.js';
import { jobEngineCases } from '../../../../src/entries/testing.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { onSqlite } from '../../transaction/databases.js';

onSqlite('the engine of jobs', (here) => {
  const open = () => sqlJobs({ database: here.database }).engine;
  runCases(jobEngineCases({ place: () => ({ open }) }));
});

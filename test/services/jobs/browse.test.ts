import { describe } from 'vitest';
import { systemClock } from 'quorate/core';
import { memoryJobs } from 'quorate/jobs/embedded';
import { sqlJobs } from 'quorate/jobs/sql';
import { browseCases } from './browse-cases.ts';
import { sqliteAt } from './sql/fixtures.ts';

describe('the embedded engine', () => browseCases(() => memoryJobs()));

describe('the SQL engine', () =>
  browseCases(async () => {
    const jobs = sqlJobs({ database: sqliteAt(systemClock) });
    await jobs.createTables();
    return jobs;
  }));

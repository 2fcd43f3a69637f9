import { describe } from 'vitest';
import { memoryStore } from '../../src/entries/coordination.ts';
import { onSqlite } from '../services/transaction/databases.ts';
import { loans } from './values/arguments.ts';
import { EXCEPT } from './values/in-memory.ts';
import { memoryRows } from './values/memory-rows.ts';
import { testLoans, testTrips } from './values/rule.ts';
import { BODY_EXCEPTIONS, tableTrips, testStoredBytes } from './values/services.ts';

describe('values in memory', () => {
  testTrips(memoryRows, EXCEPT);
  testStoredBytes(memoryStore);
});

onSqlite('values', (host) =>
  testTrips(
    tableTrips(() => host.database),
    BODY_EXCEPTIONS,
  ),
);

describe('an argument', () => testLoans(loans));

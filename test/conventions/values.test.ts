import { describe } from 'vitest';
import { memoryStore } from '../../src/entries/coordination.js';
import { onSqlite } from '../services/transaction/databases.js';
import { loans } from './values/arguments.js';
import { EXCEPT } from './values/in-memory.js';
import { memoryRows } from './values/memory-rows.js';
import { testLoans, testTrips } from './values/rule.js';
import { tableTrips, testStoredBytes } from './values/services.js';

describe('values in memory', () => {
  testTrips(memoryRows, EXCEPT);
  testStoredBytes(memoryStore);
});

onSqlite('values', (host) => testTrips(tableTrips(() => host.database)));

describe('an argument', () => testLoans(loans));

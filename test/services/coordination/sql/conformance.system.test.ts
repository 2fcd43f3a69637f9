import { it } from 'vitest';
import { sqlStore } from '../../../../src/entries/coordination/sql.js';
import { type StoreSetup } from '../../../../src/entries/testing.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { onEachDatabase } from '../../transaction/databases.js';
import { allStoreCases } from '../store-cases.js';

let places = 0;

onEachDatabase('the SQL store', (here) => {
  const place: StoreSetup['place'] = () => {
    const prefix = `store${places++}`;
    return { open: (clock) => sqlStore({ database: here.database, prefix, pollMs: 50, ...(clock && { clock }) }) };
  };
  runCases(allStoreCases({ place, ttlMs: 2000 }), it.concurrent);
});

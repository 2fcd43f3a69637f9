import { it } from 'vitest';
import { sqlStore } from '../../../../src/entries/coordination/sql.ts';
import { type StoreSetup } from '../../../../src/entries/testing.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { onEachDatabase } from '../../transaction/databases.ts';
import { allStoreCases } from '../store-cases.ts';

let places = 0;

onEachDatabase('the SQL store', (here) => {
  const place: StoreSetup['place'] = () => {
    const prefix = `store${places++}`;
    return { open: (clock) => sqlStore({ database: here.database, prefix, pollMs: 50, ...(clock && { clock }) }) };
  };
  runCases(allStoreCases({ place }), it.concurrent);
});

import { sqlStreams } from '../../../../src/entries/stream/sql.js';
import { streamEngineCases } from '../../../../src/entries/testing.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { onSqlite } from '../../transaction/databases.js';

onSqlite('the engine of streams', (here) => {
  const open = () => sqlStreams({ database: here.database }).engine;
  runCases(streamEngineCases({ place: () => ({ open }) }));
});

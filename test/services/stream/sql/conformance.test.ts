import { sqlStreams } from '../../../../src/entries/stream/sql.js';
import { streamEngineCases } from '../../../../src/entries/testing.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { isHeavy } from '../../jobs/sql/fixtures.js';
import { onSqlite } from '../../transaction/databases.js';

onSqlite('the SQL stream engine', (here) => {
  const open = () => sqlStreams({ database: here.database }).engine;
  runCases(streamEngineCases({ place: () => ({ open }) }).filter((one) => !isHeavy(one)));
});

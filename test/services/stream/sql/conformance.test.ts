import { sqlStreams } from '../../../../src/entries/stream/sql.ts';
import { streamEngineCases } from '../../../../src/entries/testing.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { isHeavy } from '../../jobs/sql/fixtures.ts';
import { onSqlite } from '../../transaction/databases.ts';

onSqlite('the SQL stream engine', (here) => {
  const open = () => sqlStreams({ database: here.database }).engine;
  runCases(streamEngineCases({ place: () => ({ open }) }).filter((one) => !isHeavy(one)));
});

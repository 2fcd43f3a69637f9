import { onSqlite } from '../databases.js';
import { sharedWriteCases } from './shared-write-cases.js';
import { tableCases } from './table-cases.js';

onSqlite('a table of transactions', tableCases);
onSqlite('writes to a table of transactions that come at once', sharedWriteCases);

import { onSqlite } from '../databases.js';
import { sharedWriteCases } from './shared-write-cases.js';
import { tableCases } from './table-cases.js';

onSqlite('TransactionTable', tableCases);
onSqlite('concurrent writes to a TransactionTable', sharedWriteCases);

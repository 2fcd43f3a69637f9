import { onSqlite } from '../databases.ts';
import { sharedWriteCases } from './shared-write-cases.ts';
import { tableCases } from './table-cases.ts';

onSqlite('TransactionTable', tableCases);
onSqlite('concurrent writes to a TransactionTable', sharedWriteCases);

import { onEachServer } from '../databases.ts';
import { sharedWriteCases } from './shared-write-cases.ts';
import { tableCases } from './table-cases.ts';

onEachServer('TransactionTable', tableCases);
onEachServer('concurrent writes to a TransactionTable', sharedWriteCases);

import { onEachServer } from '../databases.js';
import { sharedWriteCases } from './shared-write-cases.js';
import { tableCases } from './table-cases.js';

onEachServer('TransactionTable', tableCases);
onEachServer('concurrent writes to a TransactionTable', sharedWriteCases);

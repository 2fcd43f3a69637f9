import { onEachServer } from '../databases.js';
import { sharedWriteCases } from './shared-write-cases.js';
import { tableCases } from './table-cases.js';

onEachServer('a table of transactions', tableCases);
onEachServer('writes to a table of transactions that come at once', sharedWriteCases);

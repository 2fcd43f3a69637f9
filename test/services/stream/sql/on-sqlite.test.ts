import { onSqlite } from '../../transaction/databases.js';
import { appendCases } from './append-cases.js';
import { exactlyOnceCases } from './exactly-once-cases.js';

onSqlite('exactly-once consumers', exactlyOnceCases);
onSqlite('appends in a transaction', appendCases);

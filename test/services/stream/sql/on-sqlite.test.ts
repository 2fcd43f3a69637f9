import { onSqlite } from '../../transaction/databases.ts';
import { appendCases } from './append-cases.ts';
import { exactlyOnceCases } from './exactly-once-cases.ts';

onSqlite('exactly-once consumers', exactlyOnceCases);
onSqlite('appends in a transaction', appendCases);

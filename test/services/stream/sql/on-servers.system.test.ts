import { onEachServer } from '../../transaction/databases.ts';
import { appendCases } from './append-cases.ts';
import { exactlyOnceCases } from './exactly-once-cases.ts';

onEachServer('exactly-once consumers', exactlyOnceCases);
onEachServer('appends in a transaction', appendCases);

import { onEachServer } from '../../transaction/databases.js';
import { appendCases } from './append-cases.js';
import { exactlyOnceCases } from './exactly-once-cases.js';

onEachServer('exactly-once consumers', exactlyOnceCases);
onEachServer('appends in a transaction', appendCases);

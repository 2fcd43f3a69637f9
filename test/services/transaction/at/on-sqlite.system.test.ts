import { onSqlite } from '../databases.js';
import { logicCases } from './logic-cases.js';

onSqlite('an undo of tables with logic', logicCases);

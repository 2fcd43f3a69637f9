import { onSqlite } from '../databases.js';
import { logicCases } from './logic-cases.js';

onSqlite('AT undo on tables with triggers and constraints', logicCases);

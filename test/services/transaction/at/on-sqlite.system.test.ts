import { onSqlite } from '../databases.ts';
import { logicCases } from './logic-cases.ts';

onSqlite('AT undo on tables with triggers and constraints', logicCases);

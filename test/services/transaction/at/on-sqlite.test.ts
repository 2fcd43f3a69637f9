import { onSqlite } from '../databases.ts';
import { branchCases } from './branch-cases.ts';
import { operationCases } from './operation-cases.ts';

onSqlite('an AT branch', branchCases);
onSqlite('AT under migrations and settings', operationCases);

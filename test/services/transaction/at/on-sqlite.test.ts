import { onSqlite } from '../databases.js';
import { branchCases } from './branch-cases.js';
import { operationCases } from './operation-cases.js';

onSqlite('an AT branch', branchCases);
onSqlite('AT under migrations and settings', operationCases);

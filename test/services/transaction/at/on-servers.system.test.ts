import { onEachServer } from '../databases.js';
import { branchCases } from './branch-cases.js';
import { logicCases } from './logic-cases.js';
import { operationCases } from './operation-cases.js';

onEachServer('an AT branch', branchCases);
onEachServer('AT under migrations and settings', operationCases);
onEachServer('AT undo on tables with triggers and constraints', logicCases);

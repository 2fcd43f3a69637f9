import { onEachServer } from '../databases.ts';
import { branchCases } from './branch-cases.ts';
import { logicCases } from './logic-cases.ts';
import { operationCases } from './operation-cases.ts';

onEachServer('an AT branch', branchCases);
onEachServer('AT under migrations and settings', operationCases);
onEachServer('AT undo on tables with triggers and constraints', logicCases);

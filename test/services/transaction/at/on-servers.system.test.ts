import { onEachServer } from '../databases.js';
import { branchCases } from './branch-cases.js';
import { logicCases } from './logic-cases.js';
import { operationCases } from './operation-cases.js';

onEachServer('a branch that undoes itself', branchCases);
onEachServer('AT under migrations and settings', operationCases);
onEachServer('an undo of tables with logic', logicCases);

import { onSqlite } from './databases.js';
import { fenceCases } from './fence-cases.js';

onSqlite('BranchFence', fenceCases);

import { onSqlite } from './databases.ts';
import { fenceCases } from './fence-cases.ts';

onSqlite('BranchFence', fenceCases);

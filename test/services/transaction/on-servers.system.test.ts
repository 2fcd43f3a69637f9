import { onEachServer } from './databases.ts';
import { fenceCases } from './fence-cases.ts';

onEachServer('BranchFence', fenceCases);

import { onEachServer } from './databases.js';
import { fenceCases } from './fence-cases.js';

onEachServer('BranchFence', fenceCases);

import { onEachServer } from './databases.js';
import { fenceCases } from './fence-cases.js';

onEachServer('a fence', fenceCases);

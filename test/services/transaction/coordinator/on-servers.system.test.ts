import { onEachServer } from '../databases.js';
import { sagaCases } from './database-cases.js';
import { jointCases } from './joint-cases.js';

onEachServer('sagas', sagaCases);
onEachServer('sagas whose store is in the same database as their steps', jointCases);

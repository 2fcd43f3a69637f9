import { onEachServer } from '../databases.js';
import { sagaCases } from './database-cases.js';
import { jointCases } from './joint-cases.js';

onEachServer('sagas', sagaCases);
onEachServer('sagas with their store beside them', jointCases);

import { onEachServer } from '../databases.ts';
import { sagaCases } from './database-cases.ts';
import { jointCases } from './joint-cases.ts';

onEachServer('sagas', sagaCases);
onEachServer('sagas whose store is in the same database as their steps', jointCases);

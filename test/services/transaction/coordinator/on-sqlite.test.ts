import { onSqlite } from '../databases.js';
import { sagaCases } from './database-cases.js';
import { jointCases } from './joint-cases.js';

onSqlite('sagas', sagaCases);
onSqlite('sagas whose store is in the same database as their steps', jointCases);

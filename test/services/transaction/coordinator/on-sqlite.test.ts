import { onSqlite } from '../databases.js';
import { sagaCases } from './database-cases.js';
import { jointCases } from './joint-cases.js';

onSqlite('sagas', sagaCases);
onSqlite('sagas with their store beside them', jointCases);

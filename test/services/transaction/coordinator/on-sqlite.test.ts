import { onSqlite } from '../databases.ts';
import { sagaCases } from './database-cases.ts';
import { jointCases } from './joint-cases.ts';

onSqlite('sagas', sagaCases);
onSqlite('sagas whose store is in the same database as their steps', jointCases);

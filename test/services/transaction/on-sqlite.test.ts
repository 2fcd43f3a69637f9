import { onSqlite } from './databases.js';
import { fenceCases } from './fence-cases.js';

onSqlite('a fence', fenceCases);

import Sqlite from 'libsql';
import { describe } from 'vitest';
import { sqliteDatabase } from '../../../../src/entries/sql.js';
import { testMerges } from './merge-cases.js';

describe('`ifWaiting` with `query` on SQLite', () => testMerges({ database: sqliteDatabase(new Sqlite(':memory:')) }));

import 'libsql';
import { expect, it } from 'vitest';
import { drivers } from '../../../src/services/app/node/databases.js';

it('an app prefers an already loaded SQLite driver, so that file locks are shared', () => {
  expect(Object.keys(drivers['sqlite:']!)).toEqual(['libsql', 'node:sqlite', 'better-sqlite3']);
});

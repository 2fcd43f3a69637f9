import 'libsql';
import { expect, it } from 'vitest';
import { drivers } from '../../../src/services/app/node/databases.js';

it('prefers the driver of SQLite that the program has loaded, so that both share their locks', () => {
  expect(Object.keys(drivers['sqlite:']!)).toEqual(['libsql', 'node:sqlite', 'better-sqlite3']);
});

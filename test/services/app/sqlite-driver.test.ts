import { join } from 'node:path';
import Sqlite from 'libsql';
import { expect, it, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { drivers } from '../../../src/services/app/node/databases.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { fakePackage } from '../../support/fake-package.ts';

it('an app prefers an already loaded SQLite driver, so that file locks are shared', () => {
  expect(Object.keys(drivers['sqlite:']!)).toEqual(['libsql', 'node:sqlite', 'better-sqlite3']);
});

it('an app closes its database when it cannot create its tables', async () => {
  const file = join(await temporaryDirectory(), 'app.db');
  const handle = new Sqlite(file);
  handle.exec('CREATE TABLE orders (id); CREATE INDEX quorate_jobs_jobs ON orders (id)');
  handle.close();
  using close = vi.spyOn(Sqlite.prototype, 'close');
  await expect(openApp(`sqlite:${file}`)).rejects.toThrow();
  expect(close).toHaveBeenCalled();
});

it('a SQLite driver that is not installed fails with missing-package, so that the next is tried', async () => {
  fakePackage('better-sqlite3', 'export {}');
  const opening = drivers['sqlite:']!['better-sqlite3']!('sqlite:app.db', {} as never);
  await expect(opening).rejects.toMatchObject({ code: 'missing-package' });
});

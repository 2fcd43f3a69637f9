import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { onDatabases } from './databases.ts';

onDatabases(['mariadb', 'mysql'], 'a test database server', (here) => {
  it('a test server has a private `tmpdir`, so that other servers cannot delete its temporary tables', async () => {
    const [row] = await here.database.connection((query) => query('SELECT @@tmpdir AS folder'));
    expect(row!['folder']).not.toBe(tmpdir());
  });
});

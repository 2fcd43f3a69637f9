import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { onDatabases } from './databases.js';

onDatabases(['mariadb', 'mysql'], 'a server that tests start', (here) => {
  it('keeps its temporary tables where no other server deletes them', async () => {
    const [row] = await here.database.connection((query) => query('SELECT @@tmpdir AS folder'));
    expect(row!['folder']).not.toBe(tmpdir());
  });
});

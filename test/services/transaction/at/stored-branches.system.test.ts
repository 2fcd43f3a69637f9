import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { AtBranches } from '../../../../src/entries/transaction.ts';
import { onEachDatabase } from '../databases.ts';
import { tableHelpers } from './tables.ts';

onEachDatabase('AT', (here) => {
  let at: AtBranches;
  const { run, dump, open } = tableHelpers(here, () => at);
  const cancelStored = (transaction: string) =>
    at.branch(() => {}).cancel({ transaction, branch: 'b', signal: new AbortController().signal });
  const changeAndCancel = async () =>
    (await open(["UPDATE stock SET name = 'x' WHERE id = 1", 'DELETE FROM stock WHERE id = 1'])).cancel();
  const expectRows = async (...names: string[]) =>
    expect(await run('SELECT name FROM stock ORDER BY id')).toEqual(names.map((name) => ({ name })));

  it('undoes the open branches of 0.1.0, before and after `install` replaces its triggers', async () => {
    const sql = readFileSync(new URL(`stored-branches.${here.dialect}.sql`, import.meta.url), 'utf8');
    const [, ...statements] = sql.split('\n\n');
    await run(...statements);
    at = new AtBranches(here.database);

    await changeAndCancel();
    await cancelStored('stored-2');
    await expectRows('a', 'b');

    await at.install('stock');
    if (here.dialect === 'mysql')
      expect(await run("SHOW KEYS FROM quorate_lock_stock WHERE Key_name = 'PRIMARY'")).toHaveLength(1);
    await expect(run("INSERT INTO stock VALUES (3, 'z')")).rejects.toThrow('a distributed transaction has changed');
    await changeAndCancel();
    await cancelStored('stored-3');
    await expectRows('a', 'b', 'c');
    expect(await dump('quorate_lock_stock', 'quorate_undo_stock')).toEqual([[], []]);

    await at.uninstall('stock');
    await run("UPDATE stock SET name = 'y'", "INSERT INTO stock VALUES (4, 'd')");
    await expectRows('y', 'y', 'y', 'd');
  });
});

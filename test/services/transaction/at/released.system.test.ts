import { beforeAll, expect, it } from 'vitest';
import * as current from '../../../../src/entries/transaction.js';
import { releaseForTests } from '../../../support/released-package.js';
import { onEachDatabase } from '../databases.js';
import { tableHelpers } from './tables.js';

const importReleased = releaseForTests('8ede0d96');
let released: typeof current;

beforeAll(async () => {
  released = await importReleased('./transaction');
});

onEachDatabase('AT', (here) => {
  let at: current.AtBranches;
  const { run, dump, open } = tableHelpers(here, () => at);
  beforeAll(() => void (at = new current.AtBranches(here.database)));

  it('can undo branches written by the older release 8ede0d96, and vice versa', async () => {
    const old = new released.AtBranches(here.open(released));
    await run(
      'CREATE TABLE stock (id int PRIMARY KEY, name varchar(9))',
      "INSERT INTO stock VALUES (1, 'a'), (2, 'b'), (3, 'c')",
    );
    await old.install('stock');
    const before = await dump('stock');
    const change = (id: number, by: current.AtBranches) =>
      open([`UPDATE stock SET name = 'x' WHERE id = ${id}`, `DELETE FROM stock WHERE id = ${id}`], by);
    const crosswise = async (): Promise<void> => {
      await (await change(1, old)).cancel(at);
      await (await change(1, at)).cancel(old);
    };
    const [second, third] = [await change(2, old), await change(3, old)];
    await crosswise();
    await at.install('stock');
    await crosswise();
    await second.cancel(at);
    await third.cancel(old);
    await old.install('stock');
    await crosswise();
    expect(await dump('stock', 'quorate_lock_stock')).toEqual([...before, []]);
    await old.uninstall('stock');
    await run("UPDATE stock SET name = 'y'", "INSERT INTO stock VALUES (4, 'd')");
  });
});

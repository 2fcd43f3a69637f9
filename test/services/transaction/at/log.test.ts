import { expect, it } from 'vitest';
import { postgres } from '../../../../src/services/transaction/at/dialects/postgres.ts';
import { releaseChanges, mergeTableAliases } from '../../../../src/services/transaction/at/log.ts';
import { parseName } from '../../../../src/services/transaction/at/names.ts';
import { scriptedDatabase } from '../scripted-database.ts';

it.each(['quorate_undo', 'quorate_undo_x'])(
  '`releaseChanges` deletes each of 1003 changes from %s exactly once',
  async (table) => {
    const seqs = Array.from({ length: 1003 }, (_, n) => String(n));
    const { query, sent } = scriptedDatabase('postgres', { SELECT: seqs.map((seq) => ({ seq, table_name: 'x' })) });
    await releaseChanges(postgres, query, { transaction: 't', branch: 'b' });
    expect(
      sent
        .filter((text) => text.startsWith(`DELETE FROM ${table} `))
        .join()
        .match(/\d+/g),
    ).toEqual(seqs);
  },
);

it('`mergeTableAliases` merges names for one table, but not a same-named table in another schema', async () => {
  const log = ['y', 'x', 'far.x', 'public.x'].map((text, at) => ({
    name: parseName('postgres', text),
    seqs: [String(at)],
  }));
  const joined = await mergeTableAliases(scriptedDatabase('postgres', { 'seq = 3': [{}] }).query, log);
  expect(joined.map(({ seqs }) => seqs.join())).toEqual(['0', '1,3', '2']);
});

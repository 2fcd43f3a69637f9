import type { AtBranches, Row } from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';

/**
 * Returns helpers that run statements, dump tables and open branches.
 * @param defaultBranches - returns the default `AtBranches`
 */
export function tableHelpers(fixture: DatabaseFixture, defaultBranches: () => AtBranches) {
  let count = 0;
  const run = (...texts: string[]) =>
    fixture.database.connection(async (query) => {
      let rows: readonly Row[] = [];
      for (const text of texts) rows = await query(text);
      return rows;
    });
  const dump = async (...tables: string[]): Promise<string[][]> => {
    const all: string[][] = [];
    for (const table of tables)
      all.push((await run(`SELECT * FROM ${table}`)).map((row) => JSON.stringify(row)).sort());
    return all;
  };
  /** Runs a branch, and leaves it open. */
  const open = async (texts: readonly string[], by = defaultBranches()) => {
    const context = { transaction: `t${++count}`, branch: 'b', signal: new AbortController().signal };
    await by
      .branch(async (query) => {
        for (const text of texts) await query(text);
      })
      .run(context);
    return {
      cancel: async (other = by) => other.branch(() => {}).cancel(context),
      confirm: async (other = by) => other.branch(() => {}).confirm(context),
    };
  };
  return { run, dump, open };
}

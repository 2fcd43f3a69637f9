import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { sqliteDatabase, type Database } from '../../../../src/entries/sql.ts';
import { onEachServer } from '../../transaction/databases.ts';
import { jobFixtureOn } from './fixtures.ts';

function testTokens(here: { readonly database: Database }): void {
  it.each(['removed', 'swept'])('increase when the id of a %s job is reused immediately', async (how) => {
    const bench = await jobFixtureOn(here.database);
    const id = 'x'.repeat(200);
    let last = 0;
    for (let round = 0; round < 4; round++) {
      await bench.add({ id, meta: '{"hasOwnId":true}' });
      const job = await bench.claimNext(id);
      expect(job.token).toBeGreaterThan(last);
      last = job.token;
      await bench.finish([job]);
      if (how === 'removed') await bench.engine.remove(bench.queue, [id]);
      else await bench.engine.sweep(bench.queue, { state: 'done', maxAgeMs: 0, maxCount: 0 });
    }
  });

  it.each(['k', null])('increase on fresh tables, as after a restore (key: %s)', async (key) => {
    const tokens: number[] = [];
    for (const prefix of ['lost', 'restored']) {
      const bench = await jobFixtureOn(here.database, here.database, `${prefix}_${key}`);
      await bench.add({ id: 'a', key });
      tokens.push((await bench.claimNext('a')).token);
      if (prefix === 'lost') await bench.pass(1000);
    }
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  });
}

onEachServer('the fencing tokens of jobs', testTokens);
describe('the fencing tokens of jobs on SQLite', () =>
  testTokens({ database: sqliteDatabase(new DatabaseSync(':memory:')) }));

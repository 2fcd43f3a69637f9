import { expect, it } from 'vitest';
import { expressRateLimitStore, SqlRateLimiter } from 'quorate/resilience';
import { onSqlite } from '../../../services/transaction/databases.ts';
import { RULE, sqlLimitCases } from './engine-cases.ts';

onSqlite('SqlRateLimiter', sqlLimitCases);

onSqlite('a store for express-rate-limit', (here) => {
  /** Creates a store with a limit of 3, and returns it with the hit counts of five requests. */
  async function overLimit(key: string) {
    const store = expressRateLimitStore(new SqlRateLimiter({ ...RULE, limit: 3, database: here.database }));
    const hits: number[] = [];
    for (let i = 0; i < 5; i++) hits.push((await store.increment(key)).totalHits);
    return { store, hits };
  }

  it('reports the limit plus one as the hit count of every refused request', async () => {
    expect((await overLimit('ann')).hits).toEqual([1, 2, 3, 4, 4]);
  });

  it('does not refund refused requests on decrement()', async () => {
    const { store } = await overLimit('bob');
    for (let i = 0; i < 3; i++) await store.decrement('bob');
    expect(await store.get('bob')).toMatchObject({ totalHits: 2 });
  });

  it("clears a key's hits and refusals on resetKey()", async () => {
    const { store } = await overLimit('eve');
    await store.resetKey('eve');
    await store.increment('eve');
    await store.decrement('eve');
    expect(await store.get('eve')).toMatchObject({ totalHits: 0 });
  });
});

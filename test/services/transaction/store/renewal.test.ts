import { expect, it, vi } from 'vitest';
import { Database, type SqlDialect } from '../../../../src/engines/sql/database.ts';
import { registerPool } from '../../../../src/engines/sql/pools.ts';
import { renewLeases } from '../../../../src/services/transaction/store/renewal.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

const renewal = { table: 't', owner: 'me', ids: [...'abcde'], leaseMs: 8999.5 };
const never = () => new Promise<never>(() => {});

/** A database in which the rows `b`, `d` and `e` are locked. `updates` lists the rows of each renewing statement. */
function setup(dialect: SqlDialect = 'postgres') {
  const [clock, updates] = [new VirtualClock(), [] as string[]];
  async function query(text: string, values: unknown[]) {
    if (!text.includes('UPDATE t')) return [];
    expect(new Set(values.slice(0, 2))).toEqual(new Set(['me', 9000]));
    const [ids, skips] = [values.slice(2) as string[], text.includes('SKIP LOCKED')];
    expect(updates.push(`${skips ? 'try' : 'wait'} ${ids.join('')}`)).toBeLessThan(10);
    return ids.filter((id) => skips && 'bde'.includes(id)).map((id) => ({ id }));
  }
  const connect = async () => ({ query, release() {} });
  return { clock, updates, connect, database: new Database({ dialect, clock, connect }) };
}

it('a renewal on PostgreSQL skips locked rows, and then waits for one at a time', async () => {
  const { database, updates } = setup();
  await renewLeases(database, renewal);
  expect(updates).toEqual(['try abcde', 'wait b', 'try de', 'wait d', 'wait e']);
});

it('a renewal on MySQL is one statement', async () => {
  const { database, updates } = setup('mysql');
  await renewLeases(database, renewal);
  expect(updates).toEqual(['wait abcde']);
});

it('a renewal uses an extra connection when the pool is exhausted', async () => {
  const { database, updates, clock, connect } = setup();
  const connectExtra = vi.fn(connect);
  registerPool({}, database, { share: 1, connect: never, connectExtra });
  await Promise.all([renewLeases(database, { ...renewal, ids: ['a', 'c'] }), clock.run(4000)]);
  expect([updates, connectExtra.mock.calls.length]).toEqual([['try ac'], 1]);
});

it.each([
  [9000, 3000],
  [300, 1000],
])('the renewal of a lease of %i ms times out after %i ms', async (leaseMs, timeoutMs) => {
  const [{ database, clock }, onError] = [setup(), vi.fn()];
  registerPool({}, database, { share: 1, connect: never });
  renewLeases(database, { ...renewal, leaseMs }).catch(onError);
  await clock.run(timeoutMs - 1);
  expect(onError).not.toHaveBeenCalled();
  await clock.run(2);
  expect(onError.mock.calls).toMatchObject([[{ code: 'timeout' }]]);
});

it('a renewal on a custom pool does not time out, since it cannot be cancelled', async () => {
  const [clock, onError] = [new VirtualClock(), vi.fn()];
  renewLeases(new Database({ dialect: 'postgres', clock, connect: never }), renewal).catch(onError);
  await clock.run(4000);
  expect(onError).not.toHaveBeenCalled();
});

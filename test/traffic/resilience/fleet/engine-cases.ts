import { expect, it } from 'vitest';
import { SqlRateLimiter, type SharedRateLimiter, type SharedRateLimiterOptions } from 'quorate/resilience';
import { Database, mysqlDatabase, postgresDatabase, sqliteDatabase } from 'quorate/sql';
import { MAX_DEBT_MS } from '../../../../src/traffic/resilience/limits/debt.ts';
import type { DatabaseFixture } from '../../../services/transaction/databases.ts';
import { until } from '../../../support/until.ts';

/** With these options an outage fails the test, and the timeout is too long for a slow machine to cause one. */
export const RULE = { limit: 10, windowMs: 36_000_000, timeoutMs: 60_000, whenAway: 'refuse' } as const;

/** Creates a limiter with its own connections, as if on a separate server. */
type LimiterFactory = (options: Partial<SharedRateLimiterOptions>) => SharedRateLimiter;

export const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
export const countAllowed = async (calls: Promise<boolean>[]): Promise<number> =>
  (await Promise.all(calls)).filter(Boolean).length;

/** Shared rate limiter tests for every engine. */
export function sharedLimitCases(make: LimiterFactory): void {
  it('enforces the exact limit for a burst across newly started members', async () => {
    const members = times(3, () => make({ name: 'burst', limit: 70 }));
    expect(await countAllowed(times(1000, (i) => members[i % 3]!.allow('ann')))).toBe(70);
    expect(await countAllowed(times(300, (i) => members[0]!.allow(`user ${i}`)))).toBe(300);
  });

  it('enforces exact limits when members charge many keys in opposite orders', async () => {
    const members = times(4, () => make({ name: 'orders', limit: 25 }));
    const counts = members.map(async (member, m) => {
      let count = 0;
      for (let round = 0; round < 10; round++)
        count += await countAllowed(times(100, (i) => member.allow(`${m % 2 ? i : 99 - i}`)));
      return count;
    });
    expect((await Promise.all(counts)).reduce((sum, count) => sum + count)).toBe(100 * 25);
  });

  it('returns each concurrent call its own `remaining` count', async () => {
    const limiter = make({ name: 'left' });
    const results = await Promise.all([4, 4, 4, 1].map((calls) => limiter.consume('ann', calls)));
    expect(results.map(({ allowed, remaining }) => `${allowed} ${remaining}`)).toEqual([
      'true 6',
      'true 2',
      'false 2',
      'true 1',
    ]);
    expect(results[2]!.retryAfterMs).toBeCloseTo(7_200_000, -5);
    expect(results[3]!.headers).toMatchObject({
      'RateLimit-Policy': '"default";q=10;w=36000',
      'RateLimit-Remaining': '1',
    });
    for (let i = 0; i < 2; i++)
      expect(await limiter.look('ann')).toMatchObject({ limit: 10, remaining: 1, retryAfterMs: 0 });
    expect(await limiter.look('bob')).toEqual({ limit: 10, remaining: 10, resetMs: 0, retryAfterMs: 0 });
  });

  it('enforces the exact limit for mixed costs, on both new and existing keys', async () => {
    const limiter = make({ name: 'costs', limit: 1000, windowMs: 3_600_000_000 });
    await limiter.allow('bob', 100);
    const costs = [500, 600, 300, 250, ...times(300, (i) => 400 - i).filter((cost) => cost < 250), 60, 50, 40];
    for (const [key, expected] of [
      ['ann', [500, 300, 200]],
      ['bob', [500, 300, 60, 40]],
    ] as const) {
      const verdicts = await Promise.all(costs.map((cost) => limiter.allow(key, cost)));
      expect(costs.filter((_, at) => verdicts[at])).toEqual(expected);
      expect(await limiter.look(key)).toMatchObject({ remaining: 0 });
    }
  });

  it('supports a window of Number.MAX_SAFE_INTEGER', async () => {
    const limiter = make({ limit: 3, windowMs: Number.MAX_SAFE_INTEGER });
    for (let i = 0; i < 5; i++) expect(await limiter.allow()).toBe(i < 3);
  });

  it('allows the full limit even if it does not divide the window evenly', async () => {
    const limiter = make({ limit: 7 });
    for (let i = 0; i < 8; i++) expect(await limiter.allow()).toBe(i < 7);
  });

  it('allows calls again as time passes', async () => {
    const limiter = make({ limit: 1, windowMs: 50 });
    await limiter.allow();
    await until(() => limiter.allow());
  });

  it('refunds calls, but never beyond the limit', async () => {
    const [limiter, other] = [make({ name: 'back' }), make({ name: 'back' })];
    await limiter.allow('ann', 10);
    expect(await limiter.allow('ann')).toBe(false);
    await limiter.refund('ann', 2);
    expect(await countAllowed(times(3, () => limiter.allow('ann')))).toBe(2);
    await limiter.reset('ann');
    await limiter.refund('ann');
    expect(await countAllowed(times(20, () => other.allow('ann')))).toBe(10);
  });

  /** The number of calls that a key must earn before its next call passes. */
  const callsToWait = async (limiter: SharedRateLimiter, key: string) =>
    Math.round((await limiter.consume(key)).retryAfterMs / 3_600_000);

  it('keeps a debt beyond the limit through refusals, until it is given back or reset', async () => {
    const [limiter, other] = [make({ limit: 10 }), make({ limit: 10 })];
    await limiter.charge('debtor', 35);
    expect([await callsToWait(other, 'debtor'), await callsToWait(limiter, 'debtor')]).toEqual([26, 26]);
    await limiter.charge('debtor', 4);
    expect(await callsToWait(limiter, 'debtor')).toBe(30);
    await limiter.charge('debtor', -32);
    expect(await limiter.look('debtor')).toMatchObject({ remaining: 3 });
    for (let i = 0; i < 3; i++) await limiter.charge('debtor', Number.MAX_VALUE);
    expect(await limiter.allow('debtor')).toBe(false);
    await limiter.reset('debtor');
    expect(await other.look('debtor')).toMatchObject({ remaining: 10 });
  });

  it('records every concurrent charge, among refused calls and other keys', async () => {
    const members = times(3, () => make({ name: 'debts' }));
    await Promise.all([...'abc'].map((key) => members[0]!.allow(key, 10)));
    await Promise.all(
      times(90, (i) => {
        const [member, key] = [members[i % 3]!, 'abc'[Math.floor(i / 30)]!];
        return Promise.all([member.allow(key), member.charge(key, i), member.charge(`new ${key}`, 2)]);
      }),
    );
    const fresh = make({ name: 'debts' });
    const waits = await Promise.all(['a', 'b', 'c', 'new a'].map((key) => callsToWait(fresh, key)));
    expect(waits).toEqual([436, 1336, 2236, 51]);
  });

  it('keeps separate counts for limiters with different names or rules', async () => {
    for (const more of [{}, { name: 'a' }, { name: 'A' }, { limit: 11, burst: 10 }, { windowMs: 72_000_000 }])
      expect(await make(more).allow('ann', 10)).toBe(true);
  });

  it('keeps separate counts for unusual, similar and very long keys', async () => {
    const long = 'x'.repeat(100_000);
    const keys = [
      '',
      ' ',
      'a',
      'A',
      'a ',
      'á',
      'a\0',
      '\ud800',
      '\ud801',
      '\ufffd',
      '%fffd',
      '😀',
      '😁',
      `'"\\`,
      '$1',
      '?',
      '{a}',
    ];
    keys.push(`${long}a`, `${long}b`, ...times(20, (i) => 'y'.repeat(100 + i)));
    const limiter = make({ name: 'keys', limit: 1 });
    expect(await countAllowed(keys.map((key) => limiter.allow(key)))).toBe(keys.length);
    expect(await countAllowed(keys.map((key) => limiter.allow(key)))).toBe(0);
    expect(await countAllowed([limiter.allow('7'), limiter.allow(7 as never)])).toBe(1);
  });
}

/** Shared rate limiter tests for every SQL database. */
export function sqlLimitCases(here: DatabaseFixture): void {
  const sql = (text: string) => here.database.connection((query) => query(text));
  const rowsIn = async (table: string) => Number((await sql(`SELECT count(*) AS n FROM ${table}`))[0]!['n']);

  // Retries are off, so that a deadlock fails the test as an outage.
  const drivers: Parameters<typeof here.open>[0] = {
    postgresDatabase: (pool) => postgresDatabase(pool, { maxRetries: 0 }),
    mysqlDatabase: (pool) => mysqlDatabase(pool, { maxRetries: 0 }),
    sqliteDatabase,
  };
  sharedLimitCases((more) => new SqlRateLimiter({ ...RULE, database: here.open(drivers), ...more }));

  it('works on a table created from `schema`, and recreates the table if it is dropped', async () => {
    const limiter = new SqlRateLimiter({ ...RULE, database: here.database, table: 'migrated' });
    for (const text of limiter.schema) await sql(text);
    await limiter.createTable();
    await limiter.allow();
    await sql('UPDATE migrated SET full_at = 9000000000000000'); // beyond the most that a key can owe
    expect((await limiter.look()).resetMs).toBeCloseTo(MAX_DEBT_MS, -5);
    await sql('DROP TABLE migrated');
    expect([await limiter.allow(), await rowsIn('migrated')]).toEqual([true, 1]);
  });

  it('enforces a local share of the limit during an outage, then returns to the stored counts', async () => {
    let isDown = false;
    const errors: unknown[] = [];
    const options = {
      name: 'outage',
      whenAway: 'share',
      members: 5,
      retryMs: 0,
      onError: (error: unknown) => errors.push(error),
    } as const;
    const broken = new Database({ dialect: here.dialect, connect: () => Promise.reject(new Error('down')) });
    const database = new Proxy(here.database, {
      get(working, name) {
        const now = isDown ? broken : working;
        const value = Reflect.get(now, name) as unknown;
        return typeof value === 'function' ? (value.bind(now) as unknown) : value;
      },
    });
    const limiter = new SqlRateLimiter({ ...RULE, database, ...options });
    await limiter.allow('ann', 7);
    isDown = true;
    for (let i = 0; i < 5; i++) expect(await limiter.allow('ann')).toBe(i < 2);
    isDown = false;
    expect(await countAllowed(times(10, () => limiter.allow('ann')))).toBe(3);
    expect([errors, limiter.status().isAway]).toMatchObject([[{ code: 'database-unavailable' }], false]);
  });

  it('deletes expired rows without changing the counts of other keys', async () => {
    const make = () => new SqlRateLimiter({ ...RULE, database: here.database, table: 'mixed' });
    const first = make();
    await countAllowed([...'abcde'].map((key, i) => first.allow(key, i + 1)));
    await sql("UPDATE mixed SET full_at = 1 WHERE id LIKE '%:b' OR id LIKE '%:e'");
    await make().allow('a');
    expect(await rowsIn('mixed')).toBe(3);
    const states = await Promise.all([...'acd'].map((key) => first.look(key)));
    expect(states.map(({ remaining }) => remaining)).toEqual([8, 7, 6]);
  });
}

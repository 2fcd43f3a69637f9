import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { SqlStoreEngine } from '../../../../src/services/coordination/sql/engine.ts';

const HOUR_MS = 3_600_000;
const { signal } = new AbortController();

/** Opens sessions with TTLs of one, two and three hours, which own the keys `1`, `2` and `3`. */
async function open() {
  const handle = new DatabaseSync(':memory:');
  onTestFinished(() => void handle.close());
  const connections = { database: sqliteDatabase(handle), listen: undefined };
  const engine = new SqlStoreEngine(connections, { prefix: 'shop', clock: new VirtualClock() });
  const sessions = [];
  for (const hours of [1, 2, 3]) {
    sessions.push(await engine.openSession(hours * HOUR_MS));
    await engine.put(`${hours}`, '', { session: sessions.at(-1)!.id });
  }
  const pass = (hours: number) =>
    handle.exec(`UPDATE shop_sessions SET ends_at = ends_at - ${Math.round(hours * HOUR_MS)}`);
  const keys = async (): Promise<string[]> => (await engine.list('')).entries.map(({ key }) => key);
  return { handle, engine, sessions, pass, keys };
}

it('a listing omits the keys of expired sessions, and has a higher revision', async () => {
  const { engine, pass, keys } = await open();
  const { revision } = await engine.list('');
  pass(2.1);
  expect(await keys()).toEqual(['3']);
  expect((await engine.list('')).revision).toBeGreaterThan(revision);
});

it('a renewal restarts the TTL of only the renewed session', async () => {
  const { sessions, pass, keys } = await open();
  pass(0.9);
  expect(await sessions[1]!.renew(signal)).toBe(true);
  pass(1.9);
  expect(await keys()).toEqual(['2', '3']);
  pass(0.3);
  expect(await keys()).toEqual([]);
});

it('an expired session cannot be renewed, written with or used as a guard, even before cleanup', async () => {
  const { engine, sessions, pass } = await open();
  const guard = { key: '1', token: (await engine.get('1'))!.revision };
  pass(1.1);
  expect(await sessions[0]!.renew(signal)).toBe(false);
  await expect(engine.put('a', '', { guard })).rejects.toMatchObject({ code: 'not-held' });
  await expect(engine.put('a', '', { session: sessions[0]!.id })).rejects.toMatchObject({ code: 'session-lost' });
});

it('revisions keep increasing when they are ahead of the database clock', async () => {
  const { handle, engine } = await open();
  handle.exec('UPDATE shop_head SET revision = 9000000000000000');
  expect([await engine.put('a', '', {}), await engine.put('a', '', {})]).toEqual([
    9000000000000001n,
    9000000000000002n,
  ]);
});

import { expect, it, vi } from 'vitest';
import { StoreTables } from '../../../../src/services/coordination/sql/tables.ts';

it.each([true, false])(
  'on PostgreSQL, `renew` uses one statement and returns whether the session is alive: %s',
  async (isAlive) => {
    const query = vi.fn(async () => (isAlive ? [{ id: 'a' }] : []));
    expect(await new StoreTables('postgres', 't', query).renew('a', 1000)).toBe(isAlive);
    expect(query).toHaveBeenCalledOnce();
  },
);

it.each(['postgres', 'mysql'] as const)(
  'a write on %s does not expire a session whose renewal is in flight',
  async (dialect) => {
    const deleted: unknown[] = [];
    const tables = new StoreTables(dialect, 't', async (text: string, [id]: readonly unknown[] = []) => {
      if (text.includes('LEFT JOIN')) return ['a', 'renewing', 'c'].map((id) => ({ id, revision: 7 }));
      if (text.startsWith('DELETE FROM t_entries')) deleted.push(id);
      return id === 'renewing' && text.includes('SKIP LOCKED') ? [] : [{ id }];
    });
    expect(await tables.begin()).toBe(7n);
    expect(deleted).toEqual(['a', 'c']);
  },
);

import pg from 'pg';
import { expect, it, onTestFinished, vi } from 'vitest';
import { drivers } from '../../../src/services/app/node/databases.ts';

it('a PostgreSQL pool whose search path a pooler rejects is closed when it is replaced', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const connect = vi.spyOn(pg.Pool.prototype, 'connect');
  connect.mockRejectedValue(new Error('unsupported startup parameter in options: search_path'));
  const source = { name: 'the URL', error: (message: string) => new Error(message) };
  const open = drivers['postgres:']!['pg']!;
  const opened = await open('postgres://db.invalid/shop?schema=sales', { source, maxConnections: 2, creates: false });
  onTestFinished(() => opened.close());
  expect(connect.mock.contexts.map((pool) => (pool as pg.Pool).ended)).toEqual([true]);
});

it('a PostgreSQL pool keeps its search path if its first connection fails for another reason', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const connect = vi
    .spyOn(pg.Pool.prototype, 'connect')
    .mockRejectedValue(new Error('the database system is starting up'));
  const source = { name: 'the URL', error: (message: string) => new Error(message) };
  const opened = await drivers['postgres:']!['pg']!('postgres://db.invalid/shop?schema=sales', {
    source,
    maxConnections: 2,
    creates: false,
  });
  onTestFinished(() => opened.close());
  expect(connect.mock.contexts.map((pool) => (pool as pg.Pool).ended)).toEqual([false]);
});

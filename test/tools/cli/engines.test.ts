import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, vi } from 'vitest';
import { withEngine } from '../../../src/tools/cli/engines.ts';
import { findSchemaWithTable } from '../../../src/tools/cli/transactions/load.ts';
import { scriptedDatabase } from '../../services/transaction/scripted-database.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

it('`withEngine` requires the tables for the prefix, and always closes the engine', async () => {
  const path = join(await temporaryDirectory(), 'shop.db');
  const handle = new DatabaseSync(path);
  handle.exec('PRAGMA synchronous = OFF; CREATE TABLE shop_jobs (id)');
  handle.close();
  const events: string[] = [];
  const sql = ({ prefix }: { prefix: string }) => ({
    [Symbol.asyncDispose]: async () => void events.push(`closed ${prefix}`),
  });
  const engines = {
    noun: 'queues',
    tables: ['usual', 'jobs'] as const,
    sql,
    app: vi.fn(),
    members: vi.fn(),
    redis: vi.fn(),
    other: vi.fn(),
  };
  const run = (prefix?: string) =>
    withEngine({ database: `sqlite:${path}`, prefix }, engines, async () => void events.push('used'));
  await run('shop');
  await expect(run()).rejects.toMatchObject({ code: 'missing-table' });
  expect(events).toEqual(['used', 'closed shop', 'closed usual']);
});

it('`findSchemaWithTable` ignores the schema of the URL if the table has its own schema', async () => {
  const { database, sent } = scriptedDatabase('postgres');
  expect(await findSchemaWithTable({ database, schema: 'shop' } as never, 'other.jobs')).toBeUndefined();
  expect(sent).toEqual([]);
});

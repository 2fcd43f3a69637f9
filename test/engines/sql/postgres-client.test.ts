import { expect, it, vi } from 'vitest';
import { checkServerOptions } from '../../../src/engines/client/settings.ts';
import { PostgresClient, type Postgres } from '../../../src/engines/sql/postgres-client.ts';
import { markPrepared } from '../../../src/engines/sql/prepared.ts';

it('a statement is not sent if it is aborted during pooler detection', async () => {
  const [unsafe, controller] = [vi.fn(async () => []), new AbortController()];
  const options = { ...checkServerOptions({}), url: 'postgres://db.test/db' };
  const client = new PostgresClient((() => ({ unsafe })) as unknown as Postgres, options, 1);
  const answer = client.query(markPrepared('UPDATE'), [], controller.signal);
  controller.abort();
  await expect(answer).rejects.toBe(controller.signal.reason);
  expect(unsafe).toHaveBeenCalledOnce();
});

it('a login error is retried only if the driver returned it without a new connection attempt', async () => {
  const refusal = Object.assign(new Error('refused'), { code: '28P01' });
  const unsafe = vi.fn(async () => []);
  const postgres = vi.fn((_url: string, _options: { backoff(retries: number): number }) => ({ unsafe, options: {} }));
  const options = { ...checkServerOptions({}), url: 'postgres://db.test/db' };
  const client = new PostgresClient(postgres as unknown as Postgres, options, 1);
  const select = () => client.query('SELECT 1', [], new AbortController().signal);
  unsafe.mockImplementationOnce(() => (postgres.mock.lastCall![1].backoff(0), Promise.reject(refusal)));
  await expect(select()).rejects.toBe(refusal);
  unsafe.mockRejectedValueOnce(refusal);
  expect(await select()).toEqual([]);
});

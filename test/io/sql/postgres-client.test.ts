import { expect, it, vi } from 'vitest';
import { checkServerOptions } from '../../../src/io/client/settings.ts';
import { PostgresClient, type Postgres } from '../../../src/io/sql/postgres-client.ts';
import { markPrepared } from '../../../src/io/sql/prepared.ts';

/** A client with one connection, on a mock of version 3 of `postgres`. */
function open() {
  const [fetchTypes, unsafe, end] = [vi.fn(async () => []), vi.fn(async () => []), vi.fn(async () => {})];
  const sql = Object.assign(() => fetchTypes(), { file() {}, options: { parsers: {}, serializers: {} }, unsafe, end });
  const postgres = vi.fn((_url: string, _options: { onclose(): void }) => sql);
  const options = { ...checkServerOptions({}), url: 'postgres://db.test/db' };
  const client = new PostgresClient(postgres as unknown as Postgres, options, 1);
  return { client, fetchTypes, unsafe, end, disconnect: () => postgres.mock.lastCall![1].onclose() };
}

it('a failed lookup of array types closes its connection, and the next reservation retries it', async () => {
  const { client, fetchTypes, end } = open();
  fetchTypes.mockRejectedValueOnce(new Error('down'));
  await expect(client.reserve(true)).rejects.toThrow();
  expect(end).toHaveBeenCalledOnce();
  await client.reserve(true);
  expect(fetchTypes).toHaveBeenCalledTimes(2);
});

it('a reserved connection rejects statements after it has closed, instead of reconnecting', async () => {
  const { client, disconnect } = open();
  const connection = await client.reserve();
  disconnect();
  await expect(connection.query('UPDATE', [])).rejects.toThrow();
});

it('a statement is not sent if it is aborted during pooler detection', async () => {
  const [{ client, unsafe }, controller] = [open(), new AbortController()];
  const answer = client.query(markPrepared('UPDATE'), [], controller.signal);
  controller.abort();
  await expect(answer).rejects.toBe(controller.signal.reason);
  expect(unsafe).toHaveBeenCalledOnce();
});

it('closing a client also ends its reserved connections', async () => {
  const { client, end } = open();
  await client.reserve();
  await client.close();
  expect(end).toHaveBeenCalledTimes(2);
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

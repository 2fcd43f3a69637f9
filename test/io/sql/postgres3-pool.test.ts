import { expect, it, vi } from 'vitest';
import { Postgres3Pool, type PooledClient } from '../../../src/io/sql/postgres3-pool.ts';

const nextTurn = () => new Promise<void>((resolve) => setImmediate(resolve));

function poolOf(size: number) {
  const [unsafe, end] = [vi.fn(async () => {}), vi.fn(async () => {})];
  const disconnects: (() => void)[] = [];
  const pool = new Postgres3Pool(size, (onclose) => (disconnects.push(onclose), { unsafe, end } as never));
  /** Fails if the pool has no free slot. */
  const acquire = () =>
    new Promise<PooledClient>((resolve, reject) => {
      pool.acquire().then(resolve, reject);
      setImmediate(() => reject(new Error('the pool is full')));
    });
  return { pool, acquire, unsafe, end, disconnects };
}

it('a full pool gives a released client to one waiting caller', async () => {
  const { pool, acquire, disconnects } = poolOf(3);
  const [, second] = await Promise.all([acquire(), acquire(), acquire()]);
  const served: boolean[] = [];
  for (let n = 0; n < 2; n++) void pool.acquire().then((client) => served.push(client === second));
  pool.release(second, false);
  await nextTurn();
  expect([served, disconnects.length]).toEqual([[true], 3]);
});

it('a pool does not give an idle client to two callers', async () => {
  const { pool, acquire } = poolOf(2);
  pool.release(await acquire(), false);
  expect(await acquire()).not.toBe(await acquire());
});

it.each(['broken', 'lost in use', 'lost while idle'])('a pool ends and replaces a client that is %s', async (fault) => {
  const { pool, acquire, end, disconnects } = poolOf(1);
  const client = await acquire();
  if (fault === 'lost in use') disconnects[0]!();
  pool.release(client, fault === 'broken');
  if (fault === 'lost while idle') disconnects[0]!();
  expect([client.isLost, (await acquire()).isLost, end.mock.calls]).toEqual([true, false, [[{ timeout: 0 }]]]);
});

it('a pool ends a client that cannot connect, and frees its slot', async () => {
  const { acquire, unsafe, end } = poolOf(1);
  const error = new Error('refused');
  unsafe.mockRejectedValueOnce(error);
  await expect(acquire()).rejects.toBe(error);
  await acquire();
  expect(end).toHaveBeenCalledOnce();
});

it('closing a pool waits for its idle and busy clients to end, and prevents new connections', async () => {
  const { pool, acquire, end } = poolOf(3);
  const [idle] = await Promise.all([acquire(), acquire()]);
  pool.release(idle, false);
  end.mockImplementation(() => nextTurn());
  await pool.close();
  expect(end).toHaveResolvedTimes(2);
  await expect(acquire()).rejects.toThrow();
});

import { expect, it, onTestFinished, vi } from 'vitest';
import { PostgresClient } from '../../../src/engines/sql/postgres-client.ts';
import { borrowConnections } from '../../../src/engines/sql/table-access.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { openConnections, openWithPool } from '../../../src/services/engine-client/postgres.ts';

it("an engine's own pool is closed if its tables cannot be created", async () => {
  const close = vi.spyOn(PostgresClient.prototype, 'close');
  onTestFinished(() => close.mockRestore());
  const error = new Error('no');
  const opening = openWithPool('engine', { url: 'postgres://db.invalid/shop', log() {} }, () => ({
    createTables: () => Promise.reject(error),
  }));
  await expect(opening).rejects.toBe(error);
  expect(close).toHaveBeenCalledOnce();
});

/** Opens connections on mock clients. The first client is the pool. */
function openMockConnections() {
  const createClient = () => ({ listen: vi.fn(async () => async () => {}), close: vi.fn(async () => {}) });
  const clients: ReturnType<typeof createClient>[] = [];
  const open = () => (clients.push(createClient()), clients.at(-1) as unknown as PostgresClient);
  return { clients, connections: openConnections(open, 3, new VirtualClock()) };
}

it("engines, and parts that borrow their pool or the application's handle, listen on one connection", async () => {
  const { clients, connections } = openMockConnections();
  for (const { listen } of [
    connections,
    borrowConnections(connections.database),
    borrowConnections(connections.forUser!),
  ])
    await listen!('jobs', vi.fn(), vi.fn());
  expect(clients.map(({ listen }) => listen.mock.calls.length)).toEqual([0, 3]);
});

it('a closed pool has closed its listening connection, and opens no other', async () => {
  const { clients, connections } = openMockConnections();
  await connections.listen!('jobs', vi.fn(), vi.fn());
  await connections.close();
  await expect(connections.listen!('jobs', vi.fn(), vi.fn())).rejects.toMatchObject({ code: 'closed' });
  expect(clients.map(({ close }) => close.mock.calls.length)).toEqual([1, 1]);
});

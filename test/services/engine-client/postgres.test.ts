import { expect, it, onTestFinished, vi } from 'vitest';
import { PostgresClient } from '../../../src/io/sql/postgres-client.js';
import { openWithPool } from '../../../src/services/engine-client/postgres.js';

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

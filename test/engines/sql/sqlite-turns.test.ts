import { describe, expect, it, vi } from 'vitest';
import { sqliteDatabaseOn } from '../../../src/engines/sql/drivers.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

describe('a statement that finds the file locked', () => {
  const busy = Object.assign(new Error('database is locked'), { code: 'SQLITE_BUSY' });

  function setup(handle = { inTransaction: false }) {
    const [clock, send] = [new VirtualClock(), vi.fn((_: string) => Promise.resolve([]))];
    const database = sqliteDatabaseOn(() => ({ driver: handle, query: (text) => send(text) }), { clock });
    database.retriesBusy = true;
    return { clock, send, database, query: (text: string) => database.connection((query) => query(text)) };
  }

  it('is repeated before later statements run', async () => {
    const { clock, send, database } = setup();
    send.mockRejectedValueOnce(busy);
    await Promise.all([database.connection((query) => Promise.all([query('first'), query('second')])), clock.run(100)]);
    expect(send.mock.calls.flat()).toEqual(['first', 'first', 'second']);
  });

  it('is not repeated inside a transaction', async () => {
    const { clock, send, query } = setup({ inTransaction: true });
    send.mockRejectedValueOnce(busy);
    await Promise.all([expect(query('first')).rejects.toBe(busy), clock.run(100)]);
  });

  it('fails if the file stays locked', async () => {
    const [{ clock, send, query }, failed] = [setup(), vi.fn()];
    send.mockRejectedValue(busy);
    query('first').catch(failed);
    await clock.run(5100);
    expect(failed).toHaveBeenCalledWith(busy);
  });
});

it('gives the next caller its turn after the handle could not be opened', async () => {
  const source = vi.fn(() => ({ query: () => [] }));
  source.mockImplementationOnce(() => {
    throw new Error('unable to open database file');
  });
  const database = sqliteDatabaseOn(source, {});
  await expect(database.connection((query) => query('SELECT 1'))).rejects.toThrow('unable to open');
  expect(await database.connection((query) => query('SELECT 1'))).toEqual([]);
});

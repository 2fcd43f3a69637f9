import { exploreFaults, openTestApp, type DatabaseTestAppOptions } from 'quorate/app/testing';
import { expect, it } from 'vitest';

const insert = (item: string) => `INSERT INTO orders (item) VALUES ('${item}')`;
const ADDED = 'SELECT item FROM orders WHERE id > 1';

/** These cases need a table `orders (id, item)` with one row. */
export function sessionCases(database: DatabaseTestAppOptions['database']): void {
  const open = () => openTestApp({ database, members: 1 }, (_, { pool }) => pool);

  it('a crash after the response loses a statement that the request did not await', async () => {
    async function scenario(isAwaited: boolean) {
      await using world = await open();
      await world.withFaults(() =>
        world.runOn('a', async (_, pool) => {
          const sent = pool.query(insert('tea'));
          await (isAwaited ? sent : Promise.resolve());
        }),
      );
      expect((await world.client().pool.query(ADDED)).rowCount).toBe(1);
    }
    const replay = 'crash at a request: after its response #1';
    await expect(exploreFaults(() => scenario(false), { replay })).rejects.toMatchObject({ actual: 0 });
    await expect(exploreFaults(() => scenario(true), { replay })).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('keeps a transaction open after a rollback to a savepoint', async () => {
    await using world = await open();
    await world.runOn('a', async (_, pool) => {
      const client = await pool.connect();
      for (const text of ['BEGIN', 'SAVEPOINT s', 'ROLLBACK TO SAVEPOINT s', insert('lost')]) await client.query(text);
    });
    await world.crash('a');
    expect((await world.client().pool.query(ADDED)).rows).toEqual([]);
  });
}

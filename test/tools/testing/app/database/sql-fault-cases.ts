import { runInThisContext } from 'node:vm';
import { exploreFaults, openTestApp, type DatabaseTestAppOptions } from 'quorate/app/testing';
import { expect, it } from 'vitest';

const insert = (item: string) => `INSERT INTO orders (item) VALUES ('${item}')`;
const codeOf = (error: { code?: string }) => error.code ?? 'no code';

/** Like an ORM in a package, it sends its statement only when it is awaited. */
const buildQuery = runInThisContext(
  '(pool, text) => ({ then: (...handlers) => (async () => (async () => pool.query(text))())().then(...handlers) })',
  '/app/node_modules/orm/index.js',
) as (pool: unknown, text: string) => PromiseLike<unknown>;

/** These cases need a table `orders (id, item)` with one row. */
export function sqlFaultCases(database: DatabaseTestAppOptions['database']): void {
  const isSqlite = 'prepare' in database;

  /** Sends statements on one connection. Returns how each ended, and the rows that remain. */
  async function send(texts: readonly string[]) {
    await using world = await openTestApp({ database, members: 1 }, (_, { pool }) => pool);
    const outcomes: string[] = [];
    const request = () =>
      world.runOn('a', async (_, pool) => {
        const client = await pool.connect();
        for (const text of texts) outcomes.push(await client.query(text).then(() => 'ok', codeOf));
        client.release();
      });
    await world.withFaults(() => request().catch(() => {}));
    const { rows } = await world.client().pool.query('SELECT item FROM orders WHERE id > 1 ORDER BY id');
    return { outcomes, items: rows.map(({ item }) => item) };
  }

  async function replay(fault: string, texts: readonly string[]) {
    let result: unknown;
    await exploreFaults(async () => (result = await send(texts)), { replay: `${fault} #1` });
    return result;
  }

  const transaction = ['BEGIN', insert('tea'), insert('jam'), 'COMMIT'];
  const rejection = isSqlite ? 'SQLITE_IOERR' : 'ECONNRESET';

  it('a COMMIT whose response is lost has committed', async () => {
    expect(await replay('lost response at a request: after COMMIT', transaction)).toEqual({
      outcomes: ['ok', 'ok', 'ok', 'ECONNRESET'],
      items: ['tea', 'jam'],
    });
  });

  it('a rejected COMMIT rolls back', async () => {
    expect(await replay('rejection at a request: before COMMIT', transaction)).toEqual({
      outcomes: ['ok', 'ok', 'ok', rejection],
      items: [],
    });
  });

  it('after a rejected COMMIT, the next statement is outside the transaction', async () => {
    expect(await replay('rejection at a request: before COMMIT', [...transaction, insert('bun')])).toMatchObject({
      items: isSqlite ? ['bun'] : [],
    });
  });

  it('a failed connection frees the database before its release, and emits `error` if it is lost', async () => {
    async function scenario() {
      const codes: string[] = [];
      await using world = await openTestApp({ database, members: 1 }, (_, { pool }) => pool);
      const request = () =>
        world.runOn('a', async (_, pool) => {
          const client = await pool.connect();
          client.on('error', (error: NodeJS.ErrnoException) => void codes.push(error.code ?? 'no code'));
          for (const text of transaction) await client.query(text).catch(() => pool.query(insert('bun')));
          client.release();
        });
      await world.withFaults(request);
      expect(codes).toEqual(isSqlite ? [] : ['ECONNRESET']);
    }
    await exploreFaults(scenario, { replay: 'rejection at a request: before COMMIT #1' });
  });

  it('a rejected statement ends a PostgreSQL connection, and undoes only itself on SQLite', async () => {
    expect(await replay('rejection at a request: before INSERT orders (call 2)', transaction)).toEqual({
      outcomes: ['ok', 'ok', rejection, isSqlite ? 'ok' : 'no code'],
      items: isSqlite ? ['tea'] : [],
    });
  });

  it('a write outside a transaction can lose its response, and a read can fail', async () => {
    expect(await replay('lost response at a request: after INSERT orders', [insert('tea')])).toEqual({
      outcomes: ['ECONNRESET'],
      items: ['tea'],
    });
    expect(await replay('rejection at a request: before SELECT orders', ['SELECT id FROM orders'])).toEqual({
      outcomes: [rejection],
      items: [],
    });
  });

  it('a failure names the line that awaits a query builder', async () => {
    async function scenario() {
      await using world = await openTestApp({ database, members: 1 }, (_, { pool }) => {
        const builder = buildQuery(pool, insert('tea'));
        return async function addTea() {
          await builder;
        };
      });
      await world.withFaults(() => world.runOn('a', (_, addTea) => addTea()));
    }
    await expect(exploreFaults(scenario, { replay: 'crash at a request: before INSERT orders #1' })).rejects.toThrow(
      /\nWhere: at addTea \(.*sql-fault-cases.ts:\d+:\d+\)\n {2}in a request, from .*sql-fault-cases.ts/,
    );
  });
}

import { describe, expect, it, vi } from 'vitest';
import { processWarner } from '../../../src/core/report.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { createUnlessOtherStore } from '../../../src/services/coordination/other-store.ts';
import { mockDatabase } from '../../engines/sql/mock-database.ts';

const ROW = { encoding: 'UTF8', format: 1, incarnation: '1', revision: '5' };

describe.each(['connectPostgres', 'sqlStore'])('%s, in a database that has the other kind of store', (opener) => {
  /** @param found - the rows that each successive catalog query returns */
  async function loggedLevels(isNamed: boolean, ...found: object[][]): Promise<string> {
    const { database } = mockDatabase('postgres', (text) =>
      text.includes('AS place') ? found.shift() : text.includes('quorate_formats') ? [] : [ROW],
    );
    const log = vi.fn();
    if (opener === 'sqlStore') await sqlStore({ database, log, ...(isNamed && { prefix: 'own' }) }).createTables();
    else await (await connectPostgres({ database, log, ...(isNamed && { schema: 'own' }) })).close();
    return log.mock.calls.map(([level]) => level as string).join();
  }

  it.each([
    [{ isNamed: false, missing: true }, 'invalid-option'],
    [{ isNamed: false, missing: false }, 'warn'],
    [{ isNamed: true, missing: true }, ''],
    [{ isNamed: true, missing: false }, ''],
  ])('given %j, ends with "%s"', async ({ isNamed, missing }, outcome) => {
    const opening = loggedLevels(isNamed, [{ place: 'there', missing }]);
    expect(await opening.catch((error: { code: string }) => error.code)).toBe(outcome);
  });

  it('warns if both stores are created concurrently', async () => {
    expect(await loggedLevels(false, [], [{ place: 'there', usual: true, missing: false }])).toBe('warn');
  });
});

it.each([
  ['42501', 'created'],
  ['57014', 'failed'],
])('when the catalog query fails with %s, store creation ends as "%s"', async (code, expected) => {
  const query = () => Promise.reject(Object.assign(new Error('no catalog'), { code }));
  const opening = { opener: 'sqlStore', table: 'store_head', isNamed: false, query, warner: processWarner } as const;
  let outcome = '';
  await createUnlessOtherStore(opening, async () => void (outcome = 'created')).catch(() => (outcome = 'failed'));
  expect(outcome).toBe(expected);
});

it('`connectPostgres` refuses a URL with a schema unless the option `schema` is set', async () => {
  const options = { url: 'postgres://db.invalid/shop?schema=staging', lazyConnect: true };
  await expect(connectPostgres(options)).rejects.toThrow('the url names the schema staging');
});

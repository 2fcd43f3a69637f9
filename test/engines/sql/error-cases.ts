import { expect, it } from 'vitest';
import { classifySqlError, isPermanent, LOCKED_BY_BRANCH } from '../../../src/engines/sql/errors.ts';
import type { DatabaseFixture } from '../../services/transaction/databases.ts';

export function errorCases(here: DatabaseFixture): void {
  it('classifies invalid statements as permanent, even if their values look like transient errors', async () => {
    const { database, dialect } = here;
    await database.connection((query) => query('CREATE TABLE numbers (n integer CHECK (n < 10))'));
    const [first, second] = dialect === 'postgres' ? ['$1', '$2'] : ['?', '?'];
    const wrong: [string, ...unknown[]][] = [
      [`INSERT INTO numbers VALUES (${first})`, 'connection lost'],
      [`INSERT INTO numbers VALUES (${first})`, '1 read-only option'],
      [`INSERT INTO numbers VALUES (${first})`, LOCKED_BY_BRANCH],
      ['INSERT INTO numbers VALUES (1, 2)'],
      ['SELECT n FROM numbers WHERE COUNT(*) > 1'],
    ];
    if (dialect !== 'sqlite')
      wrong.push([`SELECT 1 + ${first} + ${second}`, 1], ['SELECT (SELECT 1 UNION SELECT 2) AS n']);
    for (const [text, ...values] of wrong) {
      const found = await database.transaction((query) => query(text, values)).catch((thrown: unknown) => thrown);
      expect([text, classifySqlError(found), isPermanent(found)]).toEqual([text, 'other', true]);
    }
  });
}

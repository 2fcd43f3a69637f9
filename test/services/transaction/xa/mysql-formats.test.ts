import { expect, it } from 'vitest';
import { Database, XaBranches } from '../../../../src/entries/transaction.ts';
import { catchWarnings } from '../../../support/warnings.ts';

const coordinator = '0f9c1c1e-5d0e-4c57-9a3b-3a1d0f1f8f11';

/** A server with a prepared transaction of another program. */
function server(version: string, hasLog: number): Database {
  const rowsOf = (text: string) =>
    text === 'XA RECOVER' ? [{ formatID: 1, gtrid_length: 5, data: 'other' }] : [{ version, has_log: hasLog, age: 0 }];
  const connection = { query: (text: string) => Promise.resolve(rowsOf(text)), release: () => {} };
  return new Database({ dialect: 'mysql', connect: () => Promise.resolve(connection) });
}

it.each([
  ['9.0.1', 1, {}, ['unsafe-setting']],
  ['9.0.2', 1, { formatId: 1 }, []],
  ['9.0.3', 0, {}, []],
  ['8.4.0', 1, {}, []],
  ['10.11.0-MariaDB', 1, {}, []],
] as const)(
  'XA on %s with log_bin %i and options %j emits the warnings %j',
  async (version, hasLog, options, codes) => {
    const warnings = catchWarnings();
    await new XaBranches(server(version, hasLog), { coordinator, ...options }).prepared();
    expect(warnings.map(({ code }) => code)).toEqual(codes);
  },
);

it("`prepared` omits other programs' XA transactions, even if they use the default formatId", async () => {
  expect(await new XaBranches(server('8.4.0', 1), { coordinator }).prepared()).toEqual([]);
});

it('XA rejects a formatId that recovery would not recognize', () => {
  expect(() => new XaBranches(server('8.4.0', 1), { coordinator, formatId: 2 as 1 })).toThrow(/formatId/);
});

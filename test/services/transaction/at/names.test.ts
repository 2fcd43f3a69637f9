import { expect, it } from 'vitest';
import { parseName } from '../../../../src/services/transaction/at/names.ts';

it.each([
  ['postgres', 'Shop.OrderLines', 'shop.orderlines', '"shop"."orderlines"'],
  ['postgres', '"Orders"', '"Orders"', '"Orders"'],
  ['postgres', '"a""b""c"', '"a""b""c"', '"a""b""c"'],
  ['mysql', 'Shop.`a``b``c`', 'Shop.`a``b``c`', '`Shop`.`a``b``c`'],
  ['mysql', 'main.x', 'main.x', '`main`.`x`'],
  ['sqlite', 'main.X', 'X', '"X"'],
] as const)('%s parses the table name %s', (dialect, given, text, sql) => {
  expect(parseName(dialect, given)).toMatchObject({ text, sql });
});

it('tables with similar names get short, distinct names for their undo and lock tables', () => {
  const tables = ['ab', '"aB"', '"a b"', 's.ab', 'x'.repeat(60), 'x'.repeat(61)].map((text) =>
    parseName('postgres', text),
  );
  expect(new Set(tables.flatMap(({ undo, lock }) => [undo.slice(0, 63), lock.slice(0, 63)])).size).toBe(12);
});

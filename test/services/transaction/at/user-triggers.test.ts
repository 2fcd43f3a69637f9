import { expect, it } from 'vitest';
import { columnOf, type Dialect } from '../../../../src/services/transaction/at/dialect.ts';
import { mysql } from '../../../../src/services/transaction/at/dialects/mysql.ts';
import { postgres } from '../../../../src/services/transaction/at/dialects/postgres.ts';
import { parseName } from '../../../../src/services/transaction/at/names.ts';
import { onlyObstructsUndo, triggerHazards } from '../../../../src/services/transaction/at/user-triggers.ts';

const query = async () => [];
const columns: Dialect['columns'] = async (_, { table }, of) =>
  table === 'installed' || (table === 'plain' && of === 'table') ? [columnOf({})] : [];

it.each([
  ['RAISE EXCEPTION', {}, true, ['may refuse']],
  ['signal sqlstate', {}, true, ['may refuse']],
  ['RAISE NOTICE', {}, false, []],
  ['RAISE EXCEPTION', { isEnabled: false }, false, ['may refuse']],
  ['RETURN NULL', { isBefore: true }, true, ['may refuse']],
  ['RETURN NULL', {}, false, []],
  ['IF @quorate_undoing IS NULL THEN SIGNAL', {}, false, []],
  ['update or ignore installed', {}, true, ['constraint of installed']],
  ['DELETE FROM ONLY plain', {}, false, ['writes to plain']],
  ['INSERT INTO installed; UPDATE plain', {}, false, ['writes to plain']],
  ['SELECT 1 INTO variable', {}, false, []],
])('for the trigger "%s" with the options %j, `onlyObstructsUndo` returns %s', async (text, more, hinders, doubts) => {
  const trigger = { name: 'g', text, isBefore: false, isEnabled: true, ...more };
  const doubtsIn = (dialect: Dialect) =>
    triggerHazards({ ...dialect, columns, triggers: async () => [trigger] }, query, [parseName('mysql', 'x')]);
  expect(await onlyObstructsUndo({ ...postgres, columns }, query, trigger)).toBe(hinders);
  expect(await doubtsIn(mysql)).toEqual(doubts.map((doubt): unknown => expect.stringContaining(doubt)));
  expect(await doubtsIn(postgres)).toHaveLength(text.includes('plain') ? doubts.length : 0);
});

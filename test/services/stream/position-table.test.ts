import Sqlite from 'libsql';
import { expect, it, onTestFinished } from 'vitest';
import { sqliteDatabase } from '../../../src/entries/sql.js';
import { PositionTable } from '../../../src/services/stream/groups/position-table.js';

const NEW = { offset: null, isCopy: false, seek: null, requireValid() {} };
const CLAIM = { name: 'p', owner: 'a' };
const first = async () => 7;

function open() {
  const sqlite = new Sqlite(':memory:');
  onTestFinished(() => void sqlite.close());
  return new PositionTable(sqliteDatabase(sqlite), 'positions');
}

it.each([
  [{}, 7],
  [{ offset: 9 }, 9],
  [{ offset: 9, isCopy: true }, 7],
  [{ offset: 3, isCopy: true }, 3],
  [{ seek: { id: 's', offset: 2 } }, 2],
  [{ offset: 5, seek: { id: 's', offset: 2 } }, 5],
])('a new row with the assignment %j starts at %i', async (assignment, offset) => {
  expect(await open().claim(CLAIM, { ...NEW, ...assignment }, first)).toEqual({ offset, death: null });
});

it.each([
  [{ offset: 3 }, 8, 'begun'],
  [{ offset: 8 }, 8, 'begun'],
  [{ offset: 9 }, 9, null],
  [{ offset: 9, isCopy: true }, 8, 'begun'],
  [{ seek: { id: 's', offset: 2 } }, 2, null],
])('an unfinished dead letter at 8 and the assignment %j give %i and %s', async (assignment, offset, death) => {
  const table = open();
  await table.claim(CLAIM, NEW, first);
  await table.database.transaction((query) => table.write(query, CLAIM, { offset: 8, death: 'begun' }));
  expect(await table.claim({ ...CLAIM, owner: 'b' }, { ...NEW, ...assignment }, first)).toEqual({ offset, death });
});

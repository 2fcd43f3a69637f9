import { DatabaseSync } from 'node:sqlite';
import { Database, mysqlDatabase, postgresDatabase, sqliteDatabase } from '../../../src/entries/sql.ts';
import type { Tables } from '../table.ts';

const fail = (): never => {
  throw new Error('it is down');
};

export default {
  'quorate/sql': {
    plain: 'affectedRows connectionOf templateQuery',
    rows: {
      Database: { make: (more) => new Database({ dialect: 'sqlite', connect: fail, ...more }) },
      mysqlDatabase: { make: (more) => mysqlDatabase({ getConnection: fail }, more) },
      postgresDatabase: { make: (more) => postgresDatabase({ connect: fail }, more) },
      sqliteDatabase: { make: (more) => sqliteDatabase(new DatabaseSync(':memory:'), more) },
    },
  },
} satisfies Tables;

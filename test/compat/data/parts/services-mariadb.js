// A MariaDB dump with jobs, streams, aggregates, projections, shared limits and the recipes of `sqlStore`.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import mysql from 'mysql2/promise';
import { mysqlDatabase } from 'quorate/sql';
import { startServer } from '../../lib/servers.mjs';
import { storedIn } from './support/engine.js';
import { SQL_SUBJECTS } from './support/sql.js';

/** Dumps all tables as SQL statements, because the minimal MariaDB packages include no dump tool. */
async function statementsOf(connection) {
  const rowsOf = async (sql, ...values) => (await connection.query({ sql, values, rowsAsArray: true }))[0];
  await connection.query('START TRANSACTION WITH CONSISTENT SNAPSHOT');
  const statements = ['SET foreign_key_checks = 0'];
  for (const [table] of await rowsOf('SHOW TABLES')) {
    statements.push((await rowsOf('SHOW CREATE TABLE ??', table))[0][1]);
    for (const row of await rowsOf('SELECT * FROM ??', table))
      statements.push(mysql.format('INSERT INTO ?? VALUES (?)', [table, row]));
  }
  return `${statements.join(';\n')};\n`;
}

export async function startMariadb() {
  const { url } = await startServer('mariadb');
  const own = await mysql.createConnection({ uri: url, multipleStatements: true, supportBigNumbers: true });
  return {
    url,
    database: mysqlDatabase(mysql.createPool(url)),
    dump: async (folder) => writeFileSync(join(folder, 'dump.sql'), await statementsOf(own)),
    load: (folder) => own.query(readFileSync(join(folder, 'dump.sql'), 'utf8')),
  };
}

export const { make, check } = storedIn(startMariadb, SQL_SUBJECTS);

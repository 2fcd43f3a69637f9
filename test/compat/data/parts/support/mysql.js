// Databases on a private MariaDB or MySQL server, whose contents are kept as dumps.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import mysql from 'mysql2/promise';
import { mysqlDatabase } from 'quorate/sql';
import { startServer } from '../../../lib/servers.mjs';

/** Reads values as the server prints them, so that none is rounded or moved to this machine's time zone. */
const EXACT = { supportBigNumbers: true, dateStrings: true, jsonStrings: true };
const IN_UTC = "SET time_zone = '+00:00'";

const rowsOf = async (connection, sql, ...values) => (await connection.query({ sql, values, rowsAsArray: true }))[0];

/** Returns an INSERT statement for each row of a table. The statements need the time zone UTC. */
export async function insertsOf(connection, table) {
  const rows = await rowsOf(connection, 'SELECT * FROM ??', table);
  return rows.map((row) => mysql.format('INSERT INTO ?? VALUES (?)', [table, row]));
}

/** Dumps all tables and triggers as SQL statements, because the minimal server packages include no dump tool. */
async function statementsOf(connection) {
  await connection.query('START TRANSACTION WITH CONSISTENT SNAPSHOT');
  const statements = ['SET foreign_key_checks = 0', IN_UTC];
  for (const [table] of await rowsOf(connection, 'SHOW TABLES')) {
    const [[, definition]] = await rowsOf(connection, 'SHOW CREATE TABLE ??', table);
    statements.push(definition, ...(await insertsOf(connection, table)));
  }
  for (const [trigger] of await rowsOf(connection, 'SHOW TRIGGERS')) {
    const [[, mode, definition]] = await rowsOf(connection, 'SHOW CREATE TRIGGER ??', trigger);
    statements.push(mysql.format('SET sql_mode = ?', [mode]), definition.replace(/ DEFINER=\S+/, ''));
  }
  await connection.query('COMMIT');
  return `${statements.join(';\n')};\n`;
}

/** Opens an empty database as an engine for `storedIn`. Its `connect()` opens a connection of the driver. */
export async function openDatabase(url) {
  const connect = async () => {
    const connection = await mysql.createConnection({ uri: url, multipleStatements: true, ...EXACT });
    await connection.query(IN_UTC);
    return connection;
  };
  const own = await connect();
  return {
    url,
    connect,
    database: mysqlDatabase(mysql.createPool(url)),
    dump: async (folder) => writeFileSync(join(folder, 'dump.sql'), await statementsOf(own)),
    load: (folder) => own.query(readFileSync(join(folder, 'dump.sql'), 'utf8')),
  };
}

/**
 * Defines `make` and `check` for several parts that run concurrently on one server, each with its own database and
 * subfolder.
 *
 * @param {'mariadb' | 'mysql'} kind
 * @param parts - by name: a function that gets the `start` of an engine, and returns `make` and `check`
 */
export function onOneServer(kind, parts) {
  async function forEachPart(names, action) {
    const { url } = await startServer(kind);
    const admin = await mysql.createConnection(url);
    const run = async (name) => {
      await admin.query('CREATE DATABASE ??', [name]);
      const part = parts[name](() => openDatabase(new URL(name, url).href));
      return [name, await action(part, name)];
    };
    return Object.fromEntries(await Promise.all(names.map(run)));
  }
  return {
    make: (folder) =>
      forEachPart(Object.keys(parts), ({ make }, name) => {
        mkdirSync(join(folder, name));
        return make(join(folder, name));
      }),
    check: (folder, expected) =>
      forEachPart(Object.keys(expected), ({ check }, name) => check(join(folder, name), expected[name])),
  };
}

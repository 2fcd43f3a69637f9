import { expect, it, vi } from 'vitest';
import { sqliteQuery } from '../../../src/engines/sql/sqlite-query.ts';

const BUSY = Object.assign(new Error('locked'), { code: 'SQLITE_BUSY', rawCode: 5 });
const READ_ONLY = Object.assign(new Error('read-only'), { code: 'SQLITE_READONLY', rawCode: 8 });

/** A fake handle. `run` fails the next statements with `errors`, and returns what was executed. */
function setUp({ hasExec = true, queryOnly = 0 } = {}) {
  const log: string[] = [];
  let failures: Error[] = [];
  const execute = (text: string) => {
    if (text.startsWith('PRAGMA query_only'))
      return [{ query_only: (queryOnly = Number(text.split('=')[1] ?? queryOnly)) }];
    log.push(queryOnly === 0 ? text : `read-only ${text}`);
    if (failures.length > 0) throw failures.shift()!;
    return [];
  };
  const prepare = vi.fn((text: string) => ({
    reader: text.startsWith('SELECT'),
    all: () => execute(text),
    run: () => execute(text),
  }));
  const query = sqliteQuery({ prepare, ...(hasExec && { exec: execute }) });
  const run = (text: string, ...errors: Error[]): string[] => {
    failures = errors;
    try {
      void query(text, []);
    } catch {
      log.push('failed');
    }
    return log.splice(0);
  };
  return { run, prepared: () => prepare.mock.calls.flat() };
}

it('transaction control is executed without a prepared statement', () => {
  const { run, prepared } = setUp();
  const texts = ['BEGIN', 'RELEASE a', '  release b', 'SELECT release', 'COMMIT', 'ROLLBACK'];
  expect([texts.flatMap((text) => run(text)), prepared()]).toEqual([texts, ['SELECT release']]);
});

it('the 100 most recently used writes stay prepared', () => {
  const { run, prepared } = setUp();
  for (const n of [...Array(100).keys(), 0, 100, 0, 2, 1]) run(`INSERT ${n}`);
  expect(prepared().slice(100)).toEqual(['INSERT 100', 'INSERT 1']);
});

it('SELECT statements and failed writes are prepared again instead of being cached', () => {
  const { run, prepared } = setUp();
  for (const text of ['SELECT', 'SELECT', 'INSERT']) run(text);
  run('INSERT', READ_ONLY);
  run('INSERT');
  expect(prepared()).toEqual(['SELECT', 'SELECT', 'INSERT', 'INSERT']);
});

it.each([
  ['SELECT vacuum', []],
  ['INSERT', [READ_ONLY]],
])('the libsql statement "%s", left unfinished by SQLITE_BUSY, is rerun once in read-only mode', (text, errors) => {
  const { run } = setUp();
  expect(run(text, BUSY)).toEqual([text, 'failed']);
  expect([run('UPDATE', ...errors), run('COMMIT')]).toEqual([[`read-only ${text}`, 'UPDATE'], ['COMMIT']]);
});

it('only ROLLBACK may run while an unfinished statement keeps failing with SQLITE_BUSY', () => {
  const { run } = setUp();
  run('SELECT', BUSY);
  expect(run('COMMIT', BUSY)).toEqual(['read-only SELECT', 'failed']);
  expect(run('ROLLBACK', BUSY)).toEqual(['read-only SELECT', 'ROLLBACK']);
  expect(run('BEGIN')).toEqual(['read-only SELECT', 'BEGIN']);
});

it('a read-only handle stays read-only after an unfinished statement is rerun', () => {
  const { run } = setUp({ queryOnly: 1 });
  run('SELECT', BUSY);
  expect(run('INSERT')).toEqual(['read-only SELECT', 'read-only INSERT']);
});

it.each([
  ['COMMIT', BUSY],
  ['RELEASE a', BUSY],
  ['VACUUM', BUSY],
  [' pragma  journal_mode = WAL', BUSY],
  ['INSERT', READ_ONLY],
  ['INSERT', Object.assign(new Error('locked in another driver'), { code: 'SQLITE_BUSY' })],
])('the statement "%s" is not rerun after it fails with %s', (text, error) => {
  const { run } = setUp({ hasExec: false });
  expect([run(text, error), run('SELECT')]).toEqual([[text, 'failed'], ['SELECT']]);
});

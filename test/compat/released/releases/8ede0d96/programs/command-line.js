// The command `quorate` as scripts use it: a member, keys, a lock, journals, transactions, with their flags, JSON and exit codes.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Sqlite from 'libsql';
import { sqliteDatabase, TransactionTable } from 'quorate/transaction';
import { commandLine, main } from '../../../program-support/command-line.js';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder, hasFields, until } from '../../../program-support/tools.js';

const at = join.bind(null, folder());
const { a, etcd } = await freeAddresses('a', 'etcd');
writeFileSync(at('secret'), 'known to members and clients\n', { mode: 0o600 });
writeFileSync(at('keys'), `${'ab'.repeat(32)}\n`, { mode: 0o600 });
const env = { PATH: process.env.PATH, QUORATE_MEMBERS: `a=${a}` };
const secret = ['--secret-file', at('secret')];
const { quorate, output, json } = commandLine(env);

const start = [
  'cluster',
  'start',
  '--id',
  'a',
  '--directory',
  at('a'),
  '--member',
  `a=${a}`,
  '--listen',
  a,
  '--key-file',
  at('keys'),
];
const member = spawn(process.execPath, [main, ...start, '--etcd-port', etcd.split(':')[1], ...secret], {
  env,
  stdio: 'ignore',
});
process.on('exit', () => member.kill('SIGKILL'));
process.once('SIGTERM', () => process.exit(1));
const range = () =>
  fetch(`http://${etcd}/v3/kv/range`, { method: 'POST', body: '{"key":"Z3JlZXRpbmc="}' }).then((response) =>
    response.json(),
  );
await until(
  'the member runs',
  () =>
    range().then(
      ({ header }) => header,
      () => false,
    ),
  60_000,
);
await output('kv', 'put', 'greeting', 'hello', ...secret);
assert.equal(await output('kv', 'get', 'greeting', '--member', `a=${a}`, ...secret), 'hello');
assert.equal((await range()).kvs[0].value, 'aGVsbG8=');
const [entry] = await json('kv', 'list', 'gr', ...secret);
assert.deepEqual([entry.key, entry.value ?? entry.text], ['greeting', 'hello']);
assert.equal((await json('cluster', 'status', ...secret))[0].leader, 'a');
assert.deepEqual(
  [(await quorate('kv', 'get', 'none', ...secret)).code, (await quorate('kv', '--no-such-flag')).code],
  [1, 2],
);
const locked = await quorate(
  'lock',
  'nightly',
  '--ttl',
  '30',
  '--wait',
  '30',
  '--grace',
  '1',
  ...secret,
  '--',
  'sh',
  '-c',
  'echo $QUORATE_TOKEN; exit 7',
);
assert.deepEqual([locked.code, /^\d+\n$/.test(locked.out)], [7, true]);
await output('journal', 'backup', at('a'), at('backup'));
member.kill('SIGTERM');
assert.deepEqual(await once(member, 'exit'), [0, null]);

const table = new TransactionTable(sqliteDatabase(new Sqlite(at('shop.db'))), { table: 'sagas' });
await table.createTables();
await table.create({ id: 'transfer-1', name: 'transfer', input: '{}', dueInMs: 0 });
const database = ['--database', `sqlite:${at('shop.db')}`, '--table', 'sagas'];
await output('transactions', 'abort', 'transfer-1', '--reason', 'the account is closed', ...database);
const [shown] = await json('transactions', '--limit', '5', ...database);
hasFields(shown, { id: 'string', name: 'string', state: 'string' });
assert.deepEqual([shown.id, shown.state], ['transfer-1', 'aborting']);
done();

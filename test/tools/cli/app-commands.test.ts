import { writeFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { resolveEngineLocation } from '../../../src/tools/cli/engines.ts';
import { findGroup } from '../../../src/tools/cli/store/groups.ts';
import { parseTransactionCommand } from '../../../src/tools/cli/transactions/arguments.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { memberUrl, runAt } from './app-cases.ts';
import { latestSighupHandler } from './in-process.ts';

it('CLI commands start an app member and reach all its components using only QUORATE_URL', async () => {
  const url = await memberUrl();
  const folder = await temporaryDirectory();
  const member = runAt(url, `cluster start --id a --directory ${folder}/a --http-port 0`);
  await using client = await openApp(url, { log: () => {} });
  await client.streams.stream('sales').append({ data: 'sold' });
  const hangUp = latestSighupHandler();
  for (const [line, printed] of [
    ['cluster status', 'leads'],
    ['kv put greeting hello', ''],
    ['jobs add mail 1 --id first --create', 'added first'],
    ['stream tail sales', 'sold'],
    ['transactions', 'no '],
    [`cluster backup ${folder}/backup`, 'shop-2'],
    [`journal restore ${folder}/backup ${folder}/new --as-new-cluster new`, url.replace(/shop.*/, 'new\n')],
  ] as const)
    expect(await runAt(url, line)).toEqual({ code: 0, error: '', out: expect.stringContaining(printed) });
  expect((await client.store.get('greeting'))?.text).toBe('hello');
  await writeFile(`${folder}/secret`, url.replace(/.*=/, ''));
  const flags = `--member ${/a=[^?]+/.exec(url)![0]} --cluster shop --secret-file ${folder}/secret`;
  expect((await runAt('', `kv get greeting ${flags}`)).out).toBe('hello\n');
  await client.close();
  hangUp();
  expect(await member).toMatchObject({ code: 0, error: '', out: expect.stringContaining('a listens on 127.0.0.1:') });
});

it('`findGroup` assumes the app group when no member in QUORATE_URL responds', async () => {
  const [port] = await freePorts(1);
  const app = { name: 'QUORATE_URL', url: '' } as const;
  expect(await findGroup({ members: { a: `127.0.0.1:${port}` } }, 'jobs', { app })).toMatchObject({
    group: 'quorate-app',
  });
});

it.each([
  ['memory:', 'kv list', 'no other process can reach'],
  ['shop', 'jobs', 'QUORATE_URL must be like'],
  ['sqlite:shop.db', 'cluster status', 'QUORATE_URL names sqlite'],
  ['memory:', 'jobs move', '--to must give'],
  ['memory:', 'kv copy ids/ --to memory:', 'copies all keys'],
  ['memory:', 'kv list --unsafe', 'only for kv copy'],
  ['memory:', 'transactions --table t', 'add ?prefix='],
])('with QUORATE_URL=%s, `quorate %s` exits with 2 and explains why', async (url, line, reason) => {
  expect(await runAt(url, line)).toMatchObject({ code: 2, error: expect.stringContaining(reason) });
});

it('flags override QUORATE_URL, while a variable like QUORATE_STORE beside it is refused', () => {
  const app = { QUORATE_URL: 'memory:' };
  for (const values of [{ store: 'x' }, { database: 'x' }, { member: ['a=x'] }])
    expect(resolveEngineLocation(values, app)).not.toHaveProperty('app');
  expect(parseTransactionCommand(['transactions', '--database', 'x'], app)).not.toHaveProperty('at.app');
  for (const name of ['QUORATE_STORE', 'QUORATE_DATABASE', 'QUORATE_MEMBERS'])
    expect(() => resolveEngineLocation({}, { ...app, [name]: 'a=x' })).toThrow(`both QUORATE_URL and ${name}`);
  expect(() => parseTransactionCommand(['transactions'], { ...app, QUORATE_DATABASE: 'x' })).toThrow('unset one');
});

// After a restore, ids go on at the `first` that the program gives, and never below the stored counter.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { IdBlocks } from 'quorate/coordination';
import { openStore } from 'quorate/coordination/node';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder } from '../../../program-support/tools.js';

const require = createRequire(import.meta.url);
const command = join(require.resolve('quorate/package.json'), '..', require('quorate/package.json').bin.quorate);
const cwd = folder();
const members = await freeAddresses('a');

const lost = await openStore({ id: 'a', members, directory: join(cwd, 'lost') });
for (const name of ['parcels', 'tickets']) await new IdBlocks(lost, name, { size: 50 }).take();
await lost.close();
for (const line of ['backup lost copy', `restore copy restored --as-new-cluster next --member a=${members.a}`])
  execFileSync(process.execPath, [command, 'journal', ...line.split(' ')], { cwd });

const store = await openStore({ id: 'a', members, cluster: 'next', directory: join(cwd, 'restored/a') });
assert.equal(await new IdBlocks(store, 'parcels', { first: 7000 }).next(), 7000);
assert.equal(await new IdBlocks(store, 'tickets', { first: 20 }).next(), 51);
assert.equal(await new IdBlocks(store, 'refunds', { first: 300 }).next(), 300);
assert.equal(await new IdBlocks(store, 'parcels', { first: 7000 }).next(), 8000);
await store.close();
done();

// The other users of files: SQLite, embedded streams, and the command's backup and restore.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { openApp } from 'quorate/app';

for (const url of [`sqlite:${resolve('a.db')}`, `sqlite://${decodeURIComponent(pathToFileURL('b.db').pathname)}`]) {
  const app = await openApp(url);
  await app.store.put('key', 'value');
  await app.close();
}
assert.ok(existsSync('a.db') && existsSync('b.db'));

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const member = `a=127.0.0.1:${server.address().port}`;
await once(server.close(), 'close');
const command = fileURLToPath(new URL('dist/cli/main.js', import.meta.resolve('quorate/package.json')));
const quorate = (...args) => execFileSync(process.execPath, [command, ...args]);

const app = await openApp(`quorate://${member}`, { id: 'a', directory: 'streams' });
await app.ready();
for (const item of ['tea', 'milk', 'rice']) await app.streams.stream('orders').append({ data: item });
quorate('journal', 'backup', 'streams', 'streams-backup');
await app.close();
quorate('journal', 'restore', 'streams-backup', 'restored', '--as-new-cluster', 'new', '--member', member);

const restored = await openApp(`quorate://${member}?cluster=new`, { id: 'a', directory: 'restored/a' });
await restored.ready();
const items = [];
for await (const { data } of restored.streams.stream('orders').read()) if (items.push(data) === 3) break;
assert.deepEqual(items.sort(), ['milk', 'rice', 'tea']);
await restored.close();
console.log(`passed on ${process.platform}`);

// Runs the README's app, kills each member in turn and then all, and reads the last acknowledged value.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { once } from 'node:events';
import { start } from './child.mjs';

const servers = [0, 1, 2].map(() => createServer().listen(0, '127.0.0.1'));
await Promise.all(servers.map((server) => once(server, 'listening')));
const readme = readFileSync(new URL('README.md', import.meta.resolve('quorate/package.json')), 'utf8');
const app = /## A whole app.*?```js\n(.*?)```/s
  .exec(readme)[1]
  .replace(/:410(\d)/g, (_, n) => `:${servers[n].address().port}`);
await Promise.all(servers.map((server) => once(server.close(), 'close')));
writeFileSync('app.mjs', app);
writeFileSync('read.mjs', app.replace("await app.state.put('n', n);", ''));

const ids = ['a', 'b', 'c'];
async function startMember(id) {
  const member = start('app.mjs', id);
  await member.prints(1);
  return member;
}

const members = await Promise.all(ids.map(startMember));
const client = start('app.mjs');
await client.prints(1);
for (const [at, id] of ids.entries()) {
  await members[at].kill();
  await client.prints(2);
  members[at] = await startMember(id);
}
await Promise.all([client, ...members].map((child) => child.kill()));
for (const [at, line] of client.lines.entries()) assert.equal(line, `stored ${at + 1}`);

const restarted = await Promise.all(ids.map(startMember));
const reader = start('read.mjs');
await reader.prints(1);
await Promise.all([reader, ...restarted].map((child) => child.kill()));
assert.ok(Number(reader.lines[0].split(' ')[1]) >= client.lines.length, reader.lines[0]);
console.log(`passed on ${process.platform}`);

// An encrypted journal in which the records under a retired key are erased, followed by a snapshot and live entries.
// The key in `expect.json` was made for this data, and protects nothing else.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { openMember } from 'quorate/state/node';
import { fill, shop } from './support/shop.js';
import { assertStored } from './support/stored-format.js';
import { hex, keep, plain, same, temporary, unhex } from './support/tools.js';

async function open(directory, keys) {
  const options = { members: { a: '127.0.0.1:4100' }, listen: { host: '127.0.0.1', port: 0 }, trailingEntries: 0 };
  const member = await openMember({
    ...options,
    id: 'a',
    cluster: 'shop',
    directory,
    state: shop,
    encryption: { keys },
  });
  await member.ready();
  return member;
}

const read = async (member) => plain({ all: await member.state.all(), keysInUse: await member.journal.keysInUse() });

export async function make(folder) {
  const [live, key, retiredKey] = [temporary(), randomBytes(32), randomBytes(32)];
  const first = await open(live, [retiredKey]);
  await fill(first.state, 1);
  await first.close();
  const member = await open(live, [key, retiredKey]);
  await fill(member.state, 2);
  await member.node.snapshot();
  await fill(member.state, 3);
  const contents = await read(member); // `keysInUse` waits for the erasure
  keep(live, join(folder, 'a'));
  assertStored(folder, [/\xc1{40}/]);
  return { key: hex(key), contents };
}

export async function check(folder, { key, contents }) {
  const member = await open(join(folder, 'a'), [unhex(key)]);
  same(await read(member), contents, 'the state and the keys in use');
  await fill(member.state, 4);
  const before = await read(member);
  await member.close();
  same(await read(await open(join(folder, 'a'), [unhex(key)])), before, 'the state after another restart');
}

// A Paxos register that remembers its replies, and more clients than the 100 of 0.3.0.
import { RegisterNode } from 'quorate/paxos';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { join } from 'node:path';
import { assertStored } from './support/stored-format.js';
import { keep, same, temporary } from './support/tools.js';

const CLIENTS = 1000;
const add = (node, client) => node.change('sum', 'add', null, { once: { client: `c${client}`, sequence: 1 } });

async function open(folder) {
  const journal = await openFileJournal({ directory: join(folder, 'a'), cluster: 'registers', node: 'a' });
  const transport = new MemoryNetwork().transport('a');
  return RegisterNode.open({ transport, journal, members: { a: null }, changes: { add: (sum) => sum + 1 } });
}

export async function make(folder) {
  const live = temporary();
  const node = await open(live);
  const replies = await Promise.all(Array.from({ length: CLIENTS }, (_, client) => add(node, client)));
  keep(live, folder);
  assertStored(folder, ['replies', 'applied']);
  return { latestReplies: replies.slice(-5) };
}

export async function check(folder, { latestReplies }) {
  const node = await open(folder);
  for (const [at, reply] of latestReplies.entries())
    same(await add(node, CLIENTS - latestReplies.length + at), reply, 'the reply to a retry');
  await add(node, 0).catch(({ code }) => same(code, 'superseded', 'the error for a reply that was dropped'));
  same(await node.read('sum'), CLIENTS, 'the value after a retry of the oldest client');
}

// A killed single-member Zab or primary-backup log: a snapshot followed by entries.
import { join } from 'node:path';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { keep, same, temporary } from './tools.js';

async function openMember(open, directory) {
  const applied = [];
  const stateMachine = {
    apply: (commands) => commands.map(({ data }) => applied.push(data[0])),
    snapshot: () => [Uint8Array.from(applied)],
    async restore(chunks) {
      for await (const chunk of chunks) applied.push(...chunk);
    },
  };
  const journal = await openFileJournal({ directory, cluster: 'kept', node: 'a' });
  const node = await open({
    transport: new MemoryNetwork().transport('a'),
    journal,
    stateMachine,
    members: { a: null },
  });
  await node.ready();
  return { node, applied };
}

export async function makeLog(open, folder) {
  const live = temporary();
  const { node, applied } = await openMember(open, live);
  await node.propose(Uint8Array.of(1));
  await node.snapshot();
  await node.propose(Uint8Array.of(2));
  keep(live, join(folder, 'a'));
  return { applied, term: node.status().term };
}

export async function checkLog(open, folder, expected) {
  const { node, applied } = await openMember(open, join(folder, 'a'));
  await node.propose(Uint8Array.of(3));
  same(applied, [...expected.applied, 3], 'the commands');
  same(node.status().term, expected.term + 1, 'the next epoch');
}

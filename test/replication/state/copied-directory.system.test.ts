import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { counter, defineState, type ReplicaNode } from '../../../src/entries/state.ts';
import { openMemberOn } from '../../../src/entries/state/node.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';

const state = defineState({ n: counter() }, { add: ({ n }) => n.add() });

it.each([
  ['Raft', RaftNode],
  ['Zab', ZabNode],
  ['Multi-Paxos', MultiPaxosNode],
])('a copied directory of %s opens at other addresses only with `moved`', async (_, Node) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-copy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [a, b, newA, newB] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`) as [
    string,
    string,
    string,
    string,
  ];
  const open = (id: string, name: string, members: Record<string, string>, moved = false) =>
    openMemberOn(
      { id, members, state, moved, directory: join(folder, name), log() {}, electionTimeoutMs: 300 },
      (parts): Promise<ReplicaNode> => Node.open(parts),
    );
  const original = await Promise.all(['a', 'b'].map((id) => open(id, id, { a, b })));
  await original[0]!.state.add();
  await Promise.all(original.map((member) => member.close()));
  for (const id of ['a', 'b']) cpSync(join(folder, id), join(folder, `copy-${id}`), { recursive: true });

  await expect(open('a', 'copy-a', { a: newA })).rejects.toMatchObject({ code: 'journal-mismatch' });
  await using first = await open('a', 'copy-a', { a: newA, b: newB }, true);
  await using second = await open('b', 'copy-b', { a: newA, b: newB }, true);
  expect([await first.state.add(), await second.state.add()]).toEqual([2, 3]);
});

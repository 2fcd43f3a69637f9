// A journal that many `PaxosNode` decisions share. Some are compacted into checkpoints that hold only carried records.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { PaxosNode } from 'quorate/paxos';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { same } from './support/tools.js';

const GROUPS = Array.from({ length: 6 }, (_, number) => `decision-${number}`);

/** Proposes a value in each group, and resolves with the chosen values. They are large enough to fill segments. */
async function proposeAll(folder, valueOf) {
  const options = { directory: join(folder, 'a'), cluster: 'decisions', node: 'a', segmentBytes: 4096 };
  const journal = await openFileJournal(options);
  const transport = new MemoryNetwork().transport('a');
  const chosen = [];
  for (const group of GROUPS) {
    const node = await PaxosNode.open({ transport, journal, group, members: { a: null } });
    chosen.push(
      Buffer.from(await node.propose(Buffer.from(valueOf(group).padEnd(1000))))
        .toString()
        .trim(),
    );
    await node.close();
  }
  await journal.close();
  return chosen;
}

export async function make(folder) {
  await proposeAll(folder, (group) => group);
  const hasCheckpoint = readdirSync(join(folder, 'a')).some((name) => name.startsWith('checkpoint-'));
  assert.ok(hasCheckpoint, 'the stored data lacks a checkpoint');
  return {};
}

export async function check(folder) {
  same(await proposeAll(folder, () => 'too late'), GROUPS, 'the chosen values');
}

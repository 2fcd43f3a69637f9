import { expect, it, onTestFinished } from 'vitest';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';

it.each([
  ['open nodes of one group', ['g', 'g', 'g'], false, 2],
  ['nodes of different groups', ['g', 'h', 'i'], false, 0],
  ['nodes that run one after another', ['g', 'g', 'g'], true, 0],
])('warns of a shared state machine only if commands repeat: %s', async (_, groups, closes, warnings) => {
  const stateMachine = { apply: (commands: readonly unknown[]) => commands.map(() => 'done') };
  const lines: string[] = [];
  const log = (_level: string, message: string): void => void lines.push(message);
  for (const group of groups) {
    const parts = { transport: new MemoryNetwork().transport('a'), journal: new MemoryJournal(), members: { a: null } };
    const node = await RaftNode.open({ ...parts, stateMachine, group, log });
    onTestFinished(() => node.close());
    if (closes) await node.close();
  }
  expect(lines.filter((line) => line.includes('share one stateMachine'))).toHaveLength(warnings);
});

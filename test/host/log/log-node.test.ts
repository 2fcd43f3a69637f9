import { expect, expectTypeOf, it } from 'vitest';
import type { Log } from '../../../src/entries/core.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode, type AnyStateMachine, type LogNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';

function soleMember(log?: Log) {
  const stateMachine: AnyStateMachine<number> = { apply: (commands) => commands.map(({ data }) => data.length) };
  const transport = new MemoryNetwork().transport('a');
  return { transport, journal: new MemoryJournal(), members: { a: null }, stateMachine, ...(log && { log }) };
}

it.each(['Raft', 'Multi-Paxos', 'Zab'])('a node of %s is a `LogNode`, with typed events', async (protocol) => {
  const options = soleMember();
  await using node: LogNode<number> =
    protocol === 'Raft'
      ? await RaftNode.open(options)
      : protocol === 'Zab'
        ? await ZabNode.open(options)
        : await MultiPaxosNode.open(options);
  const learners: string[] = [];
  node.on('leader', (leader) => expectTypeOf(leader).toEqualTypeOf<string | null>());
  node.on('members', (members) => learners.push(...members.learners.map(({ id }) => id)));
  // @ts-expect-error -- Multi-Paxos lacks this event
  node.on('drained', () => {});
  await node.ready();
  expect(await node.propose(new Uint8Array(3))).toBe(3);
  await node.changeMembers({ type: 'add', member: { id: 'b', address: null }, role: 'learner' });
  expect(learners).toContain('b');
  expect(node.status()).toMatchObject({ leader: 'a', learners: ['b'] });
});

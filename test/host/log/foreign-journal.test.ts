import { describe, expect, it } from 'vitest';
import type { Journal, NodeId } from '../../../src/entries/core.ts';
import { type LogNodeOptions, type ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { newIdentity, requireJournalOwner } from '../../../src/host/driver/group.ts';
import { line, Notebook, startLogCluster } from '../../support/log-cluster.ts';
import { catchWarnings } from '../../support/warnings.ts';

const members = { a: null, b: null, c: null };
const stateMachine = { apply: () => [], snapshot: () => [], restore: () => {} };
const changes = { set: (_: unknown, value: unknown) => value };

interface Node {
  close(): Promise<void>;
}

const nodes: Record<string, (id: NodeId, journal: Journal) => Promise<Node>> = {
  Raft: (id, journal) => RaftNode.open({ ...nodeOptions(id, journal), stateMachine }),
  Zab: (id, journal) => ZabNode.open({ ...nodeOptions(id, journal), stateMachine }),
  'Multi-Paxos': (id, journal) => MultiPaxosNode.open({ ...nodeOptions(id, journal), stateMachine }),
  'a single decree': (id, journal) => PaxosNode.open(nodeOptions(id, journal)),
};

function nodeOptions(id: NodeId, journal: Journal) {
  return { transport: new MemoryNetwork().transport(id), journal, members };
}

describe.each(Object.entries(nodes))('a journal written by %s', (_, open) => {
  it('cannot be opened by another member', async () => {
    const journal = new MemoryJournal();
    await (await open('a', journal)).close();
    await expect(open('b', journal)).rejects.toMatchObject({ code: 'journal-mismatch' });
    await (await open('a', journal)).close();
  });
});

it('a register journal cannot be opened by another member after its first proposal', async () => {
  catchWarnings();
  const journal = new MemoryJournal();
  const open = (id: NodeId) => RegisterNode.open({ ...nodeOptions(id, journal), members: { [id]: null }, changes });
  const node = await open('a');
  await node.change('key', 'set', 1);
  await node.close();
  await expect(open('b')).rejects.toMatchObject({ code: 'journal-mismatch' });
});

it('any member can open a journal that records no owner, as in version 0.1.0', () => {
  expect(() => requireJournalOwner(newIdentity(), 'b')).not.toThrow();
  expect(() => requireJournalOwner(null, 'b')).not.toThrow();
});

type Options = LogNodeOptions<string>;

const logs = {
  Raft: (options: Options): Promise<ReplicatedLog<string>> => RaftNode.open(options),
  Zab: (options: Options): Promise<ReplicatedLog<string>> => ZabNode.open(options),
  'Multi-Paxos': (options: Options): Promise<ReplicatedLog<string>> => MultiPaxosNode.open(options),
};
type Protocol = keyof typeof logs;

function openAlone(protocol: Protocol, journal: Journal, more: Partial<Options> = {}): Promise<ReplicatedLog<string>> {
  return logs[protocol]({ ...nodeOptions('a', journal), members: { a: null }, stateMachine: new Notebook(), ...more });
}

/** Returns a journal in which `protocol` has committed one line. */
async function writtenBy(protocol: Protocol, more: Partial<Options> = {}, hasCheckpoint = false): Promise<Journal> {
  const journal = new MemoryJournal();
  await using node = await openAlone(protocol, journal, more);
  await node.ready!();
  await node.propose(line('kept'));
  if (hasCheckpoint) await node.snapshot();
  return journal;
}

async function contentsOf(journal: Journal): Promise<unknown[]> {
  const contents: unknown[] = [];
  for await (const item of journal.replay()) {
    if (item.type === 'record') contents.push(item.record);
    else for await (const chunk of item.chunks) contents.push(chunk);
  }
  return contents;
}

const pairs: [Protocol, Protocol][] = [
  ['Raft', 'Zab'],
  ['Zab', 'Raft'],
  ['Multi-Paxos', 'Zab'],
  ['Zab', 'Multi-Paxos'],
  ['Raft', 'Multi-Paxos'],
  ['Multi-Paxos', 'Raft'],
];

describe.each(pairs)('a log written by %s and opened with %s', (writer, reader) => {
  const group = 'shop';
  const refusal = {
    code: 'journal-mismatch',
    message: expect.stringContaining(`was written by ${writer}, not by ${reader}`),
  };

  it.each([false, true])('is rejected and left unchanged (checkpoint: %s)', async (hasCheckpoint) => {
    const journal = await writtenBy(writer, { group }, hasCheckpoint);
    const before = await contentsOf(journal);
    await expect(openAlone(reader, journal, { group })).rejects.toMatchObject(refusal);
    expect(await contentsOf(journal)).toEqual(before);
  });

  it('reports the protocol mismatch even if restoring the checkpoint also fails', async () => {
    const journal = await writtenBy(writer, { group }, true);
    const more = { group, stateMachine: { ...stateMachine, restore: () => Promise.reject(new Error('not mine')) } };
    await expect(openAlone(reader, journal, more)).rejects.toMatchObject(refusal);
  });

  it('can share its journal with a log in another group', async () => {
    await using node = await openAlone(reader, await writtenBy(writer), { group });
    await node.ready!();
    expect(await node.propose(line('new'))).toBe('1: new');
  });
});

it.each(pairs)(
  'a journal written by %s cannot be opened by %s when both use their default group',
  async (writer, reader) => {
    const journal = await writtenBy(writer);
    const before = await contentsOf(journal);
    const message = expect.stringMatching(`written by ${writer}, not by ${reader}.*option group`);
    await expect(openAlone(reader, journal)).rejects.toMatchObject({ code: 'journal-mismatch', message });
    expect(await contentsOf(journal)).toEqual(before);
  },
);

it.each(pairs)(
  'a %s cluster keeps committing and reports the mismatch when one member runs %s',
  async (most, other) => {
    const open = (options: Options) => logs[options.transport.id === 'c' ? other : most](options);
    const cluster = await startLogCluster(open, { group: 'shop', newCluster: true });
    const leader = await cluster.leader(['c']);
    await cluster.settled(leader.node.propose(line('one')));
    await cluster.run(500);
    const { node, notebook } = cluster.get('c');
    const problem = (member: NodeId): unknown =>
      expect.objectContaining({ member, reason: 'not-answering', remedy: expect.stringContaining('another protocol') });
    expect(leader.node.status().problems).toEqual([problem('c')]);
    expect(node.status().problems).toContainEqual(problem(leader.id));
    expect(notebook.lines).toEqual([]);
  },
);

it('a journal that has logs of Raft and Multi-Paxos in their default groups opens with both', async () => {
  const journal = await writtenBy('Raft');
  const other = await writtenBy('Multi-Paxos');
  for await (const item of other.replay()) if (item.type === 'record') await journal.append([item.record]);
  for (const protocol of ['Raft', 'Multi-Paxos'] as const) {
    await using node = await openAlone(protocol, journal);
    await node.ready!();
    expect(await node.propose(line('new'))).toBe('2: new');
  }
});

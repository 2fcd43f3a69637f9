/** Every function that opens a directory or a journal must check that the data belongs to it. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { memoryStore } from '../../src/entries/coordination.ts';
import { openStore } from '../../src/entries/coordination/node.ts';
import type { Journal } from '../../src/entries/core.ts';
import { openJobs } from '../../src/entries/jobs/node.ts';
import { MultiPaxosNode } from '../../src/entries/paxos.ts';
import { PrimaryBackupNode } from '../../src/entries/primary-backup.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { defineState } from '../../src/entries/state.ts';
import { openMember } from '../../src/entries/state/node.ts';
import { openFileJournal } from '../../src/entries/storage/file.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { openStreams } from '../../src/entries/stream/node.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { ZabNode } from '../../src/entries/zab.ts';
import { temporaryDirectory } from '../storage/temporary-journal.ts';
import { Notebook } from '../support/log-cluster.ts';

const state = defineState({}, {}, {});
const data = Uint8Array.of(1);
const mismatchError = (text: string) => ({ code: 'journal-mismatch', message: expect.stringMatching(text) });

function optionsFor(directory: string, group = 'shop') {
  return { id: 'a', members: { a: '127.0.0.1:1' }, listen: { host: '127.0.0.1', port: 0 }, directory, group };
}
type MemberOptions = ReturnType<typeof optionsFor> & { readonly cluster?: string };

const services = Object.entries({
  state: (options: MemberOptions) => openMember({ ...options, state }),
  store: (options: MemberOptions) => openStore(options),
  jobs: (options: MemberOptions) => openJobs(options),
  streams: (options: MemberOptions) => openStreams(options),
});

it.each(services)('a %s data directory cannot be opened by another service, group or cluster', async (part, open) => {
  const directory = await temporaryDirectory();
  const options = optionsFor(directory);
  const first = await open(options);
  await ('member' in first ? first.member : first).ready();
  await first.close();
  for (const [other, openOther] of services.filter(([name]) => name !== part))
    await expect(openOther(options)).rejects.toMatchObject(mismatchError(`holds .*${part}.*opened for .*${other}`));
  await expect(open({ ...options, cluster: 'staging' })).rejects.toMatchObject(mismatchError('staging'));
  await rm(join(directory, 'part.json')); // as after a restore, or from version 0.2
  const { group: _, ...unnamed } = options;
  await expect(open(unnamed as MemberOptions)).rejects.toMatchObject(mismatchError('group shop.*opened for'));
  await writeFile(join(directory, 'part.json'), '{"pa');
  await (await open(options)).close();
});

it.each(services)('no service can open a %s data directory by using a new group name', async (_part, open) => {
  const directory = await temporaryDirectory();
  const { group: _, ...unnamed } = optionsFor(directory);
  const first = await open(unnamed as MemberOptions);
  await ('member' in first ? first.member : first).ready();
  await first.close();
  for (const group of ['labelled', 'unlabelled']) {
    const options = optionsFor(directory, group);
    for (const [, openOther] of services) await expect(openOther(options)).rejects.toMatchObject(mismatchError(group));
    await rm(join(directory, 'part.json'), { force: true });
  }
});

it('a joining member with a shared journal can restart before it is added to the cluster', async () => {
  const options = { ...optionsFor(await temporaryDirectory()), state, join: true, log() {} };
  const member = await openMember(options);
  await member.journal.append([{ group: 'notes', index: 0, data }]);
  await member.close();
  await using again = await openMember(options);
  expect(again.journal.groupsWithData()).toContain('notes');
});

it('`groupsWithData` omits a group that has only its bootstrap entry', async () => {
  await using journal = await openFileJournal({ directory: await temporaryDirectory(), cluster: 'shop', node: 'a' });
  const indexes = Object.entries({ founded: [0, 1], used: [1, 2], votes: [0] });
  await journal.append(indexes.flatMap(([group, all]) => all.map((index) => ({ group, index, data }))));
  await journal.checkpoint('compacted', Readable.from([data]), { keepFrom: 1, carry: [] });
  expect(journal.groupsWithData()).toEqual(['used', 'votes', 'compacted']);
});

function nodeOptionsFor(journal: Journal, group = 'shop', ids = ['a'], network = new MemoryNetwork()) {
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  return { transport: network.transport('a'), journal, group, members, log: vi.fn() };
}
type NodeOptions = ReturnType<typeof nodeOptionsFor>;
type Openers = Record<string, (options: NodeOptions) => Promise<{ close(): Promise<void> }>>;

const logs: Openers = {
  Raft: (options) => RaftNode.open({ ...options, stateMachine: new Notebook() }),
  Zab: (options) => ZabNode.open({ ...options, stateMachine: new Notebook() }),
  'Multi-Paxos': (options) => MultiPaxosNode.open({ ...options, stateMachine: new Notebook() }),
  'primary-backup': (options) =>
    PrimaryBackupNode.open({ ...options, stateMachine: new Notebook(), store: memoryStore(), key: 'primary' }),
};

async function warningsOf(open: Openers[string], options: NodeOptions): Promise<unknown[]> {
  await (await open(options)).close();
  return options.log.mock.calls.filter(([level]) => level === 'warn').map(([, message]) => message);
}

describe.each(Object.entries(logs))('%s reopened with more members than it was bootstrapped with', (_, open) => {
  it('warns immediately if this node holds the only copy of the data', async () => {
    const journal = new MemoryJournal();
    await warningsOf(open, nodeOptionsFor(journal));
    expect(await warningsOf(open, nodeOptionsFor(journal, 'shop', ['a', 'b', 'c']))).toEqual([
      expect.stringMatching(/lists b, c, but .* only on a:/),
    ]);
  });

  it('warns once when an extra member connects, if the cluster already has several members', async () => {
    const journal = new MemoryJournal();
    const network = new MemoryNetwork();
    await warningsOf(open, nodeOptionsFor(journal, 'shop', ['a', 'b']));
    network.transport('b');
    const options = nodeOptionsFor(journal, 'shop', ['a', 'b', 'c', 'd'], network);
    const node = await open(options);
    expect(options.log).not.toHaveBeenCalled();
    for (const id of ['c', 'd']) network.transport(id);
    await expect.poll(() => options.log, { interval: 1 }).toHaveBeenCalled();
    await node.close();
    expect(options.log).toHaveBeenCalledExactlyOnceWith(
      'warn',
      expect.stringContaining('lists c, d'),
      expect.anything(),
    );
  });
});

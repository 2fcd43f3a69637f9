/** Every function that opens a directory or a journal must check that the data belongs to it. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { memoryStore } from '../../src/entries/coordination.js';
import { openStore } from '../../src/entries/coordination/node.js';
import type { Journal } from '../../src/entries/core.js';
import { openJobs } from '../../src/entries/jobs/node.js';
import { MultiPaxosNode } from '../../src/entries/paxos.js';
import { PrimaryBackupNode } from '../../src/entries/primary-backup.js';
import { RaftNode } from '../../src/entries/raft.js';
import { defineState } from '../../src/entries/state.js';
import { openMember } from '../../src/entries/state/node.js';
import { openFileJournal } from '../../src/entries/storage/file.js';
import { MemoryJournal } from '../../src/entries/storage/memory.js';
import { openStreams } from '../../src/entries/stream/node.js';
import { MemoryNetwork } from '../../src/entries/transport/memory.js';
import { ZabNode } from '../../src/entries/zab.js';
import { temporaryDirectory } from '../io/storage/temporary-place.js';
import { Notebook } from '../replication/log/log-cluster.js';

const state = defineState({}, {}, {});
const data = Uint8Array.of(1);
const refusal = (text: string) => ({ code: 'journal-mismatch', message: expect.stringMatching(text) });

function placeIn(directory: string, group = 'shop') {
  return { id: 'a', members: { a: '127.0.0.1:1' }, listen: { host: '127.0.0.1', port: 0 }, directory, group };
}
type Place = ReturnType<typeof placeIn> & { readonly cluster?: string };

const parts = Object.entries({
  state: (place: Place) => openMember({ ...place, state }),
  store: (place: Place) => openStore(place),
  jobs: (place: Place) => openJobs(place),
  streams: (place: Place) => openStreams(place),
});

it.each(parts)('a %s data directory cannot be opened by another service, group or cluster', async (part, open) => {
  const directory = await temporaryDirectory();
  const place = placeIn(directory);
  const first = await open(place);
  await ('member' in first ? first.member : first).ready();
  await first.close();
  for (const [other, openOther] of parts.filter(([name]) => name !== part))
    await expect(openOther(place)).rejects.toMatchObject(refusal(`holds .*${part}.*opened for .*${other}`));
  await expect(open({ ...place, cluster: 'staging' })).rejects.toMatchObject(refusal('staging'));
  await rm(join(directory, 'part.json')); // as after a restore, or from version 0.2
  const { group: _, ...unnamed } = place;
  await expect(open(unnamed as Place)).rejects.toMatchObject(refusal('group shop.*opened for'));
  await writeFile(join(directory, 'part.json'), '{"pa');
  await (await open(place)).close();
});

it.each(parts)(
  'a used %s directory accepts a new group name only from the same service, except streams',
  async (part, open) => {
    const directory = await temporaryDirectory();
    const { group: _, ...unnamed } = placeIn(directory);
    const first = await open(unnamed as Place);
    await ('member' in first ? first.member : first).ready();
    await first.close();
    for (const group of ['labelled', 'unlabelled']) {
      const place = placeIn(directory, group);
      for (const [, openOther] of parts.filter(([name]) => name !== part || name === 'streams'))
        await expect(openOther(place)).rejects.toMatchObject(refusal(group));
      if (part !== 'streams') await (await open(place)).close();
      await rm(join(directory, 'part.json'), { force: true });
    }
  },
);

it('a joining member with a shared journal can restart before it is added to the cluster', async () => {
  const options = { ...placeIn(await temporaryDirectory()), state, join: true, log() {} };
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

function nodeOn(journal: Journal, group = 'shop', ids = ['a'], network = new MemoryNetwork()) {
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  return { transport: network.transport('a'), journal, group, members, log: vi.fn() };
}
type Given = ReturnType<typeof nodeOn>;
type Openers = Record<string, (given: Given) => Promise<{ close(): Promise<void> }>>;

const logs: Openers = {
  Raft: (given) => RaftNode.open({ ...given, stateMachine: new Notebook() }),
  Zab: (given) => ZabNode.open({ ...given, stateMachine: new Notebook() }),
  'Multi-Paxos': (given) => MultiPaxosNode.open({ ...given, stateMachine: new Notebook() }),
  'primary-backup': (given) =>
    PrimaryBackupNode.open({ ...given, stateMachine: new Notebook(), store: memoryStore(), key: 'primary' }),
};

async function warningsOf(open: Openers[string], given: Given): Promise<unknown[]> {
  await (await open(given)).close();
  return given.log.mock.calls.filter(([level]) => level === 'warn').map(([, message]) => message);
}

describe.each(Object.entries(logs))('%s reopened with more members than it was bootstrapped with', (_, open) => {
  it('warns immediately if this node holds the only copy of the data', async () => {
    const journal = new MemoryJournal();
    await warningsOf(open, nodeOn(journal));
    expect(await warningsOf(open, nodeOn(journal, 'shop', ['a', 'b', 'c']))).toEqual([
      expect.stringMatching(/lists b, c, but .* only on a:/),
    ]);
  });

  it('warns once when an extra member connects, if the cluster already has several members', async () => {
    const journal = new MemoryJournal();
    const network = new MemoryNetwork();
    await warningsOf(open, nodeOn(journal, 'shop', ['a', 'b']));
    network.transport('b');
    const given = nodeOn(journal, 'shop', ['a', 'b', 'c', 'd'], network);
    const node = await open(given);
    expect(given.log).not.toHaveBeenCalled();
    for (const id of ['c', 'd']) network.transport(id);
    await expect.poll(() => given.log, { interval: 1 }).toHaveBeenCalled();
    await node.close();
    expect(given.log).toHaveBeenCalledExactlyOnceWith('warn', expect.stringContaining('lists c, d'), expect.anything());
  });
});

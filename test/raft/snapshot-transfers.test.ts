import { expect, it } from 'vitest';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { CheckpointReader, withHeader } from '../../src/raft/leader-log/checkpoints.ts';
import { snapshotHeader } from '../../src/raft/leader-log/record-codec.ts';
import { line, numberedLines, startCluster } from './node-cluster.ts';
import { configurationOf } from './script.ts';

const configuration = configurationOf(['a', 'b', 'c']);

it('CheckpointReader returns null if the snapshot is replaced during the read', async () => {
  const journal = new MemoryJournal();
  const data = snapshotHeader.encode({ index: 9, term: 1, configuration });
  let sequence = 0;
  journal.readCheckpoint = () => Promise.resolve({ sequence: ++sequence, size: data.length, offset: 0, data });
  expect(await new CheckpointReader(journal, 'raft').read(9, 0, data.length)).toBeNull();
});

it('CheckpointReader reads a snapshot header that is larger than one journal read', async () => {
  const journal = new MemoryJournal();
  const members = Array.from({ length: 64 }, (_, i) => ({ id: `m${i + 10}`, address: '€'.repeat(1024) }));
  const header = { index: 9, term: 1, configuration: { voters: members, outgoing: members, learners: [] } };
  await journal.checkpoint('raft', withHeader(header, []), { keepFrom: Infinity, carry: [] });
  const read = journal.readCheckpoint.bind(journal);
  let reads = 0;
  journal.readCheckpoint = (...where) => (++reads > 9 ? Promise.reject(new Error('again and again')) : read(...where));
  expect(await new CheckpointReader(journal, 'raft').read(9, 0, 1)).toMatchObject({ done: false });
});

it("a follower reports that the leader's snapshot cannot be stored", async () => {
  const errors: unknown[] = [];
  const cluster = await startCluster({
    trailingEntries: 0,
    maxTrailingEntries: 0,
    onError: (error) => errors.push(error),
  });
  const leader = await cluster.leader();
  const id = cluster.others(leader.id)[0]!;
  const error = new Error('no space');
  cluster.get(id).journal.checkpoint = () => Promise.reject(error);
  cluster.isolate(id);
  await cluster.settled(Promise.all(numberedLines(5).map((text) => leader.node.propose(line(text)))));
  await cluster.settled(leader.node.snapshot());
  cluster.rejoin(id);
  await cluster.run(1000);
  expect(errors).toContain(error);
});

import { expect, it } from 'vitest';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { CheckpointReader, withHeader } from '../../../src/replication/consensus/leader-log/checkpoints.ts';
import type { ResolvedNodeOptions } from '../../../src/replication/consensus/leader-log/node/options.ts';
import { SnapshotTransfers } from '../../../src/replication/consensus/leader-log/node/snapshots.ts';
import { snapshotHeader } from '../../../src/replication/consensus/leader-log/record-codec.ts';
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

it("`SnapshotTransfers` calls `installFailed` when the leader's snapshot cannot be stored", async () => {
  const journal = new MemoryJournal();
  journal.checkpoint = () => Promise.reject(new Error('no space'));
  let checks = 0;
  const options: Partial<ResolvedNodeOptions<unknown>> = { journal, group: 'raft' };
  const transfers = new SnapshotTransfers(options as ResolvedNodeOptions<unknown>, {
    state: {} as never,
    command: () => {},
    fail: expect.unreachable,
    install: () => expect.unreachable(),
    installFailed: () => checks++,
  });
  const piece = { index: 5, term: 1, configuration, offset: 0, data: Uint8Array.of(1), done: true, carry: [] };
  transfers.receive({ type: 'receiveSnapshot', ...piece });
  await new Promise((resolve) => setImmediate(resolve));
  expect(checks).toBe(1);
});

import { expect, it } from 'vitest';
import type { LogNodeOptions, ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import { Notebook } from '../../support/log-cluster.ts';

type Open = (options: LogNodeOptions<string>) => Promise<ReplicatedLog<string>>;

it.each<[string, Open]>([
  ['RaftNode', (options) => RaftNode.open(options)],
  ['ZabNode', (options) => ZabNode.open(options)],
  ['PrimaryBackupNode', (options) => openOnStore(options)],
  ['MultiPaxosNode', (options) => MultiPaxosNode.open(options)],
])('%s can be opened again after a transport error fails `open()`', async (_, open) => {
  const transport = new MemoryNetwork().transport('a');
  const store = new MemoryStore();
  const openAgain = (members = {}): Promise<ReplicatedLog<string>> =>
    open({ transport, journal: new MemoryJournal({ store }), stateMachine: new Notebook(), members });
  await (await openAgain({ a: null, b: 'host:1' })).close();
  const { setAddress } = transport;
  transport.setAddress = () => {
    throw new Error('no resolver');
  };
  await expect(openAgain()).rejects.toThrow('no resolver');
  transport.setAddress = setAddress;
  await (await openAgain()).close();
});

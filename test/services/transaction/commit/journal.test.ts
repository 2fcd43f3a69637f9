import { describe, expect, it, vi } from 'vitest';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import {
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
} from '../../../../src/entries/transaction/commit.ts';
import { Cluster } from './cluster.ts';
import { recover } from './journal-fixtures.ts';

const protocols: [string, AnyCommitProtocol][] = [
  ['two-phase commit', twoPhaseCommit()],
  ['three-phase commit', threePhaseCommit()],
  ['Paxos Commit', paxosCommit({ acceptors: ['a', 'b', 'c'] })],
];

/** Crashes all nodes with transactions at every stage: a transaction starts every 0.5 ms, and a message takes 1 ms. */
async function crashUnderLoad(protocol: AnyCommitProtocol): Promise<Cluster> {
  const cluster = new Cluster();
  const nodes = await Promise.all(['a', 'b', 'c', 'reader'].map((id) => cluster.open(id, { protocol })));
  cluster.ledgers.reader!.vote = 'read-only';
  for (let i = 0; i < 24; i++) {
    nodes[0]!.commit(`t${i}`, i % 3 === 0 ? ['b'] : ['a', 'b', 'c', 'reader']).catch(() => {});
    await cluster.clock.run(0.5);
  }
  for (const node of nodes) await cluster.crash(node);
  return cluster;
}

describe.each(protocols)('the journal of %s', (_, protocol) => {
  it('restores the same state from a checkpoint as from replaying all records', async () => {
    const { journals } = await crashUnderLoad(protocol);
    for (const [id, journal] of Object.entries(journals)) {
      const { state } = await recover(journal, protocol, id);
      const restored = protocol.initialState(id);
      for (const record of protocol.recordsOf(state)) protocol.replay(restored, protocol.parseRecord(record));
      expect(restored).toEqual(state);
    }
  });

  it('cannot be recovered by a different protocol', async () => {
    const { journals } = await crashUnderLoad(protocol);
    const other = { ...protocols.find(([, one]) => one !== protocol)![1], name: protocol.name };
    await expect(recover(journals.b!, other, 'b')).rejects.toMatchObject({ code: 'malformed' });
  });
});

it('the record of a manually settled transaction survives a checkpoint and a restart', async () => {
  const [protocol, store] = [twoPhaseCommit(), new MemoryStore()];
  const journal = new MemoryJournal({ store });
  const checkpoint = vi.spyOn(journal, 'checkpoint');
  const { opened } = await recover(journal, protocol, 'a');
  const settlement = { transaction: 't', settled: 'aborted', reason: 'stuck', at: 1, decided: 'committed' } as const;
  await opened.addSettlement(settlement);
  const filler = { ...settlement, type: 'settlement', transaction: 'u', reason: 'x'.repeat(1000) } as const;
  while (checkpoint.mock.calls.length === 0) await opened.append(Array.from({ length: 500 }, () => filler));
  await checkpoint.mock.results[0]!.value;
  await journal.close();
  const again = await recover(new MemoryJournal({ store }), protocol, 'a');
  expect(again.opened.settlements.get('t')).toEqual(settlement);
});

it('a checkpoint keeps a commit that finishes while the checkpoint is written', async () => {
  const [protocol, journal]: [AnyCommitProtocol, MemoryJournal] = [twoPhaseCommit(), new MemoryJournal()];
  const checkpoint = vi.spyOn(journal, 'checkpoint').mockImplementation(() => new Promise(() => {}));
  const { opened, state } = await recover(journal, protocol, 'a');
  const end = (transaction: string) => protocol.replay(state, { type: 'ended', transaction, attempt: 1 });
  for (let i = 0; i < 1000; i++) end(`t${i}`.padEnd(128, '-'));
  protocol.replay(state, { type: 'decided', transaction: 'finishing', attempt: 1, participants: ['b'] });
  while (checkpoint.mock.calls.length === 0) await opened.append([new Uint8Array(500_000)]);
  const chunks: Uint8Array[] = [];
  for await (const chunk of checkpoint.mock.calls[0]![1]) if (chunks.push(chunk) === 1) end('finishing');
  expect(chunks.length).toBeGreaterThan(1);
  expect(Buffer.concat(chunks).includes('finishing')).toBe(true);
});

import { expect, it, vi } from 'vitest';
import { ClosedError } from '../../../src/core/errors.ts';
import { OptionGuard } from '../../../src/host/driver/option-guard.ts';
import { replayGroup } from '../../../src/host/driver/replay-group.ts';
import { compactDecision } from '../../../src/paxos/single-decree/journal.ts';
import { PaxosNode, type PaxosNodeOptions } from '../../../src/paxos/single-decree/node.ts';
import { decodeRecord } from '../../../src/paxos/single-decree/record-codec.ts';
import { initialPaxosState, replayPaxos, type PaxosState } from '../../../src/paxos/single-decree/state.ts';
import { MemoryJournal } from '../../../src/storage/memory.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { MemoryNetwork } from '../../../src/transport/memory.ts';

const [X, Y] = [Uint8Array.of(1), Uint8Array.of(2)];

/** A journal that wants a checkpoint after every decision. */
const compactingJournal = () => Object.assign(new MemoryJournal(), { claimFinalCheckpoint: () => true });

async function decide(options: Partial<PaxosNodeOptions> & Pick<PaxosNodeOptions, 'journal'>): Promise<PaxosNode> {
  const transport = new MemoryNetwork().transport('a');
  const node = await PaxosNode.open({ transport, members: { a: null }, ...options });
  await node.propose(X);
  return node;
}

it.each([
  ['reports a failed checkpoint to `onError`', new Error('no space'), true],
  ['does not report a checkpoint that a closed journal rejects', new ClosedError('The journal'), false],
])('a PaxosNode %s', async (_, error, isReported) => {
  const [journal, onError] = [compactingJournal(), vi.fn()];
  journal.checkpoint = () => Promise.reject(error);
  await (await decide({ journal, onError })).close();
  expect(onError.mock.calls).toEqual(isReported ? [[error]] : []);
});

it('a PaxosNode neither writes a checkpoint nor reports an error if the journal requests no checkpoint', async () => {
  const [journal, onError] = [new MemoryJournal(), vi.fn()];
  await (await decide({ journal, onError })).close();
  expect([await journal.readCheckpoint('paxos', 0, 1), onError.mock.calls]).toEqual([null, []]);
});

it('`PaxosNode.close` waits for the checkpoint of the decision', async () => {
  const [journal, written, closed] = [compactingJournal(), Promise.withResolvers<void>(), vi.fn()];
  journal.checkpoint = () => written.promise;
  const closing = (await decide({ journal })).close().then(closed);
  await new VirtualClock().run(1);
  expect(closed).not.toHaveBeenCalled();
  written.resolve();
  await closing;
});

it('a PaxosNode appends nothing after the checkpoint of the decision', async () => {
  const journal = compactingJournal();
  const [append, checkpoint] = [vi.spyOn(journal, 'append'), vi.spyOn(journal, 'checkpoint')];
  await (await decide({ journal })).close();
  expect(checkpoint.mock.invocationCallOrder[0]).toBeGreaterThan(append.mock.invocationCallOrder.at(-1)!);
});

it('a PaxosNode refuses changed members after the checkpoint of the decision', async () => {
  const journal = compactingJournal();
  await (await decide({ journal })).close();
  await expect(decide({ journal, members: { a: null, b: null } })).rejects.toMatchObject({ code: 'journal-mismatch' });
});

const ballot = (round: number) => ({ round, proposer: 'b' });

it.each<[string, Partial<PaxosState>]>([
  ['was never admitted', {}],
  ['knows the journals of its peers', { acquaintances: { b: 'journal of b', c: 'journal of c' } }],
  [
    'promised after its vote',
    { admitted: true, acceptor: { promised: ballot(2), accepted: { ballot: ballot(1), value: Y } } },
  ],
])('`compactDecision` keeps the state of a node that %s', async (_, fields) => {
  const [journal, replayed] = [compactingJournal(), initialPaxosState({ id: 'a' })];
  const state = { ...initialPaxosState({ id: 'a' }), identity: 'journal of a', chosen: X, ...fields };
  const guard = new OptionGuard({ transport: new MemoryNetwork().transport('a') });
  await compactDecision(journal, 'g', state, guard);
  await replayGroup(journal, 'g', (record) => replayPaxos(replayed, decodeRecord(record)));
  expect(replayed).toEqual(state);
});

it('a PaxosNode writes the checkpoint when it learns the decision in the same turn as it votes', async () => {
  const [journal, network] = [compactingJournal(), new MemoryNetwork()];
  const peer = network.transport('b').channel('paxos');
  const members = { a: null, b: null };
  const node = await PaxosNode.open({ transport: network.transport('a'), journal, members, newCluster: true });
  peer.send('a', { type: 'accept', ballot: ballot(1), value: X });
  peer.send('a', { type: 'chosen', value: X });
  await node.learn();
  await node.close();
  expect(await journal.readCheckpoint('paxos', 0, 1)).not.toBeNull();
});

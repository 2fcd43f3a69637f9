import { describe, expect, it } from 'vitest';
import type { RegisterItems } from '../../../src/paxos/register/messages.ts';
import { ballot, ScriptedNode } from './script.ts';

/** Deletes a register with the help of `b`; `c` has not answered yet. */
function startDeletion(undecided = false): { node: ScriptedNode; proposal: RegisterItems['accept'] } {
  const node = new ScriptedNode();
  node.completeChange('k', 'add', 1);
  node.takeOutputs();
  const id = node.delete('k');
  const proposal = node.items('accept')[0]!;
  node.stored();
  node.receive('b', 'accepted', { key: 'k', ballot: proposal.ballot, undecided });
  expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: null }]);
  return { node, proposal };
}

const completeDeletion = (node: ScriptedNode, { ballot }: RegisterItems['accept']): void =>
  node.receive('c', 'accepted', { key: 'k', ballot, undecided: false });

describe('a deleted register', () => {
  it('is garbage-collected only once all members have accepted the deletion', () => {
    const { node, proposal } = startDeletion();
    expect(node.items('collect')).toEqual([]);
    expect(node.register('k')).toMatchObject({ value: null });
    completeDeletion(node, proposal);
    expect(node.items('collect')).toEqual([{ key: 'k', ballot: proposal.ballot }]);
    expect(node.register('k')).toBeUndefined();
    expect(node.machine.state().fastPaths).toEqual({});
    expect(new ScriptedNode({ records: node.records }).register('k')).toBeUndefined();
  });

  it('is not resurrected by a delayed message', () => {
    const { node, proposal } = startDeletion();
    completeDeletion(node, proposal);
    const late = { key: 'k', ballot: ballot(proposal.ballot.round - 1, 'b') };
    node.receive('b', 'accept', { ...late, value: 1, applied: {}, next: null });
    node.receive('b', 'prepare', late);
    expect(node.items('refused')).toHaveLength(2);
    expect(node.register('k')).toBeUndefined();
  });

  it('leaves no state on a node that changed it before another node deleted it', () => {
    const node = new ScriptedNode();
    node.completeChange('k', 'add', 1);
    node.receive('b', 'accept', { key: 'k', ballot: ballot(9, 'b'), value: null, applied: {}, next: null });
    expect(Object.keys(node.machine.state().fastPaths)).toEqual(['k']);
    node.receive('b', 'collect', { key: 'k', ballot: ballot(9, 'b') });
    const { fastPaths, rounds, registers } = node.machine.state();
    expect({ fastPaths, rounds, registers }).toEqual({ fastPaths: {}, rounds: {}, registers: {} });
  });

  it('can be created again', () => {
    const { node, proposal } = startDeletion();
    completeDeletion(node, proposal);
    node.completeChange('k', 'add', 5);
    expect(node.takeOutputs()).toMatchObject([{ type: 'done', value: 5 }]);
  });

  it('keeps its tombstone while any member has an undecided change to the register', () => {
    const { node, proposal } = startDeletion(true);
    completeDeletion(node, proposal);
    expect(node.items('collect')).toEqual([]);
  });

  it('keeps its tombstone if the last `accepted` reply has the `undecided` flag', () => {
    const { node, proposal } = startDeletion();
    node.receive('c', 'accepted', { key: 'k', ballot: proposal.ballot, undecided: true });
    expect(node.items('collect')).toEqual([]);
  });

  it('is garbage-collected despite a late `undecided` reply to an earlier ballot', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const { ballot: changed } = node.completePrepare();
    node.delete('k');
    node.stored();
    node.receive('b', 'accepted', { key: 'k', ballot: changed, undecided: true });
    const [proposal] = node.items('accept');
    for (const from of ['b', 'c']) node.completeAccept(proposal!, from);
    expect(node.items('collect')).toHaveLength(1);
  });

  it('still refuses ballots below its last promise after garbage collection', () => {
    const node = new ScriptedNode();
    node.receive('b', 'accept', { key: 'k', ballot: ballot(3, 'b'), value: null, applied: {}, next: null });
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(9, 'c') });
    node.receive('b', 'collect', { key: 'k', ballot: ballot(3, 'b') });
    node.receive('b', 'prepare', { key: 'k', ballot: ballot(8, 'b') });
    expect(node.items('refused')).toMatchObject([{ promised: ballot(9, 'c') }]);
  });

  it('is not garbage-collected on a node that has not accepted the deletion', () => {
    const node = new ScriptedNode();
    node.receive('c', 'accept', { key: 'k', ballot: ballot(2, 'c'), value: 1, applied: {}, next: null });
    node.receive('b', 'collect', { key: 'k', ballot: ballot(3, 'b') });
    expect(node.register('k')).toMatchObject({ value: 1 });
  });

  it('is not garbage-collected on a node that has accepted a newer ballot', () => {
    const node = new ScriptedNode();
    node.receive('c', 'accept', { key: 'k', ballot: ballot(2, 'c'), value: null, applied: {}, next: null });
    node.receive('b', 'accept', { key: 'k', ballot: ballot(3, 'b'), value: null, applied: {}, next: null });
    node.receive('c', 'collect', { key: 'k', ballot: ballot(2, 'c') });
    expect(node.register('k')).toMatchObject({ accepted: ballot(3, 'b') });
    node.receive('b', 'collect', { key: 'k', ballot: ballot(3, 'b') });
    expect(node.register('k')).toBeUndefined();
  });

  it('is re-proposed periodically, so that members that missed the deletion learn of it', () => {
    const { node } = startDeletion();
    node.wake(20_000);
    expect(node.completePrepare({ value: null }).value).toBeNull();
  });

  it('is re-proposed on schedule even while other registers keep being deleted', () => {
    const node = new ScriptedNode({ collectEveryMs: 1000 });
    node.wake(2000);
    for (const key of ['k', 'l', 'm', 'n']) {
      node.receive('b', 'accept', { key, ballot: ballot(1, 'b'), value: null, applied: {}, next: null });
      node.wake(500);
    }
    expect(node.items('prepare').map(({ key }) => key)).toContain('k');
  });

  it('is re-proposed after a restart', () => {
    const { node } = startDeletion();
    const after = new ScriptedNode({ records: node.records });
    after.wake(20_000);
    expect(after.items('prepare')).toHaveLength(1);
  });

  it('leaves no state if the register never existed', () => {
    const node = new ScriptedNode();
    const id = node.delete('k');
    node.completePrepare();
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: null }]);
    node.wake(20_000);
    expect(node.machine.state().registerCount).toBe(0);
  });
});

describe("a refusal that names the proposer's own ballot", () => {
  it.each(['prepare', 'accept'])(
    'restarts the round if another key was garbage-collected before the `%s` arrived',
    (phase) => {
      const node = new ScriptedNode();
      const acceptor = new ScriptedNode({ id: 'c' });
      node.change('k', 'add', 1);
      const request = phase === 'accept' ? node.completePrepare() : node.items('prepare')[0]!;
      const deletion = { key: 'gone', ballot: ballot(9, 'a') };
      acceptor.receive('a', 'accept', { ...deletion, value: null, applied: {}, next: null });
      acceptor.receive('a', 'collect', deletion);
      acceptor.receive('a', 'value' in request ? 'accept' : 'prepare', request);
      node.receive('c', 'refused', acceptor.items('refused', 'a')[0]!);
      node.wake();
      expect(node.items('prepare')).toEqual([{ key: 'k', ballot: ballot(10, 'a') }]);
    },
  );

  it("is ignored if the acceptor received the round's `accept` before its `prepare`", () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const proposal = node.completePrepare();
    node.receive('c', 'refused', { key: 'k', ballot: proposal.ballot, promised: proposal.next! });
    node.wake();
    expect(node.items('prepare')).toEqual([]);
  });
});

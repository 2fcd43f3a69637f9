import { describe, expect, it } from 'vitest';
import { choose } from '../../../src/entries/quorum.ts';
import type { RegisterItems } from '../../../src/paxos/register/messages.ts';
import { ballot, ScriptedNode } from './script.ts';

const NOTHING = { accepted: null, value: null, applied: {} };
const SEVEN = { accepted: ballot(1, 'b'), value: 7, applied: { b: 1 } };

/** Starts a read on a node that has accepted either 7 or nothing, and returns the request that it sends. */
function startRead(has: 'seven' | 'nothing'): { node: ScriptedNode; id: number; about: RegisterItems['read'] } {
  const node = new ScriptedNode();
  if (has === 'seven') node.receive('b', 'accept', { key: 'k', ballot: ballot(1, 'b'), ...SEVEN, next: null });
  const id = node.read('k');
  const about = node.items('read')[0]!;
  node.stored();
  return { node, id, about };
}

describe('a read', () => {
  it('takes one round trip and writes nothing if a quorum has accepted the same value', () => {
    const { node, id, about } = startRead('seven');
    const { length } = node.records;
    node.receive('b', 'report', { ...about, ...SEVEN });
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 7 }]);
    expect(node.records).toHaveLength(length);
  });

  it('returns null for a missing register', () => {
    const { node, id, about } = startRead('nothing');
    node.receive('b', 'report', { ...about, ...NOTHING });
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: null }]);
  });

  it('writes back a possibly unchosen value before returning it, so later reads also see it', () => {
    const { node, id, about } = startRead('nothing');
    node.receive('b', 'report', { ...about, ...SEVEN });
    const proposal = node.completePrepare(SEVEN);
    expect(proposal).toMatchObject({ value: 7, applied: { b: 1 } });
    expect(node.takeOutputs()).toEqual([]);
    node.completeAccept(proposal);
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 7 }]);
  });

  it('times out if no peer replies', () => {
    const { node, id } = startRead('nothing');
    node.wake(10_000);
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason: 'timeout', cause: null }]);
  });
});

describe('a read with flexible quorums', () => {
  it('does not return a deleted value if the tombstone is collected between two reports', () => {
    const members = ['a', 'b', 'c', 'd'];
    const node = new ScriptedNode({
      members,
      quorums: { phase1: choose(3, ...members), phase2: choose(2, ...members) },
    });
    node.receive('b', 'accept', { key: 'k', ballot: ballot(1, 'b'), ...SEVEN, next: null });
    const id = node.read('k'); // c and d have already chosen the deletion
    const about = node.items('read')[0]!;
    node.stored();
    node.receive('b', 'report', { ...about, ...SEVEN });
    const deletion = { key: 'k', ballot: ballot(2, 'c') };
    node.receive('c', 'accept', { ...deletion, ...NOTHING, next: null });
    node.receive('c', 'collect', deletion);
    node.receive('c', 'report', { ...about, ...NOTHING });
    expect(node.takeOutputs()).toEqual([]);
    node.stored();
    const prepare = node.items('prepare')[0]!;
    for (const from of ['b', 'c']) node.receive(from, 'report', { ...prepare, ...NOTHING });
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: null }]);
  });
});

describe('a read while another node keeps changing the register', () => {
  /** Starts a read whose quorum reports round 20 of `b`. */
  function startContendedRead(): { node: ScriptedNode; id: number } {
    const { node, id, about } = startRead('seven');
    node.receive('b', 'report', { ...about, accepted: ballot(20, 'b'), value: 20, applied: {} });
    return { node, id };
  }

  /** Delivers proposals of `b`, whose values are their rounds. */
  function accept(node: ScriptedNode, ...rounds: number[]): void {
    for (const value of rounds)
      node.receive('b', 'accept', {
        key: 'k',
        ballot: ballot(value, 'b'),
        value,
        applied: {},
        next: ballot(value + 1, 'b'),
      });
  }

  it("returns a proposal's value once the proposer moves on to its next ballot", () => {
    const { node, id } = startContendedRead();
    accept(node, 20, 21);
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 20 }]);
  });

  it.each([
    { what: 'is older than the reports', rounds: [18, 19, 20] },
    { what: 'may not be chosen', rounds: [20, 22] },
  ])('ignores a proposal that $what', ({ rounds }) => {
    const { node } = startContendedRead();
    accept(node, ...rounds);
    expect(node.takeOutputs()).toEqual([]);
  });

  it('does not answer a later read from the reports of an earlier read', () => {
    const { node, id } = startContendedRead();
    node.read('k');
    accept(node, 20, 21, 22, 23);
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 20 }]);
  });
});

import { describe, expect, it } from 'vitest';
import { createFastPaxos, parseFastPaxosMessage, parsePaxosMessage } from '../../../src/entries/paxos/core.ts';
import { ballot, ScriptedNode, value } from '../single-decree/script.ts';

const members = ['a', 'b', 'c', 'd', 'e'];

/** A node that has sent its value, and has accepted it itself. */
function nodeAfterProposal(): ScriptedNode {
  const node = new ScriptedNode({ members, create: createFastPaxos });
  node.propose(1);
  node.stored();
  return node;
}

describe('Fast Paxos proposer', () => {
  it('broadcasts its value once its own acceptance is durable', () => {
    const message = { type: 'accept', ballot: null, value: value(1) };
    expect(nodeAfterProposal().sent()).toEqual(members.slice(1).map((to) => ({ to, message, after: 1 })));
  });

  it('needs four of five acceptors to choose a value, not just a majority', () => {
    const node = nodeAfterProposal();
    for (const from of ['b', 'c']) node.receive(from, { type: 'accepted', ballot: null });
    expect(node.outputs).toEqual([]);
    node.receive('d', { type: 'accepted', ballot: null });
    expect(node.outputs).toEqual([{ output: { type: 'chosen', value: value(1) }, after: 0 }]);
  });

  it('falls back to a classic ballot on a collision, and never reuses the fast round', () => {
    const node = nodeAfterProposal();
    node.sent();
    node.receive('b', { type: 'refused', ballot: null, promised: null });
    node.wake();
    expect(node.sent('prepare', 'b')).toMatchObject([{ message: { ballot: ballot(1, 'a') } }]);
    const restarted = new ScriptedNode({ members, create: createFastPaxos, records: nodeAfterProposal().records });
    restarted.propose(2);
    expect(restarted.sent('accept')).toEqual([]);
  });
});

it('the classic Paxos parser rejects fast-round messages', () => {
  const message = { type: 'accept', ballot: null, value: value(1) };
  expect([parseFastPaxosMessage(message), parsePaxosMessage(message)]).toEqual([message, undefined]);
});

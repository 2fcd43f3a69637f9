import { describe, expect, it } from 'vitest';
import type { PaxosRecord } from '../../../src/entries/paxos/core.ts';
import { ballot, ScriptedNode, value } from './script.ts';

const NEW_IDENTITY: PaxosRecord = { type: 'identity', identity: 'new', admitted: false };

describe('a node with a new journal', () => {
  it('neither votes nor proposes', () => {
    const node = new ScriptedNode({ records: [NEW_IDENTITY] });
    node.propose(1);
    node.receive('b', { type: 'prepare', ballot: ballot(1, 'b') });
    node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(2) });
    expect([node.sent(), node.records]).toEqual([[], [NEW_IDENTITY]]);
  });

  it('is admitted once all other members confirm its journal identity', () => {
    const node = new ScriptedNode({ records: [NEW_IDENTITY] });
    node.propose(1);
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'new' });
    expect(node.sent()).toEqual([]);
    node.receive('c', { type: 'inquiryReply', identity: 'new', known: 'new' });
    expect(node.sent('prepare')).toHaveLength(2);
    expect(node.records).toContainEqual({ type: 'identity', identity: 'new', admitted: true });
  });

  it('emits `denied` and sends nothing if a peer has recorded another journal identity for the node', () => {
    const node = new ScriptedNode({ records: [NEW_IDENTITY] });
    node.propose(1);
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'old' });
    node.receive('c', { type: 'inquiryReply', identity: 'new', known: 'new' });
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'new' });
    expect(node.outputs).toEqual([{ output: { type: 'denied', by: 'b' }, after: 0 }]);
    expect(node.sent()).toEqual([]);
  });

  it('still learns and forwards the chosen value after being denied', () => {
    const node = new ScriptedNode({ records: [NEW_IDENTITY] });
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'old' });
    node.receive('b', { type: 'chosen', value: value(3) });
    node.receive('c', { type: 'prepare', ballot: ballot(1, 'c') });
    expect(node.sent()).toMatchObject([{ to: 'c', message: { type: 'chosen', value: value(3) } }]);
  });

  it('ignores replies about an earlier journal identity', () => {
    const node = new ScriptedNode({ records: [NEW_IDENTITY] });
    for (const from of ['b', 'c']) node.receive(from, { type: 'inquiryReply', identity: 'old', known: 'old' });
    expect(node.machine.state().admitted).toBe(false);
  });

  it('abandons its ballot if a peer reports a different journal identity after admission', () => {
    const node = new ScriptedNode({ records: [{ ...NEW_IDENTITY, admitted: true }] });
    const mine = node.prepare(1);
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'old' });
    node.receive('c', { type: 'promise', ballot: mine, accepted: null });
    for (let i = 0; i < 5; i++) node.wake();
    expect(new Set(node.sent().map(({ message }) => message.type))).toEqual(new Set(['inquiry']));
    expect(node.records.at(-1)).toEqual(NEW_IDENTITY);
  });

  it('is admitted immediately as the only member', () => {
    const node = new ScriptedNode({ records: [NEW_IDENTITY], members: ['a'] });
    node.propose(1);
    for (let i = 0; i < 3; i++) node.stored();
    expect(node.outputs).toEqual([{ output: { type: 'chosen', value: value(1) }, after: 0 }]);
  });
});

describe('a node that receives an `inquiry`', () => {
  it('persists the first journal identity of each peer, and always replies with it', () => {
    const node = new ScriptedNode();
    node.receive('b', { type: 'inquiry', identity: 'first' });
    node.receive('b', { type: 'inquiry', identity: 'second' });
    expect(node.sent()).toEqual([
      { to: 'b', message: { type: 'inquiryReply', identity: 'first', known: 'first' }, after: 1 },
      { to: 'b', message: { type: 'inquiryReply', identity: 'second', known: 'first' }, after: 1 },
    ]);
    const restarted = new ScriptedNode({ records: node.records });
    restarted.receive('b', { type: 'inquiry', identity: 'second' });
    expect(restarted.sent()).toMatchObject([{ message: { known: 'first' } }]);
  });
});

describe('a node that has not learned the chosen value', () => {
  it('sends an `inquiry` to all peers periodically, and to any member that reconnects', () => {
    const node = new ScriptedNode({ inquiryMs: 300 });
    node.wake();
    expect([node.now, node.sent('inquiry').map(({ to }) => to)]).toEqual([300, ['b', 'c']]);
    node.input({ type: 'peer', id: 'c', up: true });
    node.input({ type: 'peer', id: 'c', up: false });
    node.input({ type: 'peer', id: 'stranger', up: true });
    expect(node.sent().map(({ to }) => to)).toEqual(['c']);
  });
});

it("a node with a new journal sends one `inquiry` back to a peer that has not confirmed the journal's identity", () => {
  const node = new ScriptedNode({ records: [NEW_IDENTITY] });
  node.receive('c', { type: 'inquiryReply', identity: 'new', known: 'new' });
  for (const from of ['b', 'b', 'c']) node.receive(from, { type: 'inquiry', identity: from });
  expect(node.sent('inquiry').map(({ to }) => to)).toEqual(['b']);
});

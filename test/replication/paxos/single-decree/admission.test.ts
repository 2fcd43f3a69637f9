import { describe, expect, it } from 'vitest';
import type { PaxosRecord } from '../../../../src/entries/paxos/core.js';
import { ballot, ScriptedNode, value } from './script.js';

const NEW: PaxosRecord = { type: 'identity', identity: 'new', admitted: false };

describe('a node with a new journal', () => {
  it('neither votes nor proposes', () => {
    const node = new ScriptedNode({ records: [NEW] });
    node.propose(1);
    node.receive('b', { type: 'prepare', ballot: ballot(1, 'b') });
    node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(2) });
    expect([node.sent(), node.records]).toEqual([[], [NEW]]);
  });

  it('takes part once every other member knows it by this journal', () => {
    const node = new ScriptedNode({ records: [NEW] });
    node.propose(1);
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'new' });
    expect(node.sent()).toEqual([]);
    node.receive('c', { type: 'inquiryReply', identity: 'new', known: 'new' });
    expect(node.sent('prepare')).toHaveLength(2);
    expect(node.records).toContainEqual({ type: 'identity', identity: 'new', admitted: true });
  });

  it('never does when one of them knows it by another one, and says so', () => {
    const node = new ScriptedNode({ records: [NEW] });
    node.propose(1);
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'old' });
    node.receive('c', { type: 'inquiryReply', identity: 'new', known: 'new' });
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'new' });
    expect(node.outputs).toEqual([{ output: { type: 'denied', by: 'b' }, after: 0 }]);
    expect(node.sent()).toEqual([]);
  });

  it('learns what is chosen all the same, and tells it', () => {
    const node = new ScriptedNode({ records: [NEW] });
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'old' });
    node.receive('b', { type: 'chosen', value: value(3) });
    node.receive('c', { type: 'prepare', ballot: ballot(1, 'c') });
    expect(node.sent()).toMatchObject([{ to: 'c', message: { type: 'chosen', value: value(3) } }]);
  });

  it('takes no notice of what was said of an earlier one', () => {
    const node = new ScriptedNode({ records: [NEW] });
    for (const from of ['b', 'c']) node.receive(from, { type: 'inquiryReply', identity: 'old', known: 'old' });
    expect(node.machine.state().admitted).toBe(false);
  });

  it('stops what it has begun when it was vouched for wrongly', () => {
    const node = new ScriptedNode({ records: [{ ...NEW, admitted: true }] });
    const mine = node.prepare(1);
    node.receive('b', { type: 'inquiryReply', identity: 'new', known: 'old' });
    node.receive('c', { type: 'promise', ballot: mine, accepted: null });
    for (let i = 0; i < 5; i++) node.wake();
    expect(new Set(node.sent().map(({ message }) => message.type))).toEqual(new Set(['inquiry']));
    expect(node.records.at(-1)).toEqual(NEW);
  });

  it('is alone in a decree of one, and takes part at once', () => {
    const node = new ScriptedNode({ records: [NEW], members: ['a'] });
    node.propose(1);
    for (let i = 0; i < 3; i++) node.stored();
    expect(node.outputs).toEqual([{ output: { type: 'chosen', value: value(1) }, after: 0 }]);
  });
});

describe('a node that is asked', () => {
  it('keeps the first journal of each other one durably, and answers with it', () => {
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

describe('a node that does not know what is chosen', () => {
  it('asks all others now and then, and whoever comes into reach', () => {
    const node = new ScriptedNode({ inquiryMs: 300 });
    node.wake();
    expect([node.now, node.sent('inquiry').map(({ to }) => to)]).toEqual([300, ['b', 'c']]);
    node.input({ type: 'peer', id: 'c', up: true });
    node.input({ type: 'peer', id: 'c', up: false });
    node.input({ type: 'peer', id: 'stranger', up: true });
    expect(node.sent().map(({ to }) => to)).toEqual(['c']);
  });
});

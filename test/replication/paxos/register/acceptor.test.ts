import { describe, expect, it } from 'vitest';
import type { RegisterItems } from '../../../../src/entries/paxos/core.js';
import { ballot, ScriptedNode } from './script.js';

const proposal = (round: number, proposer: string, value: unknown): RegisterItems['accept'] => {
  return { key: 'k', ballot: ballot(round, proposer), value, applied: { [proposer]: round }, next: null };
};

describe('an acceptor', () => {
  it('promises once that is durable, and tells what it has accepted', () => {
    const node = new ScriptedNode();
    node.receive('c', 'accept', proposal(1, 'c', 7));
    node.sent();
    const about = { key: 'k', ballot: ballot(2, 'b') };
    node.receive('b', 'prepare', about);
    const report = { ...about, accepted: ballot(1, 'c'), value: 7, applied: { c: 1 } };
    expect(node.sent()).toEqual([{ to: 'b', message: { type: 'report', items: [report] }, after: 2 }]);
    expect(node.records.at(-1)).toEqual({ type: 'promised', ...about });
  });

  it('accepts once that is durable', () => {
    const node = new ScriptedNode();
    node.receive('b', 'accept', proposal(1, 'b', 7));
    const items = [{ key: 'k', ballot: ballot(1, 'b'), undecided: false }];
    expect(node.sent()).toEqual([{ to: 'b', message: { type: 'accepted', items }, after: 1 }]);
  });

  it('promises the next ballot also if it has the value already, as after a recovery', () => {
    const node = new ScriptedNode();
    node.receive('b', 'accept', proposal(1, 'b', 7));
    node.sent();
    node.receive('b', 'accept', { ...proposal(1, 'b', 7), next: ballot(3, 'b') });
    expect(node.sent()).toMatchObject([{ message: { type: 'accepted' }, after: 2 }]);
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(2, 'c') });
    expect(node.sent()).toMatchObject([{ message: { type: 'refused' } }]);
  });

  it('takes nothing more while too much waits for its disk', () => {
    const node = new ScriptedNode({ maxUnstoredBytes: 1000 });
    const prepare = { key: 'k', ballot: ballot(2, 'b') };
    node.receive('b', 'accept', proposal(1, 'b', 'x'.repeat(1000)));
    node.receive('b', 'accept', { ...proposal(1, 'b', 7), key: 'l' });
    node.receive('b', 'prepare', prepare);
    expect([node.register('l'), node.register('k')?.promised]).toEqual([undefined, ballot(1, 'b')]);
    expect([node.items('accepted').length, node.items('report').length]).toEqual([1, 0]);
    node.stored();
    node.receive('b', 'accept', { ...proposal(1, 'b', 7), key: 'l' });
    node.receive('b', 'prepare', prepare);
    expect([node.items('accepted').length, node.items('report').length]).toEqual([1, 1]);
  });

  describe('whose disk is behind', () => {
    const accept = (key: string) => {
      const items = [{ ...proposal(1, 'b', 'x'.repeat(1000)), key }];
      return { type: 'message', from: 'b', message: { type: 'accept', items } } as const;
    };

    it('goes on when little enough waits, though not all is stored', () => {
      const node = new ScriptedNode({ maxUnstoredBytes: 2000 });
      node.input(accept('k'));
      node.input(accept('l'));
      node.input({ type: 'stored', upTo: 1 });
      node.input(accept('m'));
      expect(node.register('m')).toBeDefined();
    });

    it('counts all that one turn wrote until the last of that is stored', () => {
      const node = new ScriptedNode({ maxUnstoredBytes: 2000 });
      node.input(accept('k'), accept('l'));
      node.input({ type: 'stored', upTo: 1 });
      node.input(accept('m'));
      expect(node.register('m')).toBeUndefined();
    });
  });

  it('refuses both below a promise, and says which', () => {
    const node = new ScriptedNode();
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(3, 'c') });
    node.receive('b', 'prepare', { key: 'k', ballot: ballot(3, 'b') });
    node.receive('b', 'accept', proposal(2, 'b', 7));
    expect(node.items('refused')).toEqual([
      { key: 'k', ballot: ballot(3, 'b'), promised: ballot(3, 'c') },
      { key: 'k', ballot: ballot(2, 'b'), promised: ballot(3, 'c') },
    ]);
    expect(node.register('k')!.accepted).toBeNull();
  });

  it('accepts a ballot that it has not promised, when it is higher', () => {
    const node = new ScriptedNode();
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(3, 'c') });
    node.receive('b', 'accept', proposal(4, 'b', 7));
    expect(node.items('accepted')).toHaveLength(1);
  });

  it('by accepting promises to accept nothing lower', () => {
    const node = new ScriptedNode();
    node.receive('b', 'accept', proposal(4, 'b', 7));
    node.receive('c', 'accept', proposal(3, 'c', 8));
    expect(node.items('refused', 'c')).toHaveLength(1);
    expect(node.register('k')).toMatchObject({ accepted: ballot(4, 'b'), value: 7 });
  });

  it('promises the next ballot along with its acceptance', () => {
    const node = new ScriptedNode();
    node.receive('b', 'accept', { ...proposal(4, 'b', 7), next: ballot(5, 'b') });
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(4, 'c') });
    expect(node.items('refused', 'c')).toMatchObject([{ promised: ballot(5, 'b') }]);
  });

  it('says yes again when the same question comes again, and writes nothing', () => {
    const node = new ScriptedNode();
    for (let i = 0; i < 2; i++) node.receive('b', 'prepare', { key: 'k', ballot: ballot(4, 'b') });
    for (let i = 0; i < 2; i++) node.receive('b', 'accept', proposal(4, 'b', 7));
    expect(node.items('report')).toHaveLength(2);
    expect(node.items('accepted')).toHaveLength(2);
    expect(node.records).toHaveLength(3);
  });

  it('after a restart knows what it promised and what it accepted, which are two ballots', () => {
    const before = new ScriptedNode();
    before.receive('b', 'accept', proposal(4, 'b', 7));
    before.receive('c', 'prepare', { key: 'k', ballot: ballot(9, 'c') });
    const after = new ScriptedNode({ records: before.records });
    expect(after.register('k')).toEqual({
      promised: ballot(9, 'c'),
      accepted: ballot(4, 'b'),
      value: 7,
      applied: { b: 4 },
    });
  });

  it('hears neither strangers nor ballots of others', () => {
    const node = new ScriptedNode();
    node.receive('x', 'prepare', { key: 'k', ballot: ballot(1, 'x') });
    node.receive('b', 'prepare', { key: 'k', ballot: ballot(1, 'c') });
    expect(node.sent()).toEqual([]);
    expect(node.records).toHaveLength(1);
  });

  it('holds so many registers and no more', () => {
    const node = new ScriptedNode({ maxRegisters: 2 });
    for (const key of ['k', 'l', 'm']) node.receive('b', 'prepare', { key, ballot: ballot(1, 'b') });
    expect(node.items('report').map(({ key }) => key)).toEqual(['k', 'l']);
    const id = node.change('m', 'add', 1);
    expect(node.told()).toEqual([{ type: 'failed', id, reason: 'full', cause: null }]);
    node.change('l', 'add', 1);
    node.stored();
    expect(node.told()).toEqual([]);
    expect(node.items('prepare').map(({ key }) => key)).toEqual(['m', 'l']);
  });

  it('accepts nothing for a register that it has no room for', () => {
    const node = new ScriptedNode({ maxRegisters: 1 });
    for (const key of ['k', 'l']) node.receive('b', 'accept', { ...proposal(1, 'b', 7), key });
    expect(node.items('accepted').map(({ key }) => key)).toEqual(['k']);
  });

  it('says so when it cannot tell whether a change of its own is part of what it accepts', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.promised();
    node.receive('b', 'accept', proposal(4, 'b', 7));
    expect(node.items('accepted')).toMatchObject([{ undecided: true }]);
  });

  it('accepts no value that is too large', () => {
    const node = new ScriptedNode({ maxValueBytes: 50 });
    node.receive('b', 'accept', proposal(1, 'b', 'x'.repeat(46)));
    expect(node.sent()).toEqual([]);
    node.receive('b', 'accept', proposal(1, 'b', 'x'.repeat(45)));
    expect(node.items('accepted')).toHaveLength(1);
  });
});

import { describe, expect, it } from 'vitest';
import type { RegisterItems } from '../../../src/paxos/register/messages.ts';
import { ballot, ScriptedNode } from './script.ts';

const proposal = (round: number, proposer: string, value: unknown): RegisterItems['accept'] => {
  return { key: 'k', ballot: ballot(round, proposer), value, applied: { [proposer]: round }, next: null };
};

describe('register acceptor', () => {
  it('reports its accepted value once its promise is durable', () => {
    const node = new ScriptedNode();
    node.receive('c', 'accept', proposal(1, 'c', 7));
    node.sent();
    const about = { key: 'k', ballot: ballot(2, 'b') };
    node.receive('b', 'prepare', about);
    const report = { ...about, accepted: ballot(1, 'c'), value: 7, applied: { c: 1 } };
    expect(node.sent()).toEqual([{ to: 'b', message: { type: 'report', items: [report] }, after: 2 }]);
    expect(node.records.at(-1)).toEqual({ type: 'promised', ...about });
  });

  it('replies `accepted` once the value is durable', () => {
    const node = new ScriptedNode();
    node.receive('b', 'accept', proposal(1, 'b', 7));
    const items = [{ key: 'k', ballot: ballot(1, 'b'), undecided: false }];
    expect(node.sent()).toEqual([{ to: 'b', message: { type: 'accepted', items }, after: 1 }]);
  });

  it('promises the next ballot even if it already has the value, as after a recovery', () => {
    const node = new ScriptedNode();
    node.receive('b', 'accept', proposal(1, 'b', 7));
    node.sent();
    node.receive('b', 'accept', { ...proposal(1, 'b', 7), next: ballot(3, 'b') });
    expect(node.sent()).toMatchObject([{ message: { type: 'accepted' }, after: 2 }]);
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(2, 'c') });
    expect(node.sent()).toMatchObject([{ message: { type: 'refused' } }]);
  });

  it('ignores requests while unflushed writes exceed `maxUnstoredBytes`', () => {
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

  describe('with a lagging disk', () => {
    const accept = (key: string) => {
      const items = [{ ...proposal(1, 'b', 'x'.repeat(1000)), key }];
      return { type: 'message', from: 'b', message: { type: 'accept', items } } as const;
    };

    it('resumes once unflushed writes fall below the limit, before all are stored', () => {
      const node = new ScriptedNode({ maxUnstoredBytes: 2000 });
      node.input(accept('k'));
      node.input(accept('l'));
      node.input({ type: 'stored', upTo: 1 });
      node.input(accept('m'));
      expect(node.register('m')).toBeDefined();
    });

    it("counts a batch's writes as unflushed until the last of them is stored", () => {
      const node = new ScriptedNode({ maxUnstoredBytes: 2000 });
      node.input(accept('k'), accept('l'));
      node.input({ type: 'stored', upTo: 1 });
      node.input(accept('m'));
      expect(node.register('m')).toBeUndefined();
    });
  });

  it('refuses `prepare` and `accept` below its promise, and names the promised ballot', () => {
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

  it('accepts a ballot higher than its promise without a `prepare`', () => {
    const node = new ScriptedNode();
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(3, 'c') });
    node.receive('b', 'accept', proposal(4, 'b', 7));
    expect(node.items('accepted')).toHaveLength(1);
  });

  it('refuses ballots lower than a ballot it has accepted', () => {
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

  it('acknowledges a duplicate request without writing again', () => {
    const node = new ScriptedNode();
    for (let i = 0; i < 2; i++) node.receive('b', 'prepare', { key: 'k', ballot: ballot(4, 'b') });
    for (let i = 0; i < 2; i++) node.receive('b', 'accept', proposal(4, 'b', 7));
    expect(node.items('report')).toHaveLength(2);
    expect(node.items('accepted')).toHaveLength(2);
    expect(node.records).toHaveLength(3);
  });

  it('restores its promised and accepted ballots separately after a restart', () => {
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

  it('ignores non-members, and ballots whose proposer is not the sender', () => {
    const node = new ScriptedNode();
    node.receive('x', 'prepare', { key: 'k', ballot: ballot(1, 'x') });
    node.receive('b', 'prepare', { key: 'k', ballot: ballot(1, 'c') });
    expect(node.sent()).toEqual([]);
    expect(node.records).toHaveLength(1);
  });

  it('holds at most `maxRegisters` registers', () => {
    const node = new ScriptedNode({ maxRegisters: 2 });
    for (const key of ['k', 'l', 'm']) node.receive('b', 'prepare', { key, ballot: ballot(1, 'b') });
    expect(node.items('report').map(({ key }) => key)).toEqual(['k', 'l']);
    const id = node.change('m', 'add', 1);
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason: 'full', cause: null }]);
    node.change('l', 'add', 1);
    node.stored();
    expect(node.takeOutputs()).toEqual([]);
    expect(node.items('prepare').map(({ key }) => key)).toEqual(['m', 'l']);
  });

  it('ignores `accept` for a new register once `maxRegisters` is reached', () => {
    const node = new ScriptedNode({ maxRegisters: 1 });
    for (const key of ['k', 'l']) node.receive('b', 'accept', { ...proposal(1, 'b', 7), key });
    expect(node.items('accepted').map(({ key }) => key)).toEqual(['k']);
  });

  it('sets `undecided` in its `accepted` reply while a local change to the register is pending', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.completePrepare();
    node.receive('b', 'accept', proposal(4, 'b', 7));
    expect(node.items('accepted')).toMatchObject([{ undecided: true }]);
  });

  it('ignores a value larger than `maxValueBytes`', () => {
    const node = new ScriptedNode({ maxValueBytes: 50 });
    node.receive('b', 'accept', proposal(1, 'b', 'x'.repeat(46)));
    expect(node.sent()).toEqual([]);
    node.receive('b', 'accept', proposal(1, 'b', 'x'.repeat(45)));
    expect(node.items('accepted')).toHaveLength(1);
  });
});

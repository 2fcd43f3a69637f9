import { describe, expect, it } from 'vitest';
import { choose, DisjointQuorumsError } from '../../../src/entries/quorum.ts';
import { ballot, ADMITTED_IDENTITY, ScriptedNode, value } from './script.ts';

describe('a proposer', () => {
  it('broadcasts `prepare` only once its own promise is durable', () => {
    const node = new ScriptedNode();
    node.propose(1);
    const message = { type: 'prepare', ballot: ballot(1, 'a') };
    expect(node.sent()).toEqual([
      { to: 'b', message, after: 1 },
      { to: 'c', message, after: 1 },
    ]);
    expect(node.records.at(-1)).toEqual({ type: 'promised', ballot: ballot(1, 'a') });
  });

  it('counts its own promise only once it is durable', () => {
    const node = new ScriptedNode();
    node.propose(1);
    node.receive('b', { type: 'promise', ballot: node.ballot, accepted: null });
    expect(node.sent('accept')).toEqual([]);
    node.stored();
    expect(node.sent('accept')).toHaveLength(2);
  });

  it('never reuses a ballot after a restart', () => {
    const before = new ScriptedNode();
    before.prepare(1);
    const after = new ScriptedNode({ records: before.records });
    expect(after.prepare(2)).toEqual(ballot(2, 'a'));
  });

  it('proposes its own value when no promise reports another one', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'promise', ballot: mine, accepted: null });
    const message = { type: 'accept', ballot: mine, value: value(1) };
    expect(node.sent()).toEqual([
      { to: 'b', message, after: 0 },
      { to: 'c', message, after: 0 },
    ]);
  });

  it('proposes the value reported in a promise instead of its own', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'promise', ballot: mine, accepted: { ballot: ballot(1, 'A'), value: value(7) } });
    expect(node.sent('accept', 'b')).toMatchObject([{ message: { value: value(7) } }]);
  });

  it('ignores promises for its earlier ballots', () => {
    const node = new ScriptedNode();
    const earlier = node.prepare(1);
    node.wake();
    node.stored();
    expect(node.ballot).toEqual(ballot(2, 'a'));
    node.receive('b', { type: 'promise', ballot: earlier, accepted: null });
    expect(node.sent('accept')).toEqual([]);
  });

  it('keeps the first value when asked to propose twice', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.propose(2);
    node.receive('b', { type: 'promise', ballot: mine, accepted: null });
    expect(node.sent('accept', 'b')).toMatchObject([{ message: { value: value(1) } }]);
  });

  it('starts no new ballot while its disk is stalled', () => {
    const node = new ScriptedNode();
    node.propose(1);
    for (let i = 0; i < 100; i++) node.wake();
    expect(node.records.filter(({ type }) => type === 'promised')).toHaveLength(1);
    expect(node.machine.state().toSelf).toHaveLength(1);
  });

  it('gives up without busy-looping when ballots are exhausted', () => {
    const node = new ScriptedNode();
    const last = { round: Number.MAX_SAFE_INTEGER, proposer: 'b' };
    node.receive('b', { type: 'prepare', ballot: last });
    node.propose(1);
    expect(node.sent('prepare')).toEqual([]);
    expect(node.machine.wakeAt).toBeGreaterThan(node.now);
  });
});

describe('a proposer that is refused', () => {
  it("retries above the refusal's ballot after a random backoff", () => {
    const node = new ScriptedNode({ attemptMs: 100 });
    const mine = node.prepare(1);
    node.receive('b', { type: 'refused', ballot: mine, promised: ballot(8, 'b') });
    expect(node.machine.wakeAt).toBeLessThan(100);
    node.wake();
    expect(node.ballot).toEqual(ballot(9, 'a'));
  });

  it('retries above the highest reported ballot, not the latest', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'refused', ballot: mine, promised: ballot(8, 'b') });
    node.receive('c', { type: 'refused', ballot: mine, promised: ballot(3, 'c') });
    node.wake();
    expect(node.ballot).toEqual(ballot(9, 'a'));
  });

  it('still proceeds if the other members form a quorum', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'refused', ballot: mine, promised: ballot(8, 'b') });
    node.receive('c', { type: 'promise', ballot: mine, accepted: null });
    expect(node.sent('accept')).toHaveLength(2);
  });

  it('ignores refusals of earlier ballots', () => {
    const node = new ScriptedNode();
    const earlier = node.prepare(1);
    node.wake();
    const before = node.machine.wakeAt;
    node.receive('b', { type: 'refused', ballot: earlier, promised: ballot(8, 'b') });
    expect([node.machine.wakeAt, node.machine.state().attempt!.outbid]).toEqual([before, null]);
  });

  it('doubles its timeout on each attempt, up to 64 times `attemptMs`', () => {
    const node = new ScriptedNode({ attemptMs: 10, inquiryMs: 3_600_000 });
    const gaps = Array.from({ length: 9 }, (_, i) => {
      if (i === 0) node.propose(1);
      else node.wake();
      node.stored();
      return node.machine.state().timers.attempt - node.now;
    });
    expect(gaps).toEqual([10, 20, 40, 80, 160, 320, 640, 640, 640]);
  });

  it('backs off for a different delay than a competing node', () => {
    const wakes = ['a', 'b'].map((id) => {
      const node = new ScriptedNode({ id, records: [{ type: 'identity', identity: id, admitted: true }] });
      node.receive('c', { type: 'refused', ballot: node.prepare(1), promised: ballot(5, 'c') });
      return node.machine.wakeAt;
    });
    expect(wakes[0]).not.toBe(wakes[1]);
  });
});

describe('an acceptor', () => {
  it('sends a promise with its accepted value and ballot once the promise is durable', () => {
    const accepted = { ballot: ballot(1, 'b'), value: value(5) };
    const node = new ScriptedNode({ records: [ADMITTED_IDENTITY, { type: 'accepted', ...accepted }] });
    node.receive('c', { type: 'prepare', ballot: ballot(3, 'c') });
    const message = { type: 'promise', ballot: ballot(3, 'c'), accepted };
    expect(node.sent()).toEqual([{ to: 'c', message, after: 1 }]);
    expect(node.records.at(-1)).toEqual({ type: 'promised', ballot: ballot(3, 'c') });
  });

  it('replies `accepted` once the value is durable', () => {
    const node = new ScriptedNode();
    node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(5) });
    expect(node.sent()).toEqual([{ to: 'b', message: { type: 'accepted', ballot: ballot(1, 'b') }, after: 1 }]);
    expect(node.records.at(-1)).toEqual({ type: 'accepted', ballot: ballot(1, 'b'), value: value(5) });
  });

  it('includes its promised ballot in a refusal', () => {
    const node = new ScriptedNode();
    node.receive('c', { type: 'prepare', ballot: ballot(4, 'c') });
    node.sent();
    node.receive('b', { type: 'prepare', ballot: ballot(3, 'b') });
    node.receive('b', { type: 'accept', ballot: ballot(2, 'b'), value: value(1) });
    expect(node.sent().map(({ message }) => message)).toEqual([
      { type: 'refused', ballot: ballot(3, 'b'), promised: ballot(4, 'c') },
      { type: 'refused', ballot: ballot(2, 'b'), promised: ballot(4, 'c') },
    ]);
  });

  it('answers duplicate requests without writing again', () => {
    const node = new ScriptedNode();
    for (let i = 0; i < 3; i++) {
      node.receive('b', { type: 'prepare', ballot: ballot(1, 'b') });
      node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(1) });
    }
    expect([node.sent().length, node.records.length]).toEqual([6, 3]);
  });

  it('ignores non-members', () => {
    const node = new ScriptedNode();
    node.receive('stranger', { type: 'prepare', ballot: ballot(9, 'stranger') });
    expect([node.sent(), node.records]).toEqual([[], [ADMITTED_IDENTITY]]);
  });
});

describe('choosing a value', () => {
  /** A node that has its value accepted by itself and by `b`. */
  function decided(): ScriptedNode {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'promise', ballot: mine, accepted: null });
    node.stored();
    node.sent();
    node.receive('b', { type: 'accepted', ballot: mine });
    return node;
  }

  it('a value is chosen and broadcast once a quorum accepts it', () => {
    const node = decided();
    expect(node.outputs).toEqual([{ output: { type: 'chosen', value: value(1) }, after: 0 }]);
    expect(node.sent().map(({ to, message }) => [to, message])).toEqual([
      ['b', { type: 'chosen', value: value(1) }],
      ['c', { type: 'chosen', value: value(1) }],
    ]);
  });

  it('acceptances from different ballots do not choose a value', () => {
    const node = new ScriptedNode({ members: ['a', 'b', 'c', 'd', 'e'] });
    const earlier = node.prepare(1);
    for (const from of ['b', 'c']) node.receive(from, { type: 'promise', ballot: earlier, accepted: null });
    node.stored();
    node.receive('b', { type: 'accepted', ballot: earlier });
    node.wake();
    node.stored();
    const accepted = { ballot: earlier, value: value(1) };
    for (const from of ['b', 'c']) node.receive(from, { type: 'promise', ballot: node.ballot, accepted });
    node.stored();
    node.receive('c', { type: 'accepted', ballot: node.ballot });
    expect(node.outputs).toEqual([]);
    node.receive('b', { type: 'accepted', ballot: node.ballot });
    expect(node.outputs).toHaveLength(1);
  });

  it("the proposer's own acceptance counts only once it is durable", () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'promise', ballot: mine, accepted: null });
    node.receive('b', { type: 'accepted', ballot: mine });
    expect(node.outputs).toEqual([]);
    node.stored();
    expect(node.outputs).toHaveLength(1);
  });

  it('a node answers every later request with the chosen value, even after a restart', () => {
    const node = new ScriptedNode({ records: decided().records });
    node.receive('c', { type: 'prepare', ballot: ballot(7, 'c') });
    node.receive('c', { type: 'accept', ballot: ballot(7, 'c'), value: value(9) });
    node.receive('c', { type: 'inquiry', identity: 'any' });
    node.propose(9);
    const answer = { type: 'chosen', value: value(1) };
    expect(node.sent().map(({ message }) => message)).toEqual([answer, answer, answer]);
    expect(node.outputs).toEqual([{ output: answer, after: 0 }]);
  });

  it('a node sets no timers once it knows the chosen value', () => {
    const node = decided();
    expect(node.machine.wakeAt).toBe(Infinity);
    const restarted = new ScriptedNode({ records: node.records });
    expect(restarted.machine.wakeAt).toBe(Infinity);
  });

  it('an acceptor proposes its accepted value if it learns no outcome within `inquiryMs`', () => {
    const node = new ScriptedNode({ inquiryMs: 1000 });
    node.now = 600;
    node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(5) });
    node.stored();
    node.sent();
    node.wake();
    expect(node.now).toBe(1600); // the original proposer gets a full `inquiryMs`
    expect(node.sent('prepare', 'c')).toMatchObject([{ message: { ballot: ballot(2, 'a') } }]);
    expect(node.machine.state().wanted).toEqual(value(5));
  });
});

describe('quorums and options', () => {
  const members = ['a', 'b', 'c', 'd'];

  it('allows a smaller phase 2 quorum with a larger phase 1 quorum', () => {
    const quorums = { phase1: choose(3, ...members), phase2: choose(2, ...members) };
    const node = new ScriptedNode({ members, quorums });
    const mine = node.prepare(1);
    node.receive('b', { type: 'promise', ballot: mine, accepted: null });
    expect(node.sent('accept')).toEqual([]);
    node.receive('c', { type: 'promise', ballot: mine, accepted: null });
    expect(node.sent('accept')).toHaveLength(3);
    node.stored();
    node.receive('d', { type: 'accepted', ballot: mine });
    expect(node.outputs).toHaveLength(1);
  });

  it('rejects disjoint quorums', () => {
    const quorums = { phase1: choose(2, ...members), phase2: choose(2, ...members) };
    expect(() => new ScriptedNode({ members, quorums })).toThrow(DisjointQuorumsError);
  });

  it.each([
    [
      { quorums: { phase1: choose(1, 'x'), phase2: choose(1, 'x') } },
      'quorums is "x,x"; it must be built only from ids in members',
    ],
    [{ members: ['b', 'c'] }, 'members is "b,c"; it must be a list of at most 64 ids that includes a'],
    [{ members: ['a', 'a'] }, 'members is "a,a"; it must be a list without duplicates'],
    [{ attemptMs: 0 }, 'attemptMs is 0'],
    [{ inquiryMs: Infinity }, 'inquiryMs is Infinity'],
  ])('rejects the options %j', (options, message) => {
    expect(() => new ScriptedNode(options)).toThrow(message);
  });

  it('allows at most 64 members', () => {
    const many = (count: number): string[] => ['a', ...Array.from({ length: count - 1 }, (_, i) => `n${i}`)];
    expect(() => new ScriptedNode({ members: many(64) })).not.toThrow();
    expect(() => new ScriptedNode({ members: many(65) })).toThrow('at most 64');
  });
});

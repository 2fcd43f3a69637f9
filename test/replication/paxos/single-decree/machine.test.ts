import { describe, expect, it } from 'vitest';
import { choose, DisjointQuorumsError } from '../../../../src/entries/quorum.js';
import { ballot, KNOWN, ScriptedNode, value } from './script.js';

describe('a proposer', () => {
  it('asks all others for a promise, and only once its own is durable', () => {
    const node = new ScriptedNode();
    node.propose(1);
    const message = { type: 'prepare', ballot: ballot(1, 'a') };
    expect(node.sent()).toEqual([
      { to: 'b', message, after: 1 },
      { to: 'c', message, after: 1 },
    ]);
    expect(node.records.at(-1)).toEqual({ type: 'promised', ballot: ballot(1, 'a') });
  });

  it('counts its own promise no earlier than it is durable', () => {
    const node = new ScriptedNode();
    node.propose(1);
    node.receive('b', { type: 'promise', ballot: node.ballot, accepted: null });
    expect(node.sent('accept')).toEqual([]);
    node.stored();
    expect(node.sent('accept')).toHaveLength(2);
  });

  it('never uses a ballot again, whatever it has forgotten', () => {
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

  it('proposes what a promise reports, and not its own value', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'promise', ballot: mine, accepted: { ballot: ballot(1, 'A'), value: value(7) } });
    expect(node.sent('accept', 'b')).toMatchObject([{ message: { value: value(7) } }]);
  });

  it('does not count a promise of an earlier ballot of its own', () => {
    const node = new ScriptedNode();
    const earlier = node.prepare(1);
    node.wake();
    node.stored();
    expect(node.ballot).toEqual(ballot(2, 'a'));
    node.receive('b', { type: 'promise', ballot: earlier, accepted: null });
    expect(node.sent('accept')).toEqual([]);
  });

  it('is not told twice: the first value counts', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.propose(2);
    node.receive('b', { type: 'promise', ballot: mine, accepted: null });
    expect(node.sent('accept', 'b')).toMatchObject([{ message: { value: value(1) } }]);
  });

  it('begins no further ballot while its disk hangs', () => {
    const node = new ScriptedNode();
    node.propose(1);
    for (let i = 0; i < 100; i++) node.wake();
    expect(node.records.filter(({ type }) => type === 'promised')).toHaveLength(1);
    expect(node.machine.state().toSelf).toHaveLength(1);
  });

  it('gives up when there is no ballot left, and stays at rest', () => {
    const node = new ScriptedNode();
    const last = { round: Number.MAX_SAFE_INTEGER, proposer: 'b' };
    node.receive('b', { type: 'prepare', ballot: last });
    node.propose(1);
    expect(node.sent('prepare')).toEqual([]);
    expect(node.machine.wakeAt).toBeGreaterThan(node.now);
  });
});

describe('a proposer that is refused', () => {
  it('tries again above what the refusal tells, after a random part of its time', () => {
    const node = new ScriptedNode({ attemptMs: 100 });
    const mine = node.prepare(1);
    node.receive('b', { type: 'refused', ballot: mine, promised: ballot(8, 'b') });
    expect(node.machine.wakeAt).toBeLessThan(100);
    node.wake();
    expect(node.ballot).toEqual(ballot(9, 'a'));
  });

  it('tries again above the highest ballot that it was told, not the last', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'refused', ballot: mine, promised: ballot(8, 'b') });
    node.receive('c', { type: 'refused', ballot: mine, promised: ballot(3, 'c') });
    node.wake();
    expect(node.ballot).toEqual(ballot(9, 'a'));
  });

  it('still gets through with the others', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'refused', ballot: mine, promised: ballot(8, 'b') });
    node.receive('c', { type: 'promise', ballot: mine, accepted: null });
    expect(node.sent('accept')).toHaveLength(2);
  });

  it('takes no notice of refusals of earlier ballots', () => {
    const node = new ScriptedNode();
    const earlier = node.prepare(1);
    node.wake();
    const before = node.machine.wakeAt;
    node.receive('b', { type: 'refused', ballot: earlier, promised: ballot(8, 'b') });
    expect([node.machine.wakeAt, node.machine.state().attempt!.outbid]).toEqual([before, null]);
  });

  it('waits longer from attempt to attempt, up to 64 times as long', () => {
    const node = new ScriptedNode({ attemptMs: 10, inquiryMs: 3_600_000 });
    const gaps = Array.from({ length: 9 }, (_, i) => {
      if (i === 0) node.propose(1);
      else node.wake();
      node.stored();
      return node.machine.state().timers.attempt - node.now;
    });
    expect(gaps).toEqual([10, 20, 40, 80, 160, 320, 640, 640, 640]);
  });

  it('waits for another time than the node that outbids it', () => {
    const wakes = ['a', 'b'].map((id) => {
      const node = new ScriptedNode({ id, records: [{ type: 'identity', identity: id, admitted: true }] });
      node.receive('c', { type: 'refused', ballot: node.prepare(1), promised: ballot(5, 'c') });
      return node.machine.wakeAt;
    });
    expect(wakes[0]).not.toBe(wakes[1]);
  });
});

describe('an acceptor', () => {
  it('promises once that is durable, and tells what it has accepted in which ballot', () => {
    const accepted = { ballot: ballot(1, 'b'), value: value(5) };
    const node = new ScriptedNode({ records: [KNOWN, { type: 'accepted', ...accepted }] });
    node.receive('c', { type: 'prepare', ballot: ballot(3, 'c') });
    const message = { type: 'promise', ballot: ballot(3, 'c'), accepted };
    expect(node.sent()).toEqual([{ to: 'c', message, after: 1 }]);
    expect(node.records.at(-1)).toEqual({ type: 'promised', ballot: ballot(3, 'c') });
  });

  it('says that it has accepted once that is durable', () => {
    const node = new ScriptedNode();
    node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(5) });
    expect(node.sent()).toEqual([{ to: 'b', message: { type: 'accepted', ballot: ballot(1, 'b') }, after: 1 }]);
    expect(node.records.at(-1)).toEqual({ type: 'accepted', ballot: ballot(1, 'b'), value: value(5) });
  });

  it('tells in a refusal which ballot it has promised', () => {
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

  it('answers repeated questions again, without writing again', () => {
    const node = new ScriptedNode();
    for (let i = 0; i < 3; i++) {
      node.receive('b', { type: 'prepare', ballot: ballot(1, 'b') });
      node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(1) });
    }
    expect([node.sent().length, node.records.length]).toEqual([6, 3]);
  });

  it('hears members only', () => {
    const node = new ScriptedNode();
    node.receive('stranger', { type: 'prepare', ballot: ballot(9, 'stranger') });
    expect([node.sent(), node.records]).toEqual([[], [KNOWN]]);
  });
});

describe('a value', () => {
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

  it('is chosen when a quorum has accepted it, and all are told', () => {
    const node = decided();
    expect(node.outputs).toEqual([{ output: { type: 'chosen', value: value(1) }, after: 0 }]);
    expect(node.sent().map(({ to, message }) => [to, message])).toEqual([
      ['b', { type: 'chosen', value: value(1) }],
      ['c', { type: 'chosen', value: value(1) }],
    ]);
  });

  it('is not chosen by acceptances in several ballots', () => {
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

  it('is not chosen before the proposer itself has accepted it durably, if it takes that', () => {
    const node = new ScriptedNode();
    const mine = node.prepare(1);
    node.receive('b', { type: 'promise', ballot: mine, accepted: null });
    node.receive('b', { type: 'accepted', ballot: mine });
    expect(node.outputs).toEqual([]);
    node.stored();
    expect(node.outputs).toHaveLength(1);
  });

  it('is the answer to every question from then on, also after a restart', () => {
    const node = new ScriptedNode({ records: decided().records });
    node.receive('c', { type: 'prepare', ballot: ballot(7, 'c') });
    node.receive('c', { type: 'accept', ballot: ballot(7, 'c'), value: value(9) });
    node.receive('c', { type: 'inquiry', identity: 'any' });
    node.propose(9);
    const answer = { type: 'chosen', value: value(1) };
    expect(node.sent().map(({ message }) => message)).toEqual([answer, answer, answer]);
    expect(node.outputs).toEqual([{ output: answer, after: 0 }]);
  });

  it('leaves nothing to do, once it is known', () => {
    const node = decided();
    expect(node.machine.wakeAt).toBe(Infinity);
    const restarted = new ScriptedNode({ records: node.records });
    expect(restarted.machine.wakeAt).toBe(Infinity);
  });

  it('that was accepted is proposed by whoever does not hear what came of it', () => {
    const node = new ScriptedNode({ inquiryMs: 1000 });
    node.now = 600;
    node.receive('b', { type: 'accept', ballot: ballot(1, 'b'), value: value(5) });
    node.stored();
    node.sent();
    node.wake();
    expect(node.now).toBe(1600); // its proposer has as long as that
    expect(node.sent('prepare', 'c')).toMatchObject([{ message: { ballot: ballot(2, 'a') } }]);
    expect(node.machine.state().wanted).toEqual(value(5));
  });
});

describe('the quorums', () => {
  const members = ['a', 'b', 'c', 'd'];

  it('may be smaller in phase 2, if they are larger in phase 1', () => {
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

  it('are refused when they do not meet', () => {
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
  ])('%j are refused', (options, message) => {
    expect(() => new ScriptedNode(options)).toThrow(message);
  });

  it('may have 64 members, and no more', () => {
    const many = (count: number): string[] => ['a', ...Array.from({ length: count - 1 }, (_, i) => `n${i}`)];
    expect(() => new ScriptedNode({ members: many(64) })).not.toThrow();
    expect(() => new ScriptedNode({ members: many(65) })).toThrow('at most 64');
  });
});

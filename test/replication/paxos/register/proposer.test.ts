import { describe, expect, it } from 'vitest';
import { choose, DisjointQuorumsError, flexible } from '../../../../src/entries/quorum.js';
import { ballot, changes, ScriptedNode } from './script.js';

const must = 'set must return the next value as plain data, or null to delete the register';

describe('a change', () => {
  it('asks all for a promise, once it is durable that the ballot may be in use', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const message = { type: 'prepare', items: [{ key: 'k', ballot: ballot(1, 'a') }] };
    expect(node.sent()).toEqual([
      { to: 'b', message, after: 1 },
      { to: 'c', message, after: 1 },
    ]);
    expect(node.records[1]).toMatchObject({ type: 'reserved', ballot: { proposer: 'a' } });
  });

  it('counts the promise of its own node no earlier than it is durable', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.receive('b', 'report', { key: 'k', ballot: ballot(1, 'a'), accepted: null, value: null, applied: {} });
    expect(node.items('accept')).toEqual([]);
    node.stored();
    expect(node.items('accept')).toHaveLength(1);
  });

  it('counts no other promise of its own node because one is durable', () => {
    const node = new ScriptedNode();
    for (const key of ['k', 'l']) node.change(key, 'add', 1);
    const asked = node.items('prepare');
    node.input({ type: 'stored', upTo: 2 }); // the reservation, and the promise for k
    for (const about of asked) node.receive('b', 'report', { ...about, accepted: null, value: null, applied: {} });
    expect(node.items('accept').map(({ key }) => key)).toEqual(['k']);
  });

  it('is made to what was accepted under the highest ballot that is reported', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.stored();
    const about = { key: 'k', ballot: ballot(1, 'a'), applied: {} };
    node.receive('b', 'report', { ...about, accepted: ballot(1, 'B'), value: 20 });
    expect(node.items('accept')).toMatchObject([{ value: 21 }]);

    const five = new ScriptedNode({ members: ['a', 'b', 'c', 'd', 'e'] });
    five.change('k', 'add', 1);
    five.stored();
    five.receive('b', 'report', { ...about, accepted: ballot(1, 'B'), value: 20 });
    five.receive('c', 'report', { ...about, accepted: ballot(1, 'A'), value: 10 });
    expect(five.items('accept')).toMatchObject([{ value: 21 }]);
  });

  it('never uses a ballot again, whatever the node has forgotten', () => {
    const before = new ScriptedNode();
    before.changed('k', 'add', 1);
    const used = before.machine.state().highest!.round;
    const after = new ScriptedNode({ records: before.records });
    after.change('k', 'add', 1);
    expect(after.items('prepare')[0]!.ballot.round).toBeGreaterThan(used);
  });

  it('reserves more ballots when it needs one above those, and waits until that is durable', () => {
    const node = new ScriptedNode();
    node.changed('k', 'add', 1);
    const { round } = node.machine.state().reserved!;
    node.receive('c', 'prepare', { key: 'l', ballot: ballot(round, 'c') });
    node.sent();
    node.change('m', 'add', 1);
    const after = node.records.findLastIndex(({ type }) => type === 'reserved'); // the first record was there before
    expect(after).toBeGreaterThan(1);
    expect(node.sent()[0]).toMatchObject({ message: { type: 'prepare' }, after });
  });

  it('begins above the ballot that its own node has promised along with an acceptance', () => {
    const node = new ScriptedNode();
    const about = { key: 'k', value: 7, applied: {} };
    node.receive('b', 'accept', { ...about, ballot: ballot(4, 'b'), next: ballot(5, 'b') });
    node.change('k', 'add', 1);
    expect(node.items('prepare')).toEqual([{ key: 'k', ballot: ballot(6, 'a') }]);
  });

  it('does not count what was answered to an earlier ballot', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.stored();
    const earlier = node.items('prepare')[0]!.ballot;
    node.receive('c', 'refused', { key: 'k', ballot: earlier, promised: ballot(7, 'c') });
    node.wake();
    node.stored();
    expect(node.items('prepare')).toEqual([{ key: 'k', ballot: ballot(8, 'a') }]);
    node.receive('b', 'report', { key: 'k', ballot: earlier, accepted: null, value: null, applied: {} });
    expect(node.items('accept')).toEqual([]);
  });

  it('is done when a quorum has accepted it, its own node included once that is durable', () => {
    const node = new ScriptedNode();
    const id = node.change('k', 'add', 1);
    const proposal = node.promised();
    node.receive('b', 'accepted', { key: 'k', ballot: proposal.ballot, undecided: false });
    expect(node.told()).toEqual([]);
    node.stored();
    expect(node.told()).toEqual([{ type: 'done', id, value: 1 }]);
  });

  it('is not done by acceptances of two ballots together', () => {
    const node = new ScriptedNode({ members: ['a', 'b', 'c', 'd', 'e'] });
    const id = node.change('k', 'add', 1);
    const about = { key: 'k', accepted: null, value: null, applied: {} };
    const vote = (round: number): void => {
      node.stored();
      for (const from of ['b', 'c']) node.receive(from, 'report', { ...about, ballot: ballot(round, 'a') });
    };
    vote(1);
    const [first] = node.items('accept');
    node.stored();
    node.receive('b', 'accepted', { key: 'k', ballot: first!.ballot, undecided: false });
    node.receive('e', 'refused', { key: 'k', ballot: first!.ballot, promised: ballot(9, 'e') });
    node.wake();
    vote(10);
    const [second] = node.items('accept');
    node.stored();
    node.receive('c', 'accepted', { key: 'k', ballot: second!.ballot, undecided: false });
    expect(node.told()).toEqual([]);
    node.receive('d', 'accepted', { key: 'k', ballot: second!.ballot, undecided: false });
    expect(node.told()).toEqual([{ type: 'done', id, value: 1 }]);
  });

  it('that fails leaves the value, which is accepted once more: nobody has changed it meanwhile', () => {
    const node = new ScriptedNode();
    node.changed('k', 'set', 5);
    node.told();
    const id = node.change('k', 'swap', [4, 6]);
    const [proposal] = node.items('accept');
    expect(proposal).toMatchObject({ value: 5 });
    expect(node.told()).toEqual([]);
    node.accepted(proposal!);
    expect(node.told()).toEqual([{ type: 'failed', id, reason: 'rejected', cause: 'it is 5' }]);
  });

  it.each([
    { name: 'unknown', argument: 1, reason: 'rejected', cause: 'there is no change function unknown' },
    { name: 'constructor', argument: 1, reason: 'rejected', cause: 'there is no change function constructor' },
    { name: 'set', argument: () => 1, reason: 'rejected', cause: `${must}; it returned a function` },
    { name: 'set', argument: NaN, reason: 'rejected', cause: `${must}; it returned NaN` },
    { name: 'set', argument: 'x'.repeat(100), reason: 'too-large', cause: null },
    { name: 'swap', argument: [1, 2], reason: 'rejected', cause: 'it is null' },
  ])('fails as $reason: $name($argument)', ({ name, argument, reason, cause }) => {
    const node = new ScriptedNode({ maxValueBytes: 104 });
    const id = node.change('k', name, argument);
    node.promised();
    expect(node.told()).toEqual([{ type: 'failed', id, reason, cause }]);
  });

  it('may be as large as the limit says', () => {
    const node = new ScriptedNode({ maxValueBytes: 104 });
    node.change('k', 'set', 'x'.repeat(99));
    expect(node.promised().value).toHaveLength(99);
  });
});

describe('the next change by the same node', () => {
  it('takes one round trip: the promise came with the acceptance', () => {
    const node = new ScriptedNode();
    node.changed('k', 'add', 1);
    node.sent();
    const id = node.change('k', 'add', 1);
    const [proposal] = node.items('accept');
    expect(node.sent()).toEqual([]);
    node.accepted(proposal!);
    expect(node.told()).toContainEqual({ type: 'done', id, value: 2 });
  });

  it('is made to what the one before it left, though it was asked for earlier', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const first = node.promised();
    const id = node.change('k', 'add', 1);
    node.accepted(first);
    node.told();
    node.accepted(node.items('accept')[0]!);
    expect(node.told()).toEqual([{ type: 'done', id, value: 2 }]);
  });

  it('has the room that the one before it took', () => {
    const node = new ScriptedNode({ maxPendingChanges: 1 });
    for (let i = 0; i < 3; i++) node.changed('k', 'add', 1);
    expect(node.told().map(({ type }) => type)).toEqual(['done', 'done', 'done']);
  });

  it('asks for promises again when this node has promised another one since', () => {
    const node = new ScriptedNode();
    node.changed('k', 'add', 1);
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(9, 'c') });
    node.sent();
    node.change('k', 'add', 1);
    expect(node.items('prepare')).toEqual([{ key: 'k', ballot: ballot(10, 'a') }]);
  });

  it('asks for promises again where fewer accepted than must promise', () => {
    const members = ['a', 'b', 'c'];
    const quorums = flexible({ phase1: choose(3, ...members), phase2: choose(1, ...members) });
    const node = new ScriptedNode({ quorums });
    node.change('k', 'add', 1);
    node.stored();
    for (const from of ['b', 'c']) {
      node.receive(from, 'report', { key: 'k', ballot: ballot(1, 'a'), accepted: null, value: null, applied: {} });
    }
    node.stored();
    expect(node.told()).toHaveLength(1);
    node.sent();
    node.change('k', 'add', 1);
    expect(node.items('prepare')).toHaveLength(1);
  });
});

describe('changes of one turn', () => {
  /** How many items the messages have. */
  const sizes = (node: ScriptedNode): number[] =>
    node.sent().map(({ message }) => ('items' in message ? message.items.length : 0));
  const change = (id: number, key: string) =>
    ({ type: 'command', command: { type: 'change', id, key, name: 'add', argument: 1, once: null } }) as const;

  it('of one register are made together', () => {
    const node = new ScriptedNode();
    node.input(change(1, 'k'), change(2, 'k'), change(3, 'k'));
    const proposal = node.promised();
    expect(proposal.value).toBe(3);
    node.accepted(proposal);
    expect(node.told()).toEqual([1, 2, 3].map((id) => ({ type: 'done', id, value: id })));
  });

  it('of many registers travel in one message', () => {
    const node = new ScriptedNode();
    node.input(...Array.from({ length: 100 }, (_, i) => change(i + 1, `k${i}`)));
    expect(sizes(node)).toEqual([100, 100]);
  });

  it('travel in several messages where one would be too large', () => {
    const node = new ScriptedNode({ maxMessageBytes: 1024 });
    node.input(change(1, 'k'), change(2, 'l'), change(3, 'm'));
    expect(sizes(node)).toEqual([2, 2, 1, 1]);
  });
});

describe('a refused proposer', () => {
  const refuse = (node: ScriptedNode): number => {
    const round = node.machine.state().highest!.round;
    node.receive('c', 'refused', { key: 'k', ballot: ballot(round, 'a'), promised: ballot(round, 'c') });
    return node.machine.state().timers['retry k']! - node.now;
  };

  it('waits for a time that is drawn, and up to twice as long after each refusal', () => {
    const longest = [0, 0, 0, 0];
    for (let seed = 0; seed < 200; seed++) {
      const node = new ScriptedNode({ seed, backOffMs: 8 });
      node.change('k', 'add', 1);
      node.stored();
      longest.forEach((most, i) => {
        longest[i] = Math.max(most, refuse(node));
        node.wake(longest[i] + 8 * 2 ** i); // beyond any drawn time
        node.stored();
      });
    }
    longest.forEach((most, i) => {
      expect(most).toBeLessThanOrEqual(8 * 2 ** i);
      expect(most).toBeGreaterThan(7 * 2 ** i);
    });
  });

  it('does not begin anew when a quorum promises all the same', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.stored();
    refuse(node);
    node.promised();
    expect(node.machine.state().timers).not.toHaveProperty('retry k');
  });

  it('does not begin anew when a quorum accepts all the same', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const proposal = node.promised();
    node.receive('c', 'refused', { key: 'k', ballot: proposal.ballot, promised: ballot(9, 'c') });
    node.accepted(proposal);
    expect(node.machine.state().timers).not.toHaveProperty('retry k');
  });

  it('waits no longer for the next change because of refusals of this one', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const proposal = node.promised();
    node.change('k', 'add', 1);
    node.receive('c', 'refused', { key: 'k', ballot: proposal.ballot, promised: ballot(9, 'c') });
    node.accepted(proposal);
    expect(node.machine.state().rounds.k).toMatchObject({ refusals: 0 });
  });

  it('goes on with all registers that were refused together in a few steps', () => {
    const node = new ScriptedNode({ backOffMs: 8 });
    const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);
    for (const key of keys) node.change(key, 'add', 1);
    node.stored();
    for (const { key, ballot: asked } of node.items('prepare')) {
      node.receive('c', 'refused', { key, ballot: asked, promised: ballot(500, 'c') });
    }
    let steps = 0;
    for (; node.machine.wakeAt <= 8; steps++) node.wake();
    expect(node.items('prepare')).toHaveLength(100);
    expect(steps).toBeLessThanOrEqual(8);
  });
});

describe('an unanswered question', () => {
  it('is repeated to those who have not answered', () => {
    const node = new ScriptedNode({ members: ['a', 'b', 'c', 'd', 'e'], repeatMs: 50 });
    node.change('k', 'add', 1);
    node.stored();
    node.receive('b', 'report', { key: 'k', ballot: ballot(1, 'a'), accepted: null, value: null, applied: {} });
    node.sent();
    node.wake(50);
    node.wake(50);
    expect(node.sent().map(({ to }) => to)).toEqual(['c', 'd', 'e']);
  });
});

describe('the timer of repetitions', () => {
  it('gives a question that was just asked its time, though the one before it was old', () => {
    const node = new ScriptedNode({ repeatMs: 50 });
    node.change('k', 'add', 1);
    node.wake(50);
    node.promised();
    node.wake(50);
    expect(node.items('accept')).toEqual([]);
  });

  it('rests while nothing is asked', () => {
    const node = new ScriptedNode({ repeatMs: 50 });
    node.changed('k', 'add', 1);
    node.wake(50);
    expect(node.machine.state().timers.repeat).toBe(Infinity);
  });
});

describe('options', () => {
  const members = ['a', 'b', 'c'];
  const phase = (size: number) => choose(size, ...members);

  it('refuse quorums that do not meet', () => {
    expect(() => flexible({ phase1: phase(1), phase2: phase(2) })).toThrow(DisjointQuorumsError);
    const forged = { phase1: phase(1), phase2: phase(2) } as never;
    expect(() => new ScriptedNode({ quorums: forged })).toThrow(DisjointQuorumsError);
  });

  it.each([
    { options: { id: 'x y' }, message: /^id is "x y"; it must be/ },
    {
      options: { members: ['b', 'c'] },
      message: /^members is "b,c"; it must be a list of at most 64 ids that includes a/,
    },
    { options: { members: ['a', 'a'] }, message: /^members is/ },
    {
      options: { quorums: flexible({ phase2: choose(1, 'a', 'z') }) },
      message: /^a member in quorums is "z"; it must be/,
    },
    { options: { changes: { add: 5 as never } }, message: /^changes.add is 5; it must be a function/ },
    { options: { changes }, message: null },
    { options: { maxRegisters: 0 }, message: /^maxRegisters is 0; it must be a whole number at least 1/ },
    { options: { maxClients: 1001 }, message: /^maxClients is 1001; it must be a whole number from 1 to 1000/ },
    { options: { seed: -1 }, message: /^seed is -1/ },
  ])('are checked: $options', ({ options, message }) => {
    const make = (): ScriptedNode => new ScriptedNode(options);
    if (message === null) expect(make).not.toThrow();
    else expect(make).toThrow(message);
  });
});

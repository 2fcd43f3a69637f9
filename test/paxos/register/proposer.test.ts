import { describe, expect, it } from 'vitest';
import { choose, DisjointQuorumsError, flexible } from '../../../src/entries/quorum.ts';
import { ballot, changes, ScriptedNode } from './script.ts';

const must = 'set must return the next value as plain data, or null to delete the register';

describe('a register change', () => {
  it('broadcasts `prepare` once the ballot reservation is durable', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const message = { type: 'prepare', items: [{ key: 'k', ballot: ballot(1, 'a') }] };
    expect(node.sent()).toEqual([
      { to: 'b', message, after: 1 },
      { to: 'c', message, after: 1 },
    ]);
    expect(node.records[1]).toMatchObject({ type: 'reserved', ballot: { proposer: 'a' } });
  });

  it('counts the local promise only once it is durable', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.receive('b', 'report', { key: 'k', ballot: ballot(1, 'a'), accepted: null, value: null, applied: {} });
    expect(node.items('accept')).toEqual([]);
    node.stored();
    expect(node.items('accept')).toHaveLength(1);
  });

  it("does not count a local promise when only another key's promise is durable", () => {
    const node = new ScriptedNode();
    for (const key of ['k', 'l']) node.change(key, 'add', 1);
    const asked = node.items('prepare');
    node.input({ type: 'stored', upTo: 2 }); // the reservation, and the promise for k
    for (const about of asked) node.receive('b', 'report', { ...about, accepted: null, value: null, applied: {} });
    expect(node.items('accept').map(({ key }) => key)).toEqual(['k']);
  });

  it('is applied to the value with the highest reported ballot', () => {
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

  it('never reuses a ballot after a restart', () => {
    const before = new ScriptedNode();
    before.completeChange('k', 'add', 1);
    const used = before.machine.state().highest!.round;
    const after = new ScriptedNode({ records: before.records });
    after.change('k', 'add', 1);
    expect(after.items('prepare')[0]!.ballot.round).toBeGreaterThan(used);
  });

  it('reserves more ballots when the reserved range runs out, and waits for that write', () => {
    const node = new ScriptedNode();
    node.completeChange('k', 'add', 1);
    const { round } = node.machine.state().reserved!;
    node.receive('c', 'prepare', { key: 'l', ballot: ballot(round, 'c') });
    node.sent();
    node.change('m', 'add', 1);
    const after = node.records.findLastIndex(({ type }) => type === 'reserved'); // the first record was there before
    expect(after).toBeGreaterThan(1);
    expect(node.sent()[0]).toMatchObject({ message: { type: 'prepare' }, after });
  });

  it('uses a ballot above the promise that was piggybacked on an `accept`', () => {
    const node = new ScriptedNode();
    const about = { key: 'k', value: 7, applied: {} };
    node.receive('b', 'accept', { ...about, ballot: ballot(4, 'b'), next: ballot(5, 'b') });
    node.change('k', 'add', 1);
    expect(node.items('prepare')).toEqual([{ key: 'k', ballot: ballot(6, 'a') }]);
  });

  it('ignores replies to an earlier ballot', () => {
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

  it('completes on a quorum of acceptances, counting the local acceptance only once durable', () => {
    const node = new ScriptedNode();
    const id = node.change('k', 'add', 1);
    const proposal = node.completePrepare();
    node.receive('b', 'accepted', { key: 'k', ballot: proposal.ballot, undecided: false });
    expect(node.takeOutputs()).toEqual([]);
    node.stored();
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 1 }]);
  });

  it('does not combine acceptances from two ballots into a quorum', () => {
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
    expect(node.takeOutputs()).toEqual([]);
    node.receive('d', 'accepted', { key: 'k', ballot: second!.ballot, undecided: false });
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 1 }]);
  });

  it('is reported as rejected only after a quorum accepts the unchanged value again', () => {
    const node = new ScriptedNode();
    node.completeChange('k', 'set', 5);
    node.takeOutputs();
    const id = node.change('k', 'swap', [4, 6]);
    const [proposal] = node.items('accept');
    expect(proposal).toMatchObject({ value: 5 });
    expect(node.takeOutputs()).toEqual([]);
    node.completeAccept(proposal!);
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason: 'rejected', cause: 'it is 5' }]);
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
    node.completePrepare();
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason, cause }]);
  });

  it('may set a value of exactly `maxValueBytes`', () => {
    const node = new ScriptedNode({ maxValueBytes: 104 });
    node.change('k', 'set', 'x'.repeat(99));
    expect(node.completePrepare().value).toHaveLength(99);
  });
});

describe('the next change by the same node', () => {
  it('takes one round trip, because the promise was piggybacked on the previous `accept`', () => {
    const node = new ScriptedNode();
    node.completeChange('k', 'add', 1);
    node.sent();
    const id = node.change('k', 'add', 1);
    const [proposal] = node.items('accept');
    expect(node.sent()).toEqual([]);
    node.completeAccept(proposal!);
    expect(node.takeOutputs()).toContainEqual({ type: 'done', id, value: 2 });
  });

  it("applies to the previous change's result, even if submitted while that was in flight", () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const first = node.completePrepare();
    const id = node.change('k', 'add', 1);
    node.completeAccept(first);
    node.takeOutputs();
    node.completeAccept(node.items('accept')[0]!);
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 2 }]);
  });

  it('reuses the `maxPendingChanges` slot of the completed change', () => {
    const node = new ScriptedNode({ maxPendingChanges: 1 });
    for (let i = 0; i < 3; i++) node.completeChange('k', 'add', 1);
    expect(node.takeOutputs().map(({ type }) => type)).toEqual(['done', 'done', 'done']);
  });

  it('repeats phase 1 if the node has since promised another proposer', () => {
    const node = new ScriptedNode();
    node.completeChange('k', 'add', 1);
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(9, 'c') });
    node.sent();
    node.change('k', 'add', 1);
    expect(node.items('prepare')).toEqual([{ key: 'k', ballot: ballot(10, 'a') }]);
  });

  it('repeats phase 1 if the previous acceptors do not form a phase 1 quorum', () => {
    const members = ['a', 'b', 'c'];
    const quorums = flexible({ phase1: choose(3, ...members), phase2: choose(1, ...members) });
    const node = new ScriptedNode({ quorums });
    node.change('k', 'add', 1);
    node.stored();
    for (const from of ['b', 'c']) {
      node.receive(from, 'report', { key: 'k', ballot: ballot(1, 'a'), accepted: null, value: null, applied: {} });
    }
    node.stored();
    expect(node.takeOutputs()).toHaveLength(1);
    node.sent();
    node.change('k', 'add', 1);
    expect(node.items('prepare')).toHaveLength(1);
  });
});

describe('batching of changes', () => {
  /** The number of items in each sent message. */
  const sizes = (node: ScriptedNode): number[] =>
    node.sent().map(({ message }) => ('items' in message ? message.items.length : 0));
  const change = (id: number, key: string) =>
    ({ type: 'command', command: { type: 'change', id, key, name: 'add', argument: 1, once: null } }) as const;

  it('combines changes to one register into one proposal', () => {
    const node = new ScriptedNode();
    node.input(change(1, 'k'), change(2, 'k'), change(3, 'k'));
    const proposal = node.completePrepare();
    expect(proposal.value).toBe(3);
    node.completeAccept(proposal);
    expect(node.takeOutputs()).toEqual([1, 2, 3].map((id) => ({ type: 'done', id, value: id })));
  });

  it('sends changes to many registers in one message', () => {
    const node = new ScriptedNode();
    node.input(...Array.from({ length: 100 }, (_, i) => change(i + 1, `k${i}`)));
    expect(sizes(node)).toEqual([100, 100]);
  });

  it('splits a batch that exceeds `maxMessageBytes` into several messages', () => {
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

  it('backs off for a random delay whose maximum doubles after each refusal', () => {
    const longest = [0, 0, 0, 0];
    for (let seed = 0; seed < 200; seed++) {
      const node = new ScriptedNode({ seed, backoffMs: 8 });
      node.change('k', 'add', 1);
      node.stored();
      longest.forEach((most, i) => {
        longest[i] = Math.max(most, refuse(node));
        node.wake(longest[i] + 8 * 2 ** i); // longer than any backoff
        node.stored();
      });
    }
    longest.forEach((most, i) => {
      expect(most).toBeLessThanOrEqual(8 * 2 ** i);
      expect(most).toBeGreaterThan(7 * 2 ** i);
    });
  });

  it('cancels the retry if a quorum promises anyway', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    node.stored();
    refuse(node);
    node.completePrepare();
    expect(node.machine.state().timers).not.toHaveProperty('retry k');
  });

  it('cancels the retry if a quorum accepts anyway', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const proposal = node.completePrepare();
    node.receive('c', 'refused', { key: 'k', ballot: proposal.ballot, promised: ballot(9, 'c') });
    node.completeAccept(proposal);
    expect(node.machine.state().timers).not.toHaveProperty('retry k');
  });

  it('resets its backoff for the next change', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1);
    const proposal = node.completePrepare();
    node.change('k', 'add', 1);
    node.receive('c', 'refused', { key: 'k', ballot: proposal.ballot, promised: ballot(9, 'c') });
    node.completeAccept(proposal);
    expect(node.machine.state().rounds.k).toMatchObject({ refusals: 0 });
  });

  it('retries many registers that were refused together in only a few wake-ups', () => {
    const node = new ScriptedNode({ backoffMs: 8 });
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

describe('an unanswered request', () => {
  it('is resent only to members that have not replied', () => {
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

describe('the resend timer', () => {
  it('restarts for `accept` instead of counting from the earlier `prepare`', () => {
    const node = new ScriptedNode({ repeatMs: 50 });
    node.change('k', 'add', 1);
    node.wake(50);
    node.completePrepare();
    node.wake(50);
    expect(node.items('accept')).toEqual([]);
  });

  it('stops while no request is pending', () => {
    const node = new ScriptedNode({ repeatMs: 50 });
    node.completeChange('k', 'add', 1);
    node.wake(50);
    expect(node.machine.state().timers.repeat).toBe(Infinity);
  });
});

describe('register options', () => {
  const members = ['a', 'b', 'c'];
  const phase = (size: number) => choose(size, ...members);

  it('rejects disjoint quorums', () => {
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
    { options: { changes }, message: null },
    { options: { maxRegisters: 0 }, message: /^maxRegisters is 0; it must be a whole number at least 1/ },
    { options: { maxClients: 1001 }, message: /^maxClients is 1001; it must be a whole number from 1 to 1000/ },
    { options: { seed: -1 }, message: /^seed is -1/ },
  ])('validates $options', ({ options, message }) => {
    const make = (): ScriptedNode => new ScriptedNode(options);
    if (message === null) expect(make).not.toThrow();
    else expect(make).toThrow(message);
  });
});

import { describe, expect, it } from 'vitest';
import { create, type BroadcastMessage } from 'quorate/clock/broadcast';
import { Group } from './group.ts';

const isValue = (message: BroadcastMessage): boolean => message.type === 'value';

describe('a causal broadcast', () => {
  it('delivers a reply after its causes, even if the reply arrives first', () => {
    const group = new Group(['a', 'b', 'c']);
    group.broadcast('a', 'a1');
    group.broadcast('a', 'a2');
    group.deliver((_, to) => to === 'b');
    group.broadcast('b', 'b1'); // with the vector [2, 1, 0]
    group.sent.reverse();
    group.deliver((_, to, message) => to === 'c' && isValue(message) && message.type === 'value' && message.number > 1);
    group.deliver((from, to) => from === 'b' && to === 'c');
    expect(group.values('c')).toEqual([]);
    group.deliver((_, to) => to === 'c');
    expect(group.values('c')).toEqual(['a1', 'a2', 'b1']);
  });

  it('delivers a value once, however often it arrives', () => {
    const group = new Group(['a', 'b']);
    group.broadcast('a', 'a1');
    const { message } = group.sent[0]!;
    group.deliver();
    for (let i = 0; i < 3; i++) group.step('b', { type: 'message', from: 'a', message });
    group.settle();
    expect(group.values('b')).toEqual(['a1']);
  });

  it('has no timers and no buffered values once all members have every value', () => {
    const group = new Group(['a', 'b', 'c']);
    group.broadcast('a', 'a1');
    group.settle();
    for (const machine of Object.values(group.machines)) {
      expect(machine.wakeAt).toBe(Infinity);
      const { kept, early, gaps } = machine.state();
      expect({ kept, early, gaps }).toEqual({ kept: {}, early: {}, gaps: {} });
    }
  });

  it('ignores the sequence numbers of non-members in a `seen` message', () => {
    const group = new Group(['a', 'b']);
    for (let i = 0; i < 100; i++) {
      const seen = { [`stranger${i}`]: 1, a: i };
      const message = { type: 'seen', seen, run: 0, knows: 0, first: 1, asks: false } as const;
      group.step('b', { type: 'message', from: 'a', message });
    }
    expect(group.machines['b']!.state().peers['a']!.known).toEqual({ a: 99 });
  });

  it('gets a lost value from another member when its sender is gone', () => {
    const group = new Group(['a', 'b', 'c']);
    group.broadcast('a', 'a1');
    group.deliver((_, to) => to === 'b');
    group.sent.length = 0; // the message to c is lost
    delete group.machines['a'];
    group.settle(1000);
    expect(group.values('c')).toEqual(['a1']);
  });

  it('retains a value until every member has received it', () => {
    const group = new Group(['a', 'b', 'c', 'd']);
    group.broadcast('a', 'a1');
    group.deliver((_, to) => to !== 'c');
    delete group.machines['a'];
    for (group.now = 5000; group.now < 6000; group.now += 200) {
      for (const id of ['b', 'd']) group.step(id, { type: 'wake' }); // b and d acknowledge the value to each other
      group.deliver((_, to) => to !== 'c');
      group.sent.length = 0; // c is cut off
    }
    group.settle(1000);
    expect(group.values('c')).toEqual(['a1']);
  });

  it('reports a value as lost and continues when no member has it', () => {
    const group = new Group(['a', 'b', 'c']);
    group.broadcast('a', 'a1');
    group.deliver((_, to) => to === 'b');
    group.broadcast('b', 'b1');
    group.sent.splice(0, group.sent.length, ...group.sent.filter(({ from }) => from === 'b'));
    delete group.machines['a'];
    group.deliver((from, to) => from === 'b' && to === 'c');
    delete group.machines['b'];
    group.settle(9000);
    expect(group.values('c')).toEqual([]);
    group.settle(2000);
    expect(group.values('c')).toEqual(['lost a', 'b1']);
  });

  it('stops waiting for the values of a removed member, and reports them as lost', () => {
    const group = new Group(['a', 'b', 'c']);
    group.broadcast('a', 'a1');
    group.deliver((_, to) => to === 'b');
    group.broadcast('b', 'b1');
    group.deliver((from, to) => from === 'b' && to === 'c');
    group.step('c', { type: 'command', command: { type: 'members', members: ['b', 'c'] } });
    expect(group.values('c')).toEqual(['lost a', 'b1']);
  });

  it('reports `resumed` and exchanges new values after a member restarts', () => {
    const group = new Group(['a', 'b']);
    group.broadcast('a', 'a1');
    group.settle();
    group.start('a', ['a', 'b'], 1000);
    group.settle();
    group.broadcast('a', 'a2');
    group.broadcast('b', 'b1');
    group.settle();
    expect(group.values('b')).toEqual(['a1', 'resumed a', 'a2']);
    expect(group.values('a')).toEqual(['b1']);
  });

  it('delivers values from a member that restarted after its clock was set back', () => {
    const ids = ['a', 'b', 'c'];
    const group = new Group(ids);
    group.start('a', ids, 1000);
    group.settle();
    group.broadcast('a', 'a1');
    group.settle();
    group.start('a', ids, 500);
    group.settle();
    group.broadcast('a', 'a2');
    group.broadcast('b', 'b1');
    group.settle();
    expect(group.values('a')).toEqual(['b1']);
    for (const id of ['b', 'c']) expect(group.values(id)).toEqual(expect.arrayContaining(['a1', 'a2']));
    expect(group.machines['a']!.state().run).toBe(1002);
  });

  it('delivers to a new member only the values sent after it joined', () => {
    const group = new Group(['a', 'b']);
    group.broadcast('a', 'a1');
    group.settle();
    group.start('c', ['a', 'b', 'c']);
    for (const id of ['a', 'b'])
      group.step(id, { type: 'command', command: { type: 'members', members: ['a', 'b', 'c'] } });
    group.broadcast('a', 'a2');
    group.settle();
    expect(group.values('c')).toEqual(['a2']);
    expect(group.values('b')).toEqual(['a1', 'a2']);
  });
});

it('a causal broadcast remembers 1000 former members, and forgets the oldest', () => {
  const group = new Group(['a', 'b', 'c']);
  const { seen } = group.machines['a']!.state();
  for (let i = 0; i < 999; i++) seen[`former${i}`] = 1;
  const remembered = [['a', 'c'], ['a']].map((members) => {
    group.step('a', { type: 'command', command: { type: 'members', members } });
    return ['a', 'b', 'c'].filter((id) => id in seen).join('');
  });
  expect(remembered).toEqual(['abc', 'ac']);
});

const value = { type: 'value', sender: 'a', number: 1, after: {}, value: null } as const;

it('a value relayed by a non-member is not delivered', () => {
  const group = new Group(['a', 'b']);
  group.step('b', { type: 'message', from: 'stranger', message: value });
  expect(group.values('b')).toEqual([]);
});

it('a machine resumes from saved state, and buffers at most `maxKept` out-of-order values', () => {
  const group = new Group(['a', 'b']);
  for (const text of ['1', '2', '3', '4', '5']) group.broadcast('a', text);
  group.sent.shift();
  const restore = (): unknown =>
    (group.machines['b'] = create({ maxKept: 2 }, structuredClone(group.machines['b']!.state())));
  restore();
  group.deliver();
  expect(group.machines['b']!.state().early['a']).toHaveLength(2);
  restore();
  group.settle();
  expect(group.values('b')).toEqual(['1', '2', '3', '4', '5']);
});

it('a second gap gets its own timeout before its values are reported as lost', () => {
  const group = new Group(['a', 'b']);
  for (const text of ['1', '2', '3', '4']) group.broadcast('a', text);
  const values = group.sent.splice(0);
  const arriveAndWait = (numbers: readonly number[], ms: number): void => {
    for (const number of numbers) group.step('b', { type: 'message', from: 'a', message: values[number - 1]!.message });
    group.now += ms;
    group.step('b', { type: 'wake' });
  };
  arriveAndWait([2, 4], 200);
  arriveAndWait([1], 10_000);
  arriveAndWait([3], 0);
  expect(group.values('b')).toEqual(['1', '2', '3', '4']);
});

it("a removed member's value is not delivered when another member relays it", () => {
  const group = new Group(['a', 'b', 'c']);
  group.step('b', { type: 'command', command: { type: 'members', members: ['b', 'c'] } });
  group.step('b', { type: 'message', from: 'c', message: value });
  expect(group.values('b')).toEqual([]);
});

it('a sender that exceeds `maxKept` can still retransmit its newest value', () => {
  const group = new Group(['a', 'b']);
  group.machines['a'] = create({ maxKept: 2 }, structuredClone(group.machines['a']!.state()));
  for (const text of ['1', '2', '3']) group.broadcast('a', text);
  group.sent.pop();
  group.deliver();
  group.step('a', { type: 'message', from: 'b', message: { type: 'missing', sender: 'a', first: 3, last: 3 } });
  group.deliver();
  expect(group.values('b')).toEqual(['1', '2', '3']);
});

it('a causal chain across three members is delivered as soon as its first value arrives', () => {
  const group = new Group(['a', 'b', 'c', 'd']);
  for (const id of 'abcabc') {
    group.broadcast(id, id);
    group.deliver((_, to) => to !== 'd');
  }
  group.sent.reverse();
  group.deliver();
  expect(group.values('d').join('')).toBe('abcabc');
});

it('lost values are all retransmitted in order, even if they exceed one batch', () => {
  const group = new Group(['a', 'b']);
  const texts = Array.from({ length: 250 }, (_, i) => String(i));
  for (const text of texts) group.broadcast('a', text);
  group.sent.length = 0;
  group.settle();
  expect(group.values('b')).toEqual(texts);
});

it('each abandoned gap is reported with its own count of lost values', () => {
  const group = new Group(['a', 'b']);
  for (const text of '1234567') group.broadcast('a', text);
  delete group.machines['a'];
  group.deliver((_, __, message) => message.type === 'value' && [4, 7].includes(message.number));
  group.sent.length = 0;
  group.settle(30_000);
  expect(group.outputs['b']).toMatchObject([{ count: 3 }, { value: '4' }, { count: 2 }, { value: '7' }]);
});

it('gives up values that their sender has dropped within a second, and still gets those that it keeps', () => {
  const group = new Group(['a', 'b']);
  for (let n = 1; n <= 1500; n++) group.broadcast('a', `${n}`);
  group.sent.length = 0;
  group.settle(3500);
  const values = group.values('b');
  expect([values[0], values[1], values.length]).toEqual(['lost a', '501', 1001]);
});

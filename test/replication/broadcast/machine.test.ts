import { describe, expect, it } from 'vitest';
import type { BroadcastMessage } from 'quorate/clock/broadcast';
import { Group } from './group.js';

const isValue = (message: BroadcastMessage): boolean => message.type === 'value';

describe('a causal broadcast', () => {
  it('delivers no answer before what it answers, in whatever order they arrive', () => {
    const group = new Group(['a', 'b', 'c']);
    group.say('a', 'a1');
    group.say('a', 'a2');
    group.pass((_, to) => to === 'b');
    group.say('b', 'b1'); // with the vector [2, 1, 0]
    group.sent.reverse();
    group.pass((_, to, message) => to === 'c' && isValue(message) && message.type === 'value' && message.number > 1);
    group.pass((from, to) => from === 'b' && to === 'c');
    expect(group.values('c')).toEqual([]);
    group.pass((_, to) => to === 'c');
    expect(group.values('c')).toEqual(['a1', 'a2', 'b1']);
  });

  it('delivers a value once, however often it arrives', () => {
    const group = new Group(['a', 'b']);
    group.say('a', 'a1');
    const { message } = group.sent[0]!;
    group.pass();
    for (let i = 0; i < 3; i++) group.step('b', { type: 'message', from: 'a', message });
    group.settle();
    expect(group.values('b')).toEqual(['a1']);
  });

  it('is silent, and keeps nothing, once all have everything', () => {
    const group = new Group(['a', 'b', 'c']);
    group.say('a', 'a1');
    group.settle();
    for (const machine of Object.values(group.machines)) {
      expect(machine.wakeAt).toBe(Infinity);
      const { kept, early, gaps } = machine.state();
      expect({ kept, early, gaps }).toEqual({ kept: {}, early: {}, gaps: {} });
    }
  });

  it('keeps only the numbers of members from what another one has seen', () => {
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
    group.say('a', 'a1');
    group.pass((_, to) => to === 'b');
    group.sent.length = 0; // the one to c is lost
    delete group.machines['a'];
    group.settle(1000);
    expect(group.values('c')).toEqual(['a1']);
  });

  it('keeps a value until the last member has it', () => {
    const group = new Group(['a', 'b', 'c', 'd']);
    group.say('a', 'a1');
    group.pass((_, to) => to !== 'c');
    delete group.machines['a'];
    for (group.now = 5000; group.now < 6000; group.now += 200) {
      for (const id of ['b', 'd']) group.step(id, { type: 'wake' }); // they tell each other that they have it
      group.pass((_, to) => to !== 'c');
      group.sent.length = 0; // c is cut off
    }
    group.settle(1000);
    expect(group.values('c')).toEqual(['a1']);
  });

  it('gives up a value that no member has, says so, and goes on', () => {
    const group = new Group(['a', 'b', 'c']);
    group.say('a', 'a1');
    group.pass((_, to) => to === 'b');
    group.say('b', 'b1');
    group.sent.splice(0, group.sent.length, ...group.sent.filter(({ from }) => from === 'b'));
    delete group.machines['a'];
    group.pass((from, to) => from === 'b' && to === 'c');
    delete group.machines['b'];
    group.settle(9000);
    expect(group.values('c')).toEqual([]);
    group.settle(2000);
    expect(group.values('c')).toEqual(['lost a', 'b1']);
  });

  it('waits no longer for a member that is removed, and says what it lost', () => {
    const group = new Group(['a', 'b', 'c']);
    group.say('a', 'a1');
    group.pass((_, to) => to === 'b');
    group.say('b', 'b1');
    group.pass((from, to) => from === 'b' && to === 'c');
    group.step('c', { type: 'command', command: { type: 'members', members: ['b', 'c'] } });
    expect(group.values('c')).toEqual(['lost a', 'b1']);
  });

  it('starts anew with a member that was restarted', () => {
    const group = new Group(['a', 'b']);
    group.say('a', 'a1');
    group.settle();
    group.start('a', ['a', 'b'], 1000);
    group.settle();
    group.say('a', 'a2');
    group.say('b', 'b1');
    group.settle();
    expect(group.values('b')).toEqual(['a1', 'resumed a', 'a2']);
    expect(group.values('a')).toEqual(['b1']);
  });

  it('hears a member that was restarted after its clock was set back', () => {
    const ids = ['a', 'b', 'c'];
    const group = new Group(ids);
    group.start('a', ids, 1000);
    group.settle();
    group.say('a', 'a1');
    group.settle();
    group.start('a', ids, 500);
    group.settle();
    group.say('a', 'a2');
    group.say('b', 'b1');
    group.settle();
    expect(group.values('a')).toEqual(['b1']);
    for (const id of ['b', 'c']) expect(group.values(id)).toEqual(expect.arrayContaining(['a1', 'a2']));
    expect(group.machines['a']!.state().run).toBe(1002);
  });

  it('gives a new member what is sent from then on', () => {
    const group = new Group(['a', 'b']);
    group.say('a', 'a1');
    group.settle();
    group.start('c', ['a', 'b', 'c']);
    for (const id of ['a', 'b'])
      group.step(id, { type: 'command', command: { type: 'members', members: ['a', 'b', 'c'] } });
    group.say('a', 'a2');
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

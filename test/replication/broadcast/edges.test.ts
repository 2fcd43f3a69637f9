import { expect, it } from 'vitest';
import { create, parseMessage } from 'quorate/clock/broadcast';
import { Group } from './group.js';

const value = { type: 'value', sender: 'a', number: 1, after: {}, value: null } as const;
const seen = { type: 'seen', seen: {}, run: 0, knows: 0, first: 1, asks: true };

it.each([
  null,
  { type: 'other' },
  ...[{ sender: 'a b' }, { number: -1 }, { after: { a: 0.5 } }].map((wrong) => ({ ...value, ...wrong })),
  ...[{ seen: [] }, { run: '1' }, { knows: -1 }, { first: 0 }, { asks: 1 }].map((wrong) => ({ ...seen, ...wrong })),
])('%j is not a message', (message) => expect(parseMessage(message)).toBeUndefined());

it('a value that comes from a stranger is not delivered', () => {
  const group = new Group(['a', 'b']);
  group.step('b', { type: 'message', from: 'stranger', message: value });
  expect(group.values('b')).toEqual([]);
});

it('a machine goes on from its state, and keeps no more than maxKept early values', () => {
  const group = new Group(['a', 'b']);
  for (const text of ['1', '2', '3', '4', '5']) group.say('a', text);
  group.sent.shift();
  const restore = (): unknown =>
    (group.machines['b'] = create({ maxKept: 2 }, structuredClone(group.machines['b']!.state())));
  restore();
  group.pass();
  expect(group.machines['b']!.state().early['a']).toHaveLength(2);
  restore();
  group.settle();
  expect(group.values('b')).toEqual(['1', '2', '3', '4', '5']);
});

const late = { type: 'seen', seen: { a: 0, b: 0 }, run: 0, knows: 0, first: 1, asks: false } as const;

it('a restarted member misses nothing for a late message of its former run', () => {
  const group = new Group(['a', 'b']);
  group.start('b', ['a', 'b'], 1000);
  group.settle();
  group.step('a', { type: 'message', from: 'b', message: late });
  group.say('a', 'lost at first');
  group.sent.pop();
  group.settle();
  expect(group.values('b')).toEqual(['lost at first']);
});

it('a restarted member does not begin where its former run was told to', () => {
  const group = new Group(['a', 'b']);
  group.say('a', 'old');
  group.settle();
  group.start('b', ['a', 'b'], 1000);
  group.step('b', { type: 'message', from: 'a', message: late });
  group.settle();
  group.say('a', 'new');
  group.settle();
  expect(group.values('b')).toEqual(['new']);
});

it('a second gap has its own time before it is given up', () => {
  const group = new Group(['a', 'b']);
  for (const text of ['1', '2', '3', '4']) group.say('a', text);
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

it('a member does not follow a number that leaves none for its values', () => {
  const group = new Group(['a', 'b']);
  group.step('a', { type: 'message', from: 'b', message: { ...late, knows: Number.MAX_SAFE_INTEGER } });
  group.say('a', 'next');
  expect(parseMessage(group.sent.at(-1)?.message)).toMatchObject({ value: 'next' });
});

it('a value of a removed member is not delivered when another one passes it on', () => {
  const group = new Group(['a', 'b', 'c']);
  group.step('b', { type: 'command', command: { type: 'members', members: ['b', 'c'] } });
  group.step('b', { type: 'message', from: 'c', message: value });
  expect(group.values('b')).toEqual([]);
});

it('a sender that has too many values to keep can still repeat the newest', () => {
  const group = new Group(['a', 'b']);
  group.machines['a'] = create({ maxKept: 2 }, structuredClone(group.machines['a']!.state()));
  for (const text of ['1', '2', '3']) group.say('a', text);
  group.sent.pop();
  group.pass();
  group.step('a', { type: 'message', from: 'b', message: { type: 'missing', sender: 'a', first: 3, last: 3 } });
  group.pass();
  expect(group.values('b')).toEqual(['1', '2', '3']);
});

it('a chain of answers through three members is delivered at once when its first value arrives', () => {
  const group = new Group(['a', 'b', 'c', 'd']);
  for (const id of 'abcabc') {
    group.say(id, id);
    group.pass((_, to) => to !== 'd');
  }
  group.sent.reverse();
  group.pass();
  expect(group.values('d').join('')).toBe('abcabc');
});

it('more lost values than one answer holds all arrive, in order', () => {
  const group = new Group(['a', 'b']);
  const texts = Array.from({ length: 250 }, (_, i) => String(i));
  for (const text of texts) group.say('a', text);
  group.sent.length = 0;
  group.settle();
  expect(group.values('b')).toEqual(texts);
});

it('each gap that is given up is reported with its own size', () => {
  const group = new Group(['a', 'b']);
  for (const text of '1234567') group.say('a', text);
  delete group.machines['a'];
  group.pass((_, __, message) => message.type === 'value' && [4, 7].includes(message.number));
  group.sent.length = 0;
  group.settle(30_000);
  expect(group.outputs['b']).toMatchObject([{ count: 3 }, { value: '4' }, { count: 2 }, { value: '7' }]);
});

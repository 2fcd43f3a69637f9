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

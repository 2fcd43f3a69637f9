import { expect, it } from 'vitest';
import { parseMessage } from '../../../src/replication/broadcast/messages.ts';

it.each([
  { type: 'missing', sender: 'a', first: 1, last: 2 },
  { type: 'value', sender: 'a', number: 1, after: { b: 1 }, value: null },
  { type: 'seen', seen: { a: 1 }, run: 0, knows: null, first: 1, asks: false },
])('`parseMessage` rejects a $type message with any field missing', (message) => {
  expect(parseMessage(message)).toEqual(message);
  for (const field of Object.keys(message)) {
    const others = Object.entries(message).filter(([name]) => name !== field);
    expect(parseMessage(Object.fromEntries(others)), field).toBeUndefined();
  }
});

const value = { type: 'value', sender: 'a', number: 1, after: {}, value: null } as const;

const seen = { type: 'seen', seen: {}, run: 0, knows: 0, first: 1, asks: true };

it.each([
  null,
  { type: 'other' },
  ...[{ sender: 'a b' }, { number: -1 }, { after: { a: 0.5 } }].map((wrong) => ({ ...value, ...wrong })),
  ...[{ seen: [] }, { run: '1' }, { knows: -1 }, { first: 0 }, { asks: 1 }].map((wrong) => ({ ...seen, ...wrong })),
])('`parseMessage` rejects %j', (message) => expect(parseMessage(message)).toBeUndefined());

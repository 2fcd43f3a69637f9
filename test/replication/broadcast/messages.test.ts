import { expect, it } from 'vitest';
import { parseMessage } from '../../../src/replication/broadcast/messages.js';

it.each([
  { type: 'missing', sender: 'a', first: 1, last: 2 },
  { type: 'value', sender: 'a', number: 1, after: { b: 1 }, value: null },
  { type: 'seen', seen: { a: 1 }, run: 0, knows: null, first: 1, asks: false },
])('a message of the type $type needs each of its fields', (message) => {
  expect(parseMessage(message)).toEqual(message);
  for (const field of Object.keys(message)) {
    const others = Object.entries(message).filter(([name]) => name !== field);
    expect(parseMessage(Object.fromEntries(others)), field).toBeUndefined();
  }
});

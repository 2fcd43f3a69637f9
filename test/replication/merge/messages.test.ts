import { expect, it } from 'vitest';
import { parseMergeMessage } from '../../../src/replication/merge/replica/messages.ts';

const bytes = Uint8Array.of(1);
const compare = { type: 'compare', context: bytes, ranges: bytes, run: 'a', members: 'a b' };

it.each([
  compare,
  { type: 'delta', delta: bytes, after: bytes },
  { type: 'part', transfer: 't', number: 0, isLast: false, delta: bytes, after: bytes },
  { type: 'fetch', context: bytes },
  { type: 'ranges', ranges: bytes },
  { type: 'ask', events: bytes },
])('a $type message is rejected if any field has the wrong type', (message) => {
  expect(parseMergeMessage(message)).toEqual(message);
  for (const field of Object.keys(message))
    expect(parseMergeMessage({ ...message, [field]: [1] }), field).toBeUndefined();
});

it.each([{ answers: [1, 1] }, { answers: ['a', '1'] }, { question: -1 }, { retirements: '1' }])(
  'a `compare` message is parsed with the invalid optional fields %j dropped',
  (fields) => {
    expect(parseMergeMessage({ ...compare, ...fields })).toEqual(compare);
  },
);

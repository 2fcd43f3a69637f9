import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseMessage, type ZabMessage } from '../../../src/entries/zab.ts';
import { message as raftMessage } from '../../raft/any-message.ts';

const examples: readonly ZabMessage[] = [
  { type: 'notification', round: 3, state: 'looking', leader: 'a', epoch: 2, index: 7 },
  { type: 'notification', round: 0, state: 'following', leader: 'a', epoch: 0, index: 0 },
  { type: 'notification', round: Number.MAX_SAFE_INTEGER, state: 'leading', leader: 'a', epoch: 2, index: 7 },
  { type: 'followerInfo', acceptedEpoch: 4 },
  { type: 'leaderInfo', newEpoch: 5, isHandover: false, epoch: 2, index: 7 },
  { type: 'ackEpoch', newEpoch: 5, epoch: 2, index: 7 },
  { type: 'observerInfo' },
];

const ALWAYS_INVALID: readonly unknown[] = [undefined, null, {}, [], -1, 1.5, NaN, Infinity, 2 ** 53, 1n, ''];
const INVALID_BY_TYPE: Readonly<Record<string, readonly unknown[]>> = {
  number: ['1', true],
  boolean: [0, 'true'],
  string: [1, true, 'x'.repeat(10_000)],
};

describe.each(examples)('parsing the message $type', (example) => {
  it('returns the message without unknown fields', () => {
    expect(parseMessage({ ...example, more: 1 })).toStrictEqual(example);
  });

  it('drops the message if any field is missing or invalid', () => {
    for (const [field, value] of Object.entries(example)) {
      for (const wrong of [...ALWAYS_INVALID, ...INVALID_BY_TYPE[typeof value]!]) {
        expect(parseMessage({ ...example, [field]: wrong }), field).toBeUndefined();
      }
    }
  });
});

describe('parseMessage', () => {
  it('drops a notification with an unknown state', () => {
    expect(parseMessage({ ...examples[0], state: 'observing' })).toBeUndefined();
  });

  it("accepts log replication messages, and drops Raft's vote messages", async () => {
    await fc.assert(
      fc.property(raftMessage, (message) => {
        expect(parseMessage(message)).toEqual(message.type.includes('Vote') ? undefined : message);
      }),
    );
  });

  it.each([undefined, null, 1, 'notification', [], { type: 'constructor' }, { type: '__proto__' }])(
    'refuses %o',
    (value) => expect(parseMessage(value)).toBeUndefined(),
  );
});

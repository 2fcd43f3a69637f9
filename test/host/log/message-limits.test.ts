import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MessageLimits } from '../../../src/host/log/message-limits.ts';

const ENVELOPE = 4096;

/** Creates the limits for members a, b and c. Only a custom transport has `advisedBytes`. */
function limitsWith(advisedBytes: number | undefined) {
  const clock = new VirtualClock();
  const node = {
    clock,
    channel: { supports: { maxBytes: 1000 + ENVELOPE }, advisedBytesTo: () => advisedBytes },
    currentMembers: () => [...'abc'].map((id) => ({ id })),
    diagnostics: () => ({ isQuorum: (ids: string[]) => ids.length >= 2 }),
  };
  const submit = vi.fn();
  return { clock, submit, limits: new MessageLimits(node as never, submit) };
}

const entries = (...sizes: number[]) => sizes.map((size) => ({ data: new Uint8Array(size) }));

it.each([
  ['a command', Infinity, entries(500), { maxBytes: 499 }],
  ['a batch', 300 + ENVELOPE, entries(500, 500), { maxBytes: 1000, batchBytes: 300 }],
  ['an entry without a command', Infinity, [{ data: null }], { maxBytes: 1000 }],
  ['a command on a transport that knows its limits', undefined, entries(500), { maxBytes: 1000 }],
])(
  "a node passes a peer's updated size limit to the protocol machine after the peer rejects %s",
  (_, advisedBytes, refused, expected) => {
    const { limits, submit } = limitsWith(advisedBytes);
    limits.refused('b', refused);
    limits.submitLimits('b');
    expect(submit.mock.calls).toEqual([[{ type: 'limit', peer: 'b', ...expected }]]);
  },
);

it('`largestCommand` drops for one minute after a quorum rejects messages as too large', async () => {
  const { limits, clock, submit } = limitsWith(Infinity);
  limits.refused('b', entries(500));
  expect(limits.largestCommand()).toBe(1000);
  expect(limits.describe()).not.toContain('refused');
  await clock.run(59_999);
  limits.refused('c', entries(700));
  expect(limits.largestCommand()).toBe(699);
  expect(limits.describe()).toContain('refused');
  await clock.run(1);
  expect(limits.largestCommand()).toBe(1000);
  expect(submit.mock.calls).toEqual([[{ type: 'limit', peer: 'b', maxBytes: 1000 }]]);
});

it.each([
  [7000, Infinity, true],
  [6999, Infinity, false],
  [7000, undefined, false],
])(
  'the error for a replaced command of %i bytes (advised limit %s) says "too large": %s',
  (bytes, advisedBytes, suspects) => {
    expect(limitsWith(advisedBytes).limits.replaced(bytes).message.includes('too large')).toBe(suspects);
  },
);

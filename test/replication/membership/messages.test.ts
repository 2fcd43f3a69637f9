import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { packMessage, parseMessage, type MembershipMessage } from '../../../src/entries/membership.ts';
import { eventBytes, MESSAGE_BYTES, updateBytes } from '../../../src/replication/membership/messages.ts';
import { budget } from '../../support/budget.ts';
import { eventAt, memberOf, runOf, MembershipHarness } from './machine-harness.ts';

const event = { name: 'é', body: new Uint8Array([1]), origin: 'b', run: runOf(1), time: 3, relays: 2 };
const updates = [
  { member: memberOf('b', { metadata: { zone: 'ü' } }), accuser: null },
  { member: memberOf('c', { state: 'suspect', address: null }), accuser: 'b' },
];
const piggyback = { updates, events: [event] };
const messages: readonly MembershipMessage[] = [
  { type: 'ping', sequence: 1, run: runOf(1), ...piggyback },
  { type: 'ack', sequence: 1, coordinate: [0.5, -1], ...piggyback },
  { type: 'ack', sequence: 1, coordinate: null, ...piggyback },
  { type: 'nack', sequence: 1 },
  { type: 'pingRequest', sequence: 1, run: runOf(1), target: 'c', ...piggyback },
  { type: 'gossip', ...piggyback },
  { type: 'sync', ask: true, time: 3, members: updates.map(({ member }) => member) },
  { type: 'sync', ask: false, time: 3, members: [], digest: new Uint8Array(64).fill(7) },
  { type: 'answer', to: 'a', by: 'b', time: 3, body: new Uint8Array(2) },
  { type: 'answer', to: 'a', by: 'b', time: 3, body: new Uint8Array(2), run: runOf(1) },
];

describe('membership messages', () => {
  it.each(messages)('$type survives an encoding round trip', (message) => {
    const codec = messagePackCodec();
    expect(parseMessage(codec.decode(codec.encode(packMessage(message))))).toEqual(message);
  });

  it.each(messages)('$type is parsed even with unknown trailing fields', (message) => {
    expect(parseMessage([...packMessage(message), ...Array<null>(6).fill(null), 'new'])).toEqual(message);
  });

  it('never exceed their estimated size', () => {
    const counted = MESSAGE_BYTES + eventBytes(event) + updates.reduce((sum, update) => sum + updateBytes(update), 0);
    for (const message of messages.slice(0, 6))
      expect(messagePackCodec().encode(packMessage(message)).length).toBeLessThanOrEqual(counted);
  });

  it('are rejected if a suspicion has no accuser, or the suspect accuses itself', () => {
    const suspect = memberOf('c', { state: 'suspect' });
    for (const accuser of [null, 'c', ''])
      expect(
        parseMessage(packMessage({ type: 'gossip', updates: [{ member: suspect, accuser }], events: [] })),
      ).toBeUndefined();
  });

  it('never crash a machine when randomly corrupted', async () => {
    const damaged = fc
      .tuple(
        fc.constantFrom(...messages),
        fc.array(fc.nat(8), { maxLength: 4 }),
        fc.constantFrom<unknown>(0, 1, 3, 2 ** 40, 0.5, 'b', 'self', runOf(5), null, true, [], {}, new Uint8Array(1)),
      )
      .map(([message, path, value]) => damage(packMessage(message), path, value));
    const solo = new MembershipHarness();
    let taken = 0;
    for (const value of await fc.sample(damaged, { numRuns: budget(1000, 10_000) })) {
      const message = parseMessage(value);
      if (message === undefined) continue;
      solo.receive('b', message).advance(20);
      taken++;
    }
    expect(taken).toBeGreaterThan(100);
  });
});

/** Returns a copy of `value` with the element at the given path replaced. */
function damage(value: unknown, [first, ...rest]: readonly number[], other: unknown): unknown {
  if (first === undefined || !Array.isArray(value) || value.length === 0) return other;
  return value.with(first % value.length, damage(value[first % value.length], rest, other));
}

const withEvent = (fields: object): MembershipMessage => ({
  type: 'gossip',
  updates: [],
  events: [{ ...event, ...fields }],
});
const withMember = (fields: object): MembershipMessage => ({
  type: 'sync',
  ask: true,
  time: 0,
  members: [memberOf('b', fields)],
});

it.each<[string, number, (size: number) => MembershipMessage]>([
  ['the time of a sync', 2 ** 48, (time) => ({ type: 'sync', ask: true, time, members: [] })],
  ['the time of an event', 2 ** 48, (time) => withEvent({ time })],
  ['relays', 8, (relays) => withEvent({ relays })],
  ['events', 4096, (length) => ({ type: 'gossip', updates: [], events: Array.from({ length }, () => event) })],
  ['an answer', 512, (size) => ({ type: 'answer', to: 'a', by: 'b', time: 1, body: new Uint8Array(size) })],
  ['a coordinate', 16, (size) => ({ type: 'ack', sequence: 1, coordinate: Array<number>(size).fill(1), ...piggyback })],
  ['an address', 300, (size) => withMember({ address: 'x'.repeat(size) })],
  ['a run id', 96, (size) => withMember({ run: 'x'.repeat(size) })],
  ['an incarnation', 2 ** 40, (incarnation) => withMember({ incarnation })],
  [
    'metadata entries',
    32,
    (size) => withMember({ metadata: Object.fromEntries(Array<string>(size).fill('').entries()) }),
  ],
])('the limit for %s in a message is %d', (_, limit, messageOf) => {
  expect([limit, limit + 1].map((size) => parseMessage(packMessage(messageOf(size))) !== undefined)).toEqual([
    true,
    false,
  ]);
});

it.each([
  ['an event without an origin', withEvent({ origin: '' })],
  ['an empty run id', withEvent({ run: '' })],
  ['null for metadata', withMember({ metadata: null })],
  ['a list for metadata', withMember({ metadata: ['x'] })],
  ['metadata named __proto__', withMember({ metadata: { ['__proto__']: 'x' } })],
])('a message with %s is refused', (_, message) => {
  expect(parseMessage(packMessage(message))).toBeUndefined();
});

it('`parseMessage` rejects an event larger than 512 bytes', () => {
  const gossip = (bytes: number): unknown =>
    parseMessage(
      packMessage({ type: 'gossip', updates: [], events: [{ ...eventAt(1), body: new Uint8Array(bytes) }] }),
    );
  expect([gossip(511), gossip(512)]).toEqual([expect.anything(), undefined]);
});

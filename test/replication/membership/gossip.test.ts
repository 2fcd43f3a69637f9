import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { packMessage } from '../../../src/replication/membership/messages.ts';
import { memberOf, runOf, MembershipHarness } from './machine-harness.ts';

const names = Array.from({ length: 20 }, (_, i) => `m${i}`);
const large = names.map((name, i) => memberOf(name, { metadata: { text: 'ü'.repeat(50 + 7 * i) } }));
const three = [...'abc'].map((name) => memberOf(name));
const NO_PINGS = { probeIntervalMs: 3_600_000 };

const largestSent = ({ sent }: MembershipHarness): number =>
  Math.max(...sent.map(({ message }) => messagePackCodec().encode(packMessage(message)).length));

describe('outgoing gossip messages', () => {
  it('a long member list is split within `maxMessageBytes`, listing each member once', () => {
    const solo = new MembershipHarness({ maxMessageBytes: 2000 }).meet(...large).clear();
    solo.receive('new', { type: 'sync', ask: true, time: 0, members: [] });
    const listed = solo.sent.flatMap(({ message }) => (message.type === 'sync' ? message.members : []));
    expect(listed.map(({ name }) => name)).toEqual(['self', ...names]);
    expect(largestSent(solo)).toBeLessThanOrEqual(2000);
  });

  it('a packet stays within `maxPacketBytes` when a suspicion, updates and events are queued', () => {
    const solo = new MembershipHarness({ maxPacketBytes: 1400 })
      .meet(...large)
      .gossip('m0', { ...large[19]!, state: 'suspect' }, 'm0');
    for (const name of names) solo.command({ type: 'tell', name, body: new Uint8Array(300), relays: null });
    for (let sequence = 1; sequence <= 6; sequence++) {
      solo.receive('m19', { type: 'ping', sequence, run: runOf(100), updates: [], events: [] });
    }
    expect(largestSent(solo)).toBeGreaterThan(700);
    expect(largestSent(solo)).toBeLessThanOrEqual(1400);
  });

  it.each([
    [8, 3],
    [9, 6],
  ])('retransmissions grow with the group: with %i peers, an event is sent %i times', (others, times) => {
    const solo = new MembershipHarness({ ...NO_PINGS, retransmitMultiplier: 3 }).meet(...large.slice(0, others));
    solo.command({ type: 'tell', name: 'e', body: new Uint8Array(1), relays: null }).advance(10_000);
    expect(solo.sent.flatMap(({ message }) => ('events' in message ? message.events : []))).toHaveLength(times);
  });

  it('a relayed ack or nack carries the sequence number of its requester', () => {
    const solo = new MembershipHarness(NO_PINGS);
    const news = { updates: [], events: [] };
    for (const [at, from] of [...'abc'].entries()) {
      solo.receive(from, { type: 'pingRequest', sequence: 70 + at, target: 'z', run: runOf(100), ...news });
    }
    const { sequence } = solo.sent[1]!.message as { sequence: number };
    solo
      .clear()
      .receive('z', { type: 'ack', sequence, coordinate: null, ...news })
      .advance(3_600_000);
    expect(solo.sent).toMatchObject([
      { to: 'b', message: { type: 'ack', sequence: 71 } },
      { to: 'a', message: { type: 'nack', sequence: 70 } },
      { to: 'c', message: { type: 'nack', sequence: 72 } },
    ]);
  });

  it('a query response goes to the origin directly and through the requested number of relays', () => {
    const solo = new MembershipHarness().meet(...three).clear();
    const event = { origin: 'b', run: runOf(100), time: 5, relays: 2, name: 'q', body: new Uint8Array(1) };
    solo.command({ type: 'answer', event, body: new Uint8Array(1) });
    expect(solo.sent.map(({ to }) => to).sort()).toEqual(['a', 'b', 'c']);
  });
});

describe('a member', () => {
  it('emits events with the same name and time from three origins, once each', () => {
    const events = three.map(({ name: origin }, pid) => {
      return { origin, run: runOf(100, pid + 2), time: 1, name: 'e', body: new Uint8Array(1), relays: null };
    });
    const solo = new MembershipHarness().receive('a', { type: 'gossip', updates: [], events: [...events, ...events] });
    expect(solo.outputsOf('event')).toMatchObject(events.map((event) => ({ event })));
  });

  it.each([{ a: '1' }, { a: '1', b: '3' }, { a: '1', b: '2', c: '3' }])(
    "emits `updated` when a peer's metadata changes to %j",
    (metadata) => {
      const solo = new MembershipHarness().meet(memberOf('x', { metadata: { a: '1', b: '2' } }));
      solo.gossip('x', memberOf('x', { incarnation: 1, metadata }));
      expect(solo.outputsOf('updated')).toHaveLength(1);
    },
  );

  it('forgets each departed member after `forgetAfterMs`, unless it returned', () => {
    const solo = new MembershipHarness({ ...NO_PINGS, forgetAfterMs: 10_000 }).meet(...three);
    for (const member of three) solo.gossip('peer', { ...member, state: 'left' }).advance(1000);
    solo.gossip('b', memberOf('b', { incarnation: 1 }));
    const knownAfter = (ms: number) =>
      Array.from(solo.advance(ms).machine.members(), ({ name }) => name)
        .sort()
        .join('');
    expect([6999, 1, 1999, 1].map(knownAfter)).toEqual(['abc', 'bc', 'bc', 'b']);
  });

  it("only suspects a live member that a peer's sync lists as failed", () => {
    const solo = new MembershipHarness()
      .meet(...three)
      .meet(memberOf('b', { state: 'failed' }), memberOf('z', { state: 'failed' }));
    expect([...'abz'].map((name) => solo.machine.member(name)?.state)).toEqual(['alive', 'suspect', undefined]);
  });

  it('refutes each of three suspicions with a higher incarnation, and keeps its own metadata', () => {
    const solo = new MembershipHarness({ metadata: { zone: 'x' } }).meet(...three);
    for (const incarnation of [0, 1, 7]) {
      solo.gossip('a', memberOf('self', { state: 'suspect', incarnation }), 'a');
      expect(solo.machine.self).toEqual(memberOf('self', { incarnation: incarnation + 1, metadata: { zone: 'x' } }));
    }
  });
});

describe('a member record whose incarnation number is already known', () => {
  const metadata = { zone: 'x' };

  it.each<object>([{ metadata: {} }, { metadata: { zone: 'y' } }, { address: 'moved:1' }])(
    'is refuted by the member that it describes if it differs in %j',
    (fields) => {
      const node = new MembershipHarness({ metadata }).meet(...three);
      node.gossip('a', memberOf('self', { metadata, ...fields })).advance(300);
      const updates = node.sent.flatMap(({ message }) => ('updates' in message ? message.updates : []));
      expect(updates.map(({ member }) => member)).toContainEqual(memberOf('self', { metadata, incarnation: 1 }));
    },
  );

  it('is answered with the stored, conflicting record only if the member that it describes sent it', () => {
    const node = new MembershipHarness().meet(...three).clear();
    for (const from of ['b', 'a']) node.gossip(from, memberOf('a', { metadata }));
    expect(node.sent).toMatchObject([{ to: 'a', message: { updates: [{ member: memberOf('a') }] } }]);
  });
});

describe('the gossip queue of a leaving member', () => {
  const gossiped = ({ sent }: MembershipHarness) =>
    new Set(
      sent
        .flatMap(({ message }) => (message.type === 'gossip' ? message.updates : []))
        .map(({ member }) => member.name),
    );
  const leaving = () =>
    new MembershipHarness({ retransmitMultiplier: 100, gossipFanout: 1, gossipIntervalMs: 10 })
      .meet(...three)
      .gossip('a', memberOf('b', { state: 'left' }))
      .gossip('a', memberOf('c', { incarnation: 1 }))
      .clear()
      .command({ type: 'leave' });

  it('keeps earlier departures, and drops other updates', () => {
    expect(gossiped(leaving().advance(50))).toEqual(new Set(['self', 'b']));
  });

  it('has only its own departure after 20 rounds', () => {
    const node = leaving().advance(200).clear();
    node.gossip('a', memberOf('c', { state: 'left', incarnation: 1 })).advance(50);
    expect(gossiped(node)).toEqual(new Set(['self']));
  });
});

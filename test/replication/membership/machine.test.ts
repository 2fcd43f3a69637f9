import { describe, expect, it } from 'vitest';
import { create } from '../../../src/entries/membership.ts';
import type { GroupEvent } from '../../../src/replication/membership/messages.ts';
import { resolveOptions } from '../../../src/replication/membership/options.ts';
import { memberOf, NO_GOSSIP, runOf, MembershipHarness } from './machine-harness.ts';

const noGossip = { updates: [], events: [] };
const namesake = memberOf('self', { run: runOf(200), address: 'other:1' });
const pingRequest = { type: 'pingRequest', sequence: 1, target: 'c', run: runOf(100), ...noGossip } as const;
const inGroup = () => new MembershipHarness().meet(...[...'bcdefg'].map((name) => memberOf(name))).clear();
const eventOf = (start: number, time: number) => ({
  name: 'e',
  body: new Uint8Array(),
  origin: 'b',
  run: runOf(start),
  time,
  relays: null,
});

describe('a member that is leaving', () => {
  const leaving = () => inGroup().command({ type: 'leave' }).clear();

  it('finishes leaving even if a newer process takes its name in the meantime', () => {
    expect(leaving().gossip('b', namesake).advance(5000).outputs).toEqual([{ type: 'departed' }]);
  });

  it('does not rejoin when a newer process with its name appears and then fails', () => {
    const solo = leaving()
      .advance(5000)
      .gossip('b', namesake)
      .gossip('b', { ...namesake, state: 'failed' });
    expect(solo.machine.standing).toBe('left');
  });

  it('does not gossip updates or events from other members', () => {
    const solo = leaving()
      .gossip('b', memberOf('new'))
      .gossip('b', memberOf('c', { incarnation: 1 }));
    solo.receive('b', { type: 'gossip', updates: [], events: [eventOf(1, 1)] });
    expect(solo.machine.waiting).toEqual({ updates: 1, events: 0 });
  });

  it('returns to `alive` if it rejoins before it has finished leaving', () => {
    const { machine } = leaving().command({ type: 'join', seeds: [] }).advance(1000);
    expect([machine.standing, machine.self.state]).toEqual(['member', 'alive']);
  });

  it('does not resume probing after its process was paused', () => {
    const solo = leaving();
    solo.now += 5000;
    expect(solo.advance(5000).sent.filter(({ message }) => message.type === 'ping')).toEqual([]);
  });

  it('departs immediately, sending nothing, if another process has its name', () => {
    const solo = inGroup().gossip('b', namesake).clear().command({ type: 'leave' });
    expect([solo.outputs, solo.sent]).toEqual([[{ type: 'departed' }], []]);
  });
});

describe('an indirect probe', () => {
  function probing() {
    const solo = inGroup();
    while (!solo.sent.some(({ message }) => message.type === 'pingRequest')) solo.advance(100);
    return { solo, ...solo.machine.state().probing.probe! };
  }

  it("succeeds on one helper's ack, without measuring a round trip", () => {
    const { solo, sequence, helpers } = probing();
    solo.receive(helpers[2]!, { type: 'ack', sequence, coordinate: null, ...noGossip });
    expect(solo.advance(600).outputs).toEqual([]);
  });

  it('counts nacks only from helpers, up to the number of helpers', () => {
    const { solo, sequence, helpers } = probing();
    const nacksAfter = (from: string) =>
      solo.receive(from, { type: 'nack', sequence }).machine.state().probing.probe?.nacks;
    expect(['stranger', ...helpers, ...helpers].map(nacksAfter)).toEqual([0, 1, 2, 3, 3, 3, 3]);
  });

  it('is ignored by a helper with 1024 pings in flight', () => {
    const solo = new MembershipHarness();
    for (let sequence = 0; sequence <= 1024; sequence++) solo.receive('b', { ...pingRequest, sequence });
    expect(solo.sent).toHaveLength(1024);
  });
});

describe('suspected members', () => {
  function suspecting() {
    const solo = inGroup();
    for (const name of 'cbd') solo.gossip('g', memberOf(name, { state: 'suspect' }), 'g');
    return solo;
  }

  it('are not declared failed just because the local process was paused', () => {
    const solo = suspecting();
    solo.now += 60_000;
    expect(solo.advance(100).outputsOf('failed')).toEqual([]);
  });

  it('are declared failed even while another member is suspected repeatedly', () => {
    const solo = suspecting();
    for (let incarnation = 0; incarnation < 100; incarnation++)
      solo.gossip('g', memberOf('e', { state: 'suspect', incarnation }), 'g');
    solo.advance(24_000);
    expect([...'bcde'].map((name) => solo.machine.member(name)?.state)).toEqual(Array(4).fill('failed'));
  });
});

describe('a remote member', () => {
  it('is notified at its old address when a newer process takes its name', () => {
    const member = memberOf('b', { run: runOf(200), address: 'new:1' });
    expect(inGroup().gossip('c', member).sent).toMatchObject([{ to: 'b', message: { updates: [{ member }] } }]);
  });

  it('is reported as left only once', () => {
    const solo = inGroup();
    for (const incarnation of [1, 2]) solo.gossip('c', memberOf('b', { state: 'left', incarnation }));
    expect(solo.outputsOf('left')).toHaveLength(1);
  });

  it('is not suspected when it lists itself as a suspect in a `sync` message', () => {
    const members = [memberOf('b', { state: 'suspect' })];
    expect(inGroup().receive('b', { type: 'sync', ask: false, time: 0, members }).outputsOf('suspected')).toEqual([]);
  });

  it('is reported as updated when only its address changes', () => {
    const solo = new MembershipHarness()
      .meet(memberOf('a'))
      .gossip('a', memberOf('a', { incarnation: 1, address: 'new:1' }));
    expect(solo.outputsOf('updated')).toHaveLength(1);
  });

  it('is reported as failed only once, even if a later incarnation also fails', () => {
    const solo = new MembershipHarness().meet(memberOf('a'));
    for (const incarnation of [0, 1]) solo.gossip('b', memberOf('a', { state: 'failed', incarnation }));
    expect(solo.outputsOf('failed')).toHaveLength(1);
  });
});

describe('a machine that has evicted events from many processes', () => {
  const events = Array.from({ length: 2051 }, (_, at) => eventOf(at + 1, [1, 5, 3][at] ?? 9));
  const afterEviction = () => new MembershipHarness().receive('b', { type: 'gossip', updates: [], events }).clear();

  it('does not deliver evicted events again', () => {
    expect(afterEviction().receive('b', { type: 'gossip', updates: [], events }).outputs).toEqual([]);
  });

  it('can be restored from its state, including in-flight pings', () => {
    const { options, machine } = afterEviction().receive('b', pingRequest);
    expect(JSON.stringify(create(options, machine.state()).state())).toBe(JSON.stringify(machine.state()));
  });
});

it.each([
  [{ suspicionMultiplier: 1 }, { suspicionConfirmations: 0 }],
  [{ maxMessageBytes: 950 }, { maxPacketBytes: 950 }],
  [
    { preset: 'wan', gossipFanout: 2 },
    { probeIntervalMs: 5000, gossipFanout: 2 },
  ],
] as const)('`resolveOptions` resolves the membership options %j to %j', (given, resolved) => {
  expect(resolveOptions(new MembershipHarness(given).options)).toMatchObject(resolved);
});

it.each(['WAN', 'toString'])('the unknown preset %s is refused', (preset) => {
  expect(() => new MembershipHarness({ preset: preset as never })).toThrow('preset');
});

it("in an indirect probe, the relay forwards the target's ack once and ignores other acks", () => {
  const solo = new MembershipHarness().meet(memberOf('a'), memberOf('b'), memberOf('c')).clear();
  solo.receive('a', { type: 'pingRequest', sequence: 77, target: 'b', run: runOf(100), ...NO_GOSSIP });
  const { sequence } = solo.sent.find(({ to }) => to === 'b')!.message as { readonly sequence: number };
  const passedOn = (from: string): unknown[] =>
    solo
      .clear()
      .receive(from, { type: 'ack', sequence, coordinate: null, ...NO_GOSSIP })
      .sent.filter(({ message }) => message.type === 'ack');
  expect(['c', 'b', 'b'].map(passedOn)).toMatchObject([[], [{ to: 'a', message: { sequence: 77 } }], []]);
});

it.each([{ probeTimeoutMs: 1000, probeIntervalMs: 1000 }, { metadata: { text: 'x'.repeat(600) } }])(
  'a machine rejects the options %j',
  (options) => {
    expect(() => new MembershipHarness(options as never)).toThrow(Object.keys(options)[0]);
  },
);

describe('an event', () => {
  const event = { name: 'e', body: new Uint8Array(1), relays: null };

  it('is not redelivered after out-of-order evictions from the deduplication buffer', () => {
    const at = (time: number): GroupEvent => ({ ...event, origin: 'a', run: runOf(100), time });
    const times = [2, 1, ...Array.from({ length: 1024 }, (_, i) => i + 3)];
    const solo = new MembershipHarness().receive('a', { type: 'gossip', updates: [], events: times.map(at) }).clear();
    expect(solo.receive('a', { type: 'gossip', updates: [], events: [at(2)] }).outputsOf('event')).toEqual([]);
  });

  it('is not mistaken for a duplicate after a sync with a peer whose event clock is behind', () => {
    const solo = new MembershipHarness().command({ type: 'tell', ...event }).meet(memberOf('a'));
    expect(solo.command({ type: 'tell', ...event }).outputsOf('event')).toHaveLength(2);
  });
});

it('a member keeps retrying earlier seeds after a second `join` with different seeds', () => {
  const solo = new MembershipHarness().command({ type: 'join', seeds: ['a'] }).command({ type: 'join', seeds: ['b'] });
  expect(
    new Set(
      solo
        .clear()
        .advance(1000)
        .sent.map(({ to }) => to),
    ),
  ).toEqual(new Set(['a', 'b']));
});

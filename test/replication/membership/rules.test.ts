import { describe, expect, it } from 'vitest';
import type { GroupEvent } from '../../../src/replication/membership/messages.ts';
import { MAX_INCARNATION } from '../../../src/replication/membership/member.ts';
import { suspicionMs, suspicionTimes } from '../../../src/replication/membership/suspicion.ts';
import { memberOf, runOf, MembershipHarness } from './machine-harness.ts';

const others = ['b', 'c', 'd', 'e', 'f', 'g'].map((name) => memberOf(name));

function receiveEvent(solo: MembershipHarness, run: string, time: number): void {
  const event: GroupEvent = { name: 'e', body: new Uint8Array(), origin: 'b', run, time, relays: null };
  solo.receive('b', { type: 'gossip', updates: [], events: [event] });
}

describe('updates about a remote member', () => {
  it.each([
    ['alive', 0],
    ['failed', 1],
  ] as const)('the restart of a member that was %s is followed by %i `recovered` events', (state, count) => {
    const solo = new MembershipHarness().meet(memberOf('b'), memberOf('c'));
    solo.gossip('b', memberOf('c', { state }));
    solo.gossip('b', memberOf('c', { run: runOf(200) }));
    expect([solo.outputsOf('restarted').length, solo.outputsOf('recovered').length]).toEqual([1, count]);
  });

  it('a restarted process supersedes its predecessor, whatever their incarnation numbers', () => {
    const solo = new MembershipHarness().meet(
      memberOf('b', { incarnation: 100, state: 'failed' }),
      memberOf('c', { incarnation: 100 }),
    );
    solo.gossip('c', memberOf('c', { incarnation: 100, state: 'failed' }));
    solo.gossip('c', memberOf('c', { run: runOf(200), incarnation: 1 }));
    expect(solo.machine.member('c')).toMatchObject({ state: 'alive', run: runOf(200) });
    solo.gossip('d', memberOf('c', { incarnation: 1000 }));
    expect(solo.machine.member('c')).toMatchObject({ run: runOf(200), incarnation: 1 });
  });

  it('an update is ignored if its run id is not a gpid', () => {
    const solo = new MembershipHarness().gossip('b', memberOf('b', { run: 'x' }));
    expect(solo.machine.member('b')).toBeUndefined();
    expect(solo.machine.counters().badRuns).toBe(1);
  });

  it('a `failed` or `left` update does not resurrect a forgotten member', () => {
    const solo = new MembershipHarness({ forgetAfterMs: 1000 }).meet(...others);
    solo.gossip('c', memberOf('b', { state: 'failed' })).advance(900);
    expect(solo.machine.member('b')?.state).toBe('failed');
    solo.advance(200);
    expect(solo.outputsOf('forgotten')).toMatchObject([{ member: { name: 'b' } }]);
    solo.gossip('c', memberOf('b', { state: 'failed' })).meet(memberOf('b', { state: 'left' }));
    expect(solo.machine.member('b')).toBeUndefined();
  });

  it('a `left` update overrides an earlier `failed`', () => {
    const solo = new MembershipHarness().meet(...others).clear();
    solo.gossip('c', memberOf('b', { state: 'failed' }));
    solo.gossip('d', memberOf('b', { state: 'left', incarnation: 1 }));
    expect(solo.machine.member('b')?.state).toBe('left');
    expect(solo.outputs.map(({ type }) => type)).toEqual(['failed', 'left']);
  });

  it('a member that left can rejoin, as the same process or a new one', () => {
    const solo = new MembershipHarness().meet(...others);
    solo.gossip('b', memberOf('b', { state: 'left', incarnation: 1 }));
    solo.gossip('b', memberOf('b', { incarnation: 2 }));
    expect(solo.machine.member('b')?.state).toBe('alive');
    solo.gossip('b', memberOf('b', { state: 'left', incarnation: 3 })).clear();
    solo.gossip('b', memberOf('b', { run: runOf(200) }));
    expect(solo.outputsOf('joined')).toHaveLength(1);
  });

  it('a metadata change is emitted even if it arrives with a suspicion or refutation', () => {
    const solo = new MembershipHarness().meet(...others).clear();
    solo.gossip('c', memberOf('b', { state: 'suspect' }), 'c');
    solo.gossip('c', memberOf('b', { incarnation: 1, metadata: { zone: 'x' } }));
    solo.gossip('c', memberOf('b', { incarnation: 2, metadata: { zone: 'y' }, state: 'suspect' }), 'c');
    solo.gossip('c', memberOf('b', { incarnation: 3, metadata: { zone: 'z' }, state: 'suspect' }), 'c');
    const told = ['suspected', 'recovered', 'updated', 'suspected', 'updated', 'updated'];
    expect(solo.outputs.map(({ type }) => type)).toEqual(told);
  });

  it('members beyond `maxMembers` are rejected, unless a departed member can be evicted', () => {
    const solo = new MembershipHarness({ maxMembers: 3 }).meet(...others);
    expect(solo.machine.size).toBe(3);
    expect(solo.outputsOf('refused')).toEqual([{ type: 'refused', name: 'd', limit: 3 }]);
    solo.gossip('c', memberOf('b', { state: 'left' })).gossip('c', memberOf('g'));
    expect(solo.machine.member('g')?.state).toBe('alive');
    expect(solo.machine.member('b')).toBeUndefined();
  });
});

describe('updates about the local member', () => {
  it('a suspicion or failure is refuted with a higher incarnation', () => {
    const solo = new MembershipHarness().meet(...others);
    solo.gossip('b', memberOf('self', { state: 'suspect', incarnation: 5 }), 'c');
    expect(solo.machine.self).toMatchObject({ state: 'alive', incarnation: 6 });
    solo.gossip('b', memberOf('self', { state: 'failed', incarnation: 6 }));
    expect(solo.machine.self).toMatchObject({ state: 'alive', incarnation: 7 });
    expect(solo.machine.slowness).toBe(2);
  });

  it('a failure at `MAX_INCARNATION` is refuted with a new run id', () => {
    const solo = new MembershipHarness().meet(...others);
    solo.gossip('b', memberOf('self', { state: 'failed', incarnation: MAX_INCARNATION }));
    expect(solo.machine.self).toMatchObject({ state: 'alive', run: runOf(101) });
    expect(solo.machine.self.incarnation).toBeLessThan(MAX_INCARNATION);
  });

  it('a name conflict with a newer process lasts until that process fails', () => {
    const solo = new MembershipHarness().meet(...others);
    const other = memberOf('self', { run: runOf(200), address: 'elsewhere:1' });
    solo.gossip('b', other);
    expect(solo.outputsOf('conflict')).toEqual([{ type: 'conflict', member: other }]);
    solo.clear().advance(20_000).gossip('b', other);
    expect(solo.outputs).toEqual([]);
    expect(solo.sent.every(({ message }) => message.type === 'sync')).toBe(true); // it sends only sync requests
    solo.meet({ ...other, state: 'failed' });
    expect(solo.machine.self).toMatchObject({ state: 'alive', run: runOf(201) });
    expect(solo.advance(5000).sent.some(({ message }) => message.type === 'ping')).toBe(true);
  });

  it('a joining member polls its seeds slowly while another process has its name', () => {
    const solo = new MembershipHarness().command({ type: 'join', seeds: ['b'] });
    solo.gossip('b', memberOf('self', { run: runOf(200), address: 'elsewhere:1' }));
    const { sent } = solo.clear().advance(45_000);
    expect(sent[0]).toMatchObject({ to: 'b', message: { type: 'sync', members: [{ address: 'self:1' }] } });
    expect(sent.length).toBeLessThanOrEqual(3);
  });

  it("a newer run id at the member's own address means a clock rollback, not a conflict", () => {
    const solo = new MembershipHarness().meet(memberOf('self', { run: runOf(200), incarnation: 3 }));
    expect(solo.outputsOf('conflict')).toEqual([]);
    expect(solo.machine.self.run).toBe(runOf(201));
  });
});

describe('a member that does not answer', () => {
  /** Advances time, with no ping answered, until a member is suspected. */
  function runUntilSuspected(solo: MembershipHarness): MembershipHarness {
    while (solo.outputsOf('suspected').length === 0) solo.advance(100);
    return solo;
  }

  it('is probed indirectly by three helpers before it is suspected', () => {
    const { sent } = runUntilSuspected(new MembershipHarness().meet(...others));
    const asked = sent.filter(({ message }) => message.type === 'pingRequest');
    expect(new Set(asked.map(({ to }) => to)).size).toBe(3);
  });

  it('is notified of the suspicion with the next ping', () => {
    const solo = new MembershipHarness().meet(memberOf('b'));
    runUntilSuspected(solo).clear().advance(3000);
    const pings = solo.sent.filter(({ message }) => message.type === 'ping');
    expect(pings[0]?.message).toMatchObject({
      updates: [{ member: { name: 'b', state: 'suspect' }, accuser: 'self' }],
    });
  });

  it('is declared failed sooner as more members independently suspect it', () => {
    const timeFor = (...accusers: readonly string[]): number => {
      const solo = new MembershipHarness().meet(...others);
      for (const accuser of accusers) solo.gossip(accuser, memberOf('b', { state: 'suspect' }), accuser);
      return solo.machine.state().timers['suspect b']!;
    };
    expect(timeFor('c')).toBe(24_000);
    expect(timeFor('c', 'c', 'c')).toBe(24_000);
    expect(timeFor('c', 'd')).toBe(11_381);
    expect(timeFor('c', 'd', 'd')).toBe(11_381);
    expect(timeFor('c', 'd', 'e')).toBe(4000);
    expect(timeFor('c', 'd', 'e', 'f')).toBe(4000);
  });

  it('gets the minimum suspicion timeout after `suspicionConfirmations` confirmations', () => {
    const timeFor = (suspicionConfirmations: number, ...accusers: string[]): number => {
      const solo = new MembershipHarness({ suspicionConfirmations }).meet(...others);
      for (const accuser of accusers) solo.gossip(accuser, memberOf('b', { state: 'suspect' }), accuser);
      return solo.machine.state().timers['suspect b']!;
    };
    expect([timeFor(0, 'c'), timeFor(1, 'c'), timeFor(1, 'c', 'd')]).toEqual([4000, 24_000, 4000]);
    expect(() => timeFor(-1)).toThrow('suspicionConfirmations');
  });

  it('is declared failed even if it was already a suspect when first seen', () => {
    const solo = new MembershipHarness().meet(memberOf('b', { state: 'suspect' })).advance(60_000);
    expect(solo.machine.member('b')?.state).toBe('failed');
  });

  it('gets suspicion timeouts that match the published formulas', () => {
    const times = { minMs: 2000, maxMs: 30_000, confirmations: 3 };
    expect([suspicionMs(times, 0), suspicionMs(times, 1) - 2000, suspicionMs(times, 3)]).toEqual([
      30_000, 14_000, 2000,
    ]);
    const options = { probeIntervalMs: 1000, suspicionMultiplier: 3, maxSuspicionFactor: 6, suspicionConfirmations: 2 };
    expect([10, 100].map((size) => suspicionTimes(size, options).minMs / 3)).toEqual([1000, 2000]);
    expect(suspicionTimes(2, { ...options, suspicionMultiplier: 4 })).toEqual({
      minMs: 4000,
      maxMs: 4000,
      confirmations: 0,
    });
  });
});

describe('a slow local member', () => {
  /** Measures the probe interval and timeout when no peer ever responds. */
  function intervals(options: ConstructorParameters<typeof MembershipHarness>[0]): {
    interval: number;
    timeout: number;
  } {
    const solo = new MembershipHarness({ forgetAfterMs: 2 ** 40, suspicionMultiplier: 1000, ...options })
      .meet(...others)
      .advance(60_000);
    const times: { type: string; at: number }[] = [];
    while (times.length < 9) {
      solo.clear().advance(50);
      for (const { message } of solo.sent.slice(0, 1))
        if (message.type === 'ping' || message.type === 'pingRequest') times.push({ type: message.type, at: solo.now });
    }
    const first = times.findIndex(({ type }) => type === 'ping');
    const [ping, help, next] = times.slice(first);
    return { interval: next!.at - ping!.at, timeout: help!.at - ping!.at };
  }

  it('stretches its probe interval up to 8 s, as memberlist does', () => {
    expect(intervals({})).toEqual({ interval: 8000, timeout: 500 });
  });

  it('can stretch its probe interval to 9 s and its timeout to 4.5 s, as in the Lifeguard paper', () => {
    expect(intervals({ maxStretch: 9, stretchTimeout: true })).toEqual({ interval: 9000, timeout: 4500 });
  });

  it('does not count a failed probe as its own slowness if all helpers send nacks', () => {
    const solo = new MembershipHarness().meet(...others);
    while (!solo.sent.some(({ message }) => message.type === 'pingRequest')) solo.advance(10);
    for (const { to, message } of [...solo.sent])
      if (message.type === 'pingRequest') solo.receive(to, { type: 'nack', sequence: message.sequence });
    solo.advance(600);
    expect(solo.outputsOf('suspected')).toHaveLength(1);
    expect(solo.machine.slowness).toBe(0);
  });

  it('suspects no peer because of its own process pause', () => {
    const solo = new MembershipHarness().meet(...others);
    while (!solo.sent.some(({ message }) => message.type === 'ping')) solo.advance(10);
    solo.gossip('c', memberOf('b', { state: 'suspect' }), 'c').clear();
    solo.now += 60_000;
    solo.advance(100);
    expect(solo.outputsOf('suspected')).toEqual([]);
    expect(solo.machine.member('b')?.state).toBe('suspect');
    expect(solo.machine.counters().pauses).toBe(1);
  });
});

describe('a member of a group', () => {
  it('pings every peer once per round', () => {
    const solo = new MembershipHarness().meet(...others);
    const pinged: string[] = [];
    while (pinged.length < 12) {
      solo.clear().advance(10);
      for (const { to, message } of [...solo.sent]) {
        if (message.type !== 'ping') continue;
        pinged.push(to);
        solo.receive(to, { type: 'ack', sequence: message.sequence, coordinate: null, updates: [], events: [] });
      }
    }
    for (const round of [pinged.slice(0, 6), pinged.slice(6)]) expect(new Set(round).size).toBe(6);
  });

  it('answers a ping for an old run id with its current state instead of an ack', () => {
    const solo = new MembershipHarness().meet(...others).clear();
    const ping = { type: 'ping', sequence: 7, updates: [], events: [] } as const;
    solo.receive('b', { ...ping, run: runOf(50) });
    expect(solo.sent).toMatchObject([
      { to: 'b', message: { type: 'gossip', updates: [{ member: solo.machine.self }] } },
    ]);
    solo.clear().receive('b', { ...ping, run: solo.machine.self.run });
    expect(solo.sent).toMatchObject([{ to: 'b', message: { type: 'ack', sequence: 7 } }]);
  });

  it('emits each event once, even after evicting it from the deduplication buffer', () => {
    const solo = new MembershipHarness().meet(...others);
    for (let time = 1; time <= 1500; time++) receiveEvent(solo, runOf(1), time);
    for (let time = 1; time <= 1500; time++) receiveEvent(solo, runOf(1), time);
    expect(solo.outputsOf('event')).toHaveLength(1500);
    expect(solo.machine.state().seen).toHaveLength(1024);
    expect(solo.machine.waiting.events).toBeLessThanOrEqual(1024);
  });

  it('emits events from a restarted member whose logical clock was reset', () => {
    const solo = new MembershipHarness().meet(...others);
    for (let time = 1; time <= 1500; time++) receiveEvent(solo, runOf(1), time);
    receiveEvent(solo, runOf(2), 1);
    expect(solo.outputsOf('event')).toHaveLength(1501);
  });

  it('tracks evicted events for at most 1024 processes, and still emits no duplicates', () => {
    const solo = new MembershipHarness().meet(...others);
    for (let run = 1; run <= 3000; run++) receiveEvent(solo, runOf(run), run);
    for (let run = 1; run <= 3000; run++) receiveEvent(solo, runOf(run), run);
    expect(solo.outputsOf('event')).toHaveLength(3000);
    expect(solo.machine.state().forgottenRuns).toHaveLength(1024);
  });

  it("relays a query response to the query's origin", () => {
    const solo = new MembershipHarness().meet(...others).clear();
    const answer = { type: 'answer', to: 'c', by: 'b', time: 1, body: new Uint8Array(1) } as const;
    expect(solo.receive('b', answer).sent).toEqual([{ to: 'c', message: answer }]);
    expect(solo.receive('b', { ...answer, to: 'self' }).outputsOf('answer')).toHaveLength(1);
  });

  it('ignores responses to queries sent before its restart', () => {
    const solo = new MembershipHarness().meet(...others).clear();
    const answer = { type: 'answer', to: 'self', by: 'b', time: 1, body: new Uint8Array(1) } as const;
    expect(solo.receive('b', { ...answer, run: runOf(50) }).outputsOf('answer')).toEqual([]);
    expect(solo.receive('b', { ...answer, run: solo.machine.self.run }).outputsOf('answer')).toHaveLength(1);
  });

  it("includes the origin's run id in a query response", () => {
    const solo = new MembershipHarness().meet(...others).clear();
    const event: GroupEvent = { name: 'e', body: new Uint8Array(), origin: 'b', run: runOf(7), time: 1, relays: 0 };
    solo.command({ type: 'answer', event, body: new Uint8Array(1) });
    expect(solo.sent).toMatchObject([{ to: 'b', message: { type: 'answer', run: runOf(7) } }]);
  });
});

describe('a member with a ping in flight', () => {
  function pinged(): { readonly solo: MembershipHarness; readonly sequence: number } {
    const solo = new MembershipHarness().meet(memberOf('a'));
    for (;;) {
      for (const { message } of solo.clear().advance(10).sent) {
        if (message.type === 'ping') return { solo, sequence: message.sequence };
      }
    }
  }
  const ack = { type: 'ack', coordinate: null, updates: [], events: [] } as const;

  it('is suspected if it acks only an earlier ping', () => {
    const { solo, sequence } = pinged();
    solo.receive('a', { ...ack, sequence: sequence - 1 }).advance(1000);
    expect(solo.machine.member('a')?.state).toBe('suspect');
  });

  it('is suspected if the ack comes from an unrelated member', () => {
    const { solo, sequence } = pinged();
    solo.receive('stranger', { ...ack, sequence }).advance(1000);
    expect(solo.machine.member('a')?.state).toBe('suspect');
  });

  it('is not suspected when it was restarted meanwhile', () => {
    const { solo } = pinged();
    solo.gossip('a', memberOf('a', { run: runOf(200) })).advance(1000);
    expect(solo.outputsOf('suspected')).toEqual([]);
  });

  it('is not suspected when it has left meanwhile', () => {
    const { solo } = pinged();
    solo.gossip('a', memberOf('a', { state: 'left' })).advance(1000);
    expect(solo.outputsOf('suspected')).toEqual([]);
  });
});

describe('the local member', () => {
  it('rejoins with metadata that was set after it left', () => {
    const solo = new MembershipHarness()
      .command({ type: 'leave' })
      .command({ type: 'describe', metadata: { zone: 'x' } });
    expect(solo.command({ type: 'join', seeds: [] }).machine.self.metadata).toEqual({ zone: 'x' });
  });

  it('does not refute a suspicion while another process has its name', () => {
    const solo = new MembershipHarness().gossip('a', memberOf('self', { run: runOf(200), address: 'other:1' }));
    solo.gossip('a', memberOf('self', { state: 'suspect' }), 'a');
    expect(solo.machine.self.incarnation).toBe(0);
  });

  it('yields its name to a newer process when neither has an address', () => {
    const solo = new MembershipHarness({ address: null }).gossip(
      'a',
      memberOf('self', { run: runOf(200), address: null }),
    );
    expect(solo.outputsOf('conflict')).toHaveLength(1);
  });
});

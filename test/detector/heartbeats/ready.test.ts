import { describe, expect, it, onTestFinished } from 'vitest';
import { followEndpoints } from '../../../src/entries/balancer.ts';
import { Heartbeats, type HeartbeatsOptions } from '../../../src/entries/detector/heartbeats.ts';
import { HashRing } from '../../../src/entries/hashing.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { MemberList } from '../../../src/host/members/member-list.ts';
import { gpidOf } from './any-message.ts';

/** A group of a, b and c, none of which has started. */
function createGroup() {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs: 5 });
  const start = (id: string, options: Partial<HeartbeatsOptions> = { members: ['a', 'b', 'c'] }): Heartbeats => {
    const gpid = gpidOf(id.charCodeAt(0), 1);
    const heartbeats = new Heartbeats({ transport: network.transport(id), gpid, clock, ...options });
    onTestFinished(() => heartbeats.close());
    return heartbeats;
  };
  /** Runs the clock, and returns `ready`, `pending`, or the error. */
  const stateAfter = async (ms: number, ready: Promise<void>): Promise<unknown> => {
    let state: unknown = 'pending';
    ready.then(
      () => (state = 'ready'),
      (error: unknown) => (state = error),
    );
    await clock.run(ms);
    return state;
  };
  return { clock, start, stateAfter };
}

/** Feeds a ring from the source, and records each list that it gets. */
function follow(heartbeats: Heartbeats) {
  const [source, lists, errors] = [heartbeats.endpoints(), [] as string[], [] as unknown[]];
  void followEndpoints(new HashRing(), source, {
    onEndpoints: (endpoints) => lists.push(endpoints.map(({ node }) => node).join()),
    onError: (error) => errors.push(error),
  });
  return { source, lists, errors };
}

describe('`ready`', () => {
  it.each([[['a']], [['a', 'b', 'c']]])('resolves only after a following ring has the members %j', async (members) => {
    const { clock, start } = createGroup();
    const seen = members.map(async (id) => {
      const [heartbeats, ring] = [start(id, { members }), new HashRing()];
      void followEndpoints(ring, heartbeats.endpoints());
      await heartbeats.ready();
      return ring.nodes;
    });
    await clock.run(100);
    expect(await Promise.all(seen)).toEqual(members.map(() => members));
  });

  it('does not wait for a reader of the program that has stopped reading', async () => {
    const { start, stateAfter } = createGroup();
    const heartbeats = start('a', { members: ['a'] });
    heartbeats.endpoints()[Symbol.asyncIterator]();
    expect(await stateAfter(100, heartbeats.ready())).toBe('ready');
  });

  it.each([
    [undefined, 10_000],
    [20_000, 20_000],
  ])('with a long interval and `firstHeartbeatMs: %s`, waits %i ms for a dead member', async (firstHeartbeatMs, ms) => {
    const { start, stateAfter } = createGroup();
    const options = { members: ['a', 'b'], intervalMs: 5000, ...(firstHeartbeatMs && { firstHeartbeatMs }) };
    const ready = start('a', options).ready();
    expect([await stateAfter(ms - 1, ready), await stateAfter(1000, ready)]).toEqual(['pending', 'ready']);
  });

  it('resolves when all members have answered, without waiting for their next scheduled heartbeat', async () => {
    const { clock, start, stateAfter } = createGroup();
    const options = { members: ['a', 'b'], intervalMs: 3_600_000 };
    start('b', options);
    const a = start('a', { intervalMs: 3_600_000 });
    await clock.run(100);
    a.watch('b');
    expect([await stateAfter(1, a.ready()), await stateAfter(20, a.ready())]).toEqual(['pending', 'ready']);
  });

  it('waits for a member that is down until it is suspected', async () => {
    const { start, stateAfter } = createGroup();
    const ready = (start('b'), start('a').ready());
    expect([await stateAfter(9900, ready), await stateAfter(200, ready)]).toEqual(['pending', 'ready']);
  });

  it('names the silent members when it times out', async () => {
    const { start, stateAfter } = createGroup();
    const error = await stateAfter(600, start('a').ready({ timeoutMs: 500 }));
    expect(error).toMatchObject({ code: 'not-ready', message: expect.stringContaining('from b, c;') });
  });

  it('waits for the first list of a source of members', async () => {
    const { start, stateAfter } = createGroup();
    const list = Promise.withResolvers<string[]>();
    async function* members() {
      yield await list.promise;
    }
    const ready = start('a', { members: members() }).ready();
    expect(await stateAfter(5000, ready)).toBe('pending');
    list.resolve(['a']);
    expect(await stateAfter(1, ready)).toBe('ready');
  });

  it('gives unknown peers an interval with `watchAll`', async () => {
    const { start, stateAfter } = createGroup();
    const ready = start('a', { watchAll: true }).ready();
    expect([await stateAfter(900, ready), await stateAfter(200, ready)]).toEqual(['pending', 'ready']);
  });

  it('does not wait for a peer that is watched twice, nor for a refused peer, which is not listed', async () => {
    const { clock, start, stateAfter } = createGroup();
    const a = (start('b'), start('a', { maxPeers: 1, onError: () => {} }));
    a.watch('b');
    await clock.run(100);
    a.watch('b');
    a.watch('c');
    expect(await stateAfter(1, a.ready())).toBe('ready');
    expect((await a.endpoints().next()).value).toEqual([{ node: 'b' }]);
  });

  it("rejects with the signal's reason, and with `closed` during and after `close`", async () => {
    const { start } = createGroup();
    const [a, controller] = [start('a'), new AbortController()];
    const [aborted, waiting] = [a.ready({ signal: controller.signal }), a.ready()];
    controller.abort('enough');
    await expect(aborted).rejects.toBe('enough');
    await a.close();
    for (const ready of [waiting, a.ready()]) await expect(ready).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('`endpoints`', () => {
  it('gives a ring the whole group as its first list if all members are up', async () => {
    const { clock, start } = createGroup();
    const { source, lists } = follow(start('a'));
    for (const id of ['b', 'c']) await (start(id), clock.run(100));
    expect([lists, source.isKnown]).toEqual([['a,b,c'], true]);
  });

  it('never lists a member that is down, and is provisional until that member is suspected', async () => {
    const { clock, start } = createGroup();
    const { source, lists } = (start('b'), follow(start('a')));
    await clock.run(1001);
    expect([lists, source.isKnown]).toEqual([['a,b'], false]);
    await clock.run(10_000);
    expect([lists, source.isKnown]).toEqual([['a,b'], true]);
  });

  it('yields no empty list before it is known', async () => {
    const { clock, start } = createGroup();
    const { lists, errors } = follow(start('monitor'));
    await clock.run(9000);
    expect([lists, errors]).toEqual([[], []]);
  });

  it('stays known while a member that was added later is awaited', async () => {
    const { clock, start } = createGroup();
    const a = start('a', { members: ['a'] });
    await clock.run(10);
    a.watch('b');
    const { source, lists } = follow(a);
    await clock.run(10);
    expect([lists, source.isKnown]).toEqual([['a'], true]);
  });

  it('gives all members at once to a part that keeps suspected members', async () => {
    const { clock, start } = createGroup();
    const seen: unknown[] = [];
    const onChange = (): void => void seen.push([list.peers, list.isKnown]);
    const list = new MemberList({ name: 'part', clock, transport: { id: 'a' }, reporting: {}, onChange });
    list.follow(start('a').endpoints(), { keepsSuspected: true });
    await clock.run(1);
    expect(seen).toEqual([[['b', 'c'], true]]);
  });
});

describe('`ready` with peers from `watch`', () => {
  it('resolves when the only silent peer is unwatched', async () => {
    const { start, stateAfter } = createGroup();
    const a = start('a', {});
    a.watch('b');
    const ready = a.ready();
    expect(await stateAfter(100, ready)).toBe('pending');
    a.unwatch('b');
    expect(await stateAfter(100, ready)).toBe('ready');
  });

  it('gives a silent peer the whole wait if it is watched after the others have answered', async () => {
    const { clock, start, stateAfter } = createGroup();
    const a = (start('b'), start('a', {}));
    a.watch('b');
    await clock.run(9000);
    a.watch('c');
    expect(await stateAfter(5000, a.ready())).toBe('pending');
  });

  it('rejects with `closed` if `close` is called while a peer is silent', async () => {
    const { start, stateAfter } = createGroup();
    const a = start('a', {});
    a.watch('b');
    const state = stateAfter(100, a.ready());
    await a.close();
    expect(await state).toMatchObject({ code: 'closed' });
  });
});

describe('a part that follows `endpoints`', () => {
  function startPart(options: Partial<HeartbeatsOptions>) {
    const { clock, start } = createGroup();
    const heartbeats = start('a', options);
    const list = new MemberList({ name: 'part', clock, transport: { id: 'a' }, reporting: {}, onChange() {} });
    list.follow(heartbeats.endpoints());
    return { clock, list };
  }

  it('has a provisional list while a member is awaited', async () => {
    const { clock, list } = startPart({ members: ['a', 'b'] });
    await clock.run(2000);
    expect(list.source.isKnown).toBe(false);
  });

  it('has a known list when the wait for a dead member ends, although a long interval delays its suspicion', async () => {
    const { clock, list } = startPart({ members: ['a', 'b'], intervalMs: 60_000 });
    await clock.run(10_100);
    expect(list.source.isKnown).toBe(true);
  });
});

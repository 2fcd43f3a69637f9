import { expect, it, vi } from 'vitest';
import { JoinLeaveTracker } from '../../../src/replication/merge/replica/presence.ts';
import { MergeStore } from '../../../src/replication/merge/store.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const events = (vector: Record<string, number> = {}) => ({ vector, beyond: {} });

/** The tracker of the run `own` with the peers a, b and c. Its journal has one event of each of `writers`. */
function setUp(...writers: string[]) {
  const [store, clock, ask] = [new MergeStore(), new VirtualClock(60_000), vi.fn()];
  for (const run of writers) store.addEvent(run);
  const left = new Set<string>();
  const list = { isKnown: () => true, hasLeft: (id: string) => left.has(id) };
  const tracker = new JoinLeaveTracker(store, 'own', clock, list);
  tracker.setPeers(['a', 'b', 'c']);
  /** Returns a function that advances the clock, and reports whether the wait has ended. */
  const watch = (wait: Promise<unknown>) => {
    let isOver = false;
    void wait.then(() => (isOver = true));
    return (ms: number) => clock.run(ms).then(() => isOver);
  };
  const ready = () => watch(tracker.ready(ask, new AbortController().signal));
  return { store, list, left, clock, tracker, ask, ready, handOver: () => watch(tracker.handOver(ask)) };
}

it('an empty replica requests a sync every 250 ms until it has caught up with a running peer', async () => {
  const { tracker, ready, ask } = setUp();
  const isReadyAfter = ready();
  tracker.onCompared('a', undefined, events(), false);
  expect([await isReadyAfter(6000), tracker.phase]).toEqual([false, 'starting']);
  tracker.onCompared('a', undefined, events(), true);
  expect([await isReadyAfter(0), tracker.phase, ask.mock.calls.length]).toEqual([true, undefined, 25]);
});

it('a replica is ready once it has caught up with all starting peers, and stays ready if one is added', () => {
  const { tracker } = setUp();
  for (const peer of 'abc') tracker.onCompared(peer, 'starting', events(), peer !== 'c');
  expect(tracker.phase).toBe('starting');
  tracker.onCompared('c', 'starting', events(), true);
  expect(tracker.phase).toBeUndefined();
  tracker.setPeers(['a', 'd']);
  expect(tracker.phase).toBeUndefined();
});

it('a starting replica waits for a peer that is listed again, but not for peers that left', async () => {
  const { tracker, ready, left } = setUp();
  left.add('b').add('c');
  const isReadyAfter = ready();
  for (const peer of 'ab') tracker.onCompared(peer, 'starting', events(), true);
  tracker.setPeers(['a', 'c']);
  tracker.setPeers(['a', 'b']);
  expect(await isReadyAfter(0)).toBe(false);
  tracker.setPeers(['a']);
  expect(await isReadyAfter(0)).toBe(true);
});

it.each([[[]], [['a']]])(
  'an empty replica whose list shrinks to %j waits until the missing peers close or leave',
  async (peers) => {
    const { tracker, ready, left } = setUp();
    const isReadyAfter = ready();
    tracker.onCompared('a', 'starting', events(), true);
    tracker.setPeers(peers);
    tracker.onClosing('b');
    expect([await isReadyAfter(60_000), tracker.phase]).toEqual([false, 'starting']);
    left.add('c');
    expect(await isReadyAfter(250)).toBe(true);
  },
);

it('an empty replica waits for a silent peer, even if it has synced with a starting peer', async () => {
  const { tracker, ready } = setUp();
  const isReadyAfter = ready();
  for (const peer of 'ab') tracker.onCompared(peer, 'starting', events(), true);
  expect(await isReadyAfter(60_000)).toBe(false);
});

it('a restored replica is ready after 5 s without messages, even if a second caller starts to wait', async () => {
  const { tracker, ready } = setUp('old');
  const isReadyAfter = ready();
  expect(await isReadyAfter(4999)).toBe(false);
  ready();
  expect([await isReadyAfter(1), tracker.phase]).toEqual([true, undefined]);
});

it.each([
  ['a', 4000],
  ['b', 5000],
])(
  'a replica that has the values of starting peer `a` and then hears from %s becomes ready %i ms later',
  async (peer, ms) => {
    const { tracker, ready, store } = setUp();
    const isReadyAfter = ready();
    store.addEvent('a');
    tracker.onCompared('a', 'starting', events(), true);
    await isReadyAfter(1000);
    tracker.onMessage(peer, 'starting');
    expect([await isReadyAfter(ms - 1), await isReadyAfter(1)]).toEqual([false, true]);
  },
);

it('a restored replica is not ready while its peers are unknown', async () => {
  const { list, ready } = setUp('old');
  list.isKnown = () => false;
  const isReadyAfter = ready();
  expect(await isReadyAfter(60_000)).toBe(false);
  list.isKnown = () => true;
  expect([await isReadyAfter(4000), await isReadyAfter(1000)]).toEqual([false, true]);
});

it('an aborted wait for readiness rejects, and stops asking', async () => {
  const { tracker, clock, ask } = setUp();
  const [controller, failed] = [new AbortController(), vi.fn()];
  tracker.ready(ask, controller.signal).catch(failed);
  controller.abort();
  await clock.run(1000);
  expect([failed.mock.calls.length, ask.mock.calls.length]).toEqual([1, 1]);
});

it('`end` ends all waits at once', async () => {
  const { tracker, ready, handOver } = setUp('own');
  const [isReadyAfter, isClosedAfter] = [ready(), handOver()];
  tracker.end();
  expect([await isReadyAfter(0), await isClosedAfter(0)]).toEqual([true, true]);
});

it('`isShared` is true once any peer has confirmed the last write other than housekeeping', () => {
  const { tracker, store } = setUp('own', 'own');
  for (let n = 0; n < 2; n++) tracker.runHousekeeping(() => store.addEvent('own'));
  const isSharedAt = (own: number) => (tracker.onCompared('a', undefined, events({ own }), true), tracker.isShared);
  expect([1, 2, 1].map(isSharedAt)).toEqual([false, true, true]);
  store.addEvent('own');
  expect([4, 5].map(isSharedAt)).toEqual([false, true]);
});

it('a closing replica waits until the remaining peers have confirmed the events of all runs', async () => {
  const { tracker, handOver } = setUp('own', 'other');
  const isClosedAfter = handOver();
  tracker.onCompared('a', 'closing', events({ own: 1, other: 1 }), true);
  tracker.onCompared('b', undefined, events({ own: 1 }), true);
  expect([await isClosedAfter(1), tracker.phase]).toEqual([false, 'closing']);
  tracker.onCompared('c', undefined, events({ other: 1 }), true);
  expect(await isClosedAfter(0)).toBe(true);
});

it('a closing replica without unshared changes waits only while a peer is available', async () => {
  const { tracker, handOver } = setUp('other');
  for (const peer of 'abc') tracker.onPeerLost(peer);
  tracker.onMessage('c', undefined);
  const isClosedAfter = handOver();
  expect(await isClosedAfter(1)).toBe(false);
  tracker.onMessage('c', 'closing');
  expect(await isClosedAfter(0)).toBe(true);
});

it('a closing replica with unshared changes waits 3 seconds for lost peers', async () => {
  const { tracker, handOver } = setUp('own');
  for (const peer of 'abc') tracker.onPeerLost(peer);
  const isClosedAfter = handOver();
  expect([await isClosedAfter(2999), await isClosedAfter(1)]).toEqual([false, true]);
});

it('`handOver` returns false only if it has to wait on a paused clock', async () => {
  expect([await setUp('own').tracker.handOver(() => {}), await setUp().tracker.handOver(() => {})]).toEqual([
    false,
    true,
  ]);
});

import { expect, it } from 'vitest';
import { defineState, orderedMap } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { unwrapResult } from '../../../src/replication/state/call-result.ts';
import { encodeCall } from '../../../src/replication/state/command.ts';
import { WatchHub } from '../../../src/replication/state/watches/hub.ts';
import { StateLog } from './state-log.ts';

const state = defineState(
  { values: orderedMap<string, number>() },
  { put: ({ values }, keys: string, value: number) => [...keys].forEach((key) => values.set(key, value)) },
  {
    sum: ({ values }, keys: string) => [...keys].reduce((sum, key) => sum + (values.get(key) ?? 0), 0),
    isDue: ({ values, context }) => values.has('a') && context.time >= values.get('a')!,
    counts: ({ values }, prefixes: string) => [...prefixes].map((prefix) => [...values.keys({ prefix })].length),
  },
);

function openHub() {
  const clock = new VirtualClock(0, 1_700_000_000_000);
  const log = new StateLog(state, { clock });
  const hub = new WatchHub({ id: 'a', machine: log.machine, clock, maxWatches: 10, serves: () => true });
  log.machine.observer = hub;
  /** Gets a watch's first result, and starts waiting for the next. */
  const watch = async (name: string, ...args: unknown[]) => {
    const $watch = encodeCall({ name, args });
    const { digest } = await hub.answer({ $watch, digest: null });
    const watcher = { $watch, digest, next: 'waits' as unknown, end: new AbortController() };
    Promise.resolve(hub.answer(watcher, watcher.end.signal)).then(
      ({ result }) => (watcher.next = unwrapResult(result)),
      () => (watcher.next = 'ended'),
    );
    return watcher;
  };
  const put = (keys: string, value: number): Promise<void> => {
    log.call('put', keys, value);
    return clock.run(0);
  };
  return { hub, clock, watch, put };
}

it('watches with equal results but different arguments are notified independently', async () => {
  const { watch, put } = openHub();
  const watchers = await Promise.all([...'abc'].map((key) => watch('sum', key)));
  await put('bc', 7);
  expect(watchers.map(({ next }) => next)).toEqual(['waits', 7, 7]);
});

it.each([[['a', 'a', 'a']], [['ax', 'ay', 'az']]])(
  'ending one watch does not affect other watches on the same key: %j',
  async (keys) => {
    const { hub, watch, put } = openHub();
    const watchers = await Promise.all(keys.map((read) => watch('sum', read)));
    watchers[1]!.end.abort();
    await put('a', 7);
    expect([watchers.map(({ next }) => next), hub.size]).toEqual([[7, 'ended', 7], 0]);
  },
);

it.each([...'abc'])('a watched query that reads three ranges reruns when a key in range %s changes', async (key) => {
  const { watch, put } = openHub();
  const watcher = await watch('counts', 'abc');
  await put(key, 1);
  expect(watcher.next).toEqual([...'abc'].map((prefix) => Number(prefix === key)));
});

it('a stale watch is answered immediately, even while an identical watch is waiting', async () => {
  const { hub, watch, put } = openHub();
  const behind = await watch('sum', 'a');
  await put('a', 7);
  await watch('sum', 'a');
  expect(hub.answer(behind)).toMatchObject({ result: { value: 7 } });
});

it('timed-out watches do not count towards `maxWatches`, and see changes when renewed', async () => {
  const { clock, watch, put } = openHub();
  for (let round = 0; round < 12; round++) await watch('sum', 'a').then(() => clock.run(30_000));
  const watcher = await watch('sum', 'a');
  await put('a', 7);
  expect(watcher.next).toBe(7);
});

it('closing the hub releases all waiting watches with an empty result', async () => {
  const { hub, clock, watch } = openHub();
  const watchers = await Promise.all([...'aab'].map((key) => watch('sum', key)));
  hub.close();
  await clock.run(0);
  expect(watchers.map(({ next }) => next)).toEqual([undefined, undefined, undefined]);
});

it('a watched query still sees changes when it reads more ranges than can be tracked', async () => {
  const { watch, put } = openHub();
  const watcher = await watch('counts', `${'a'.repeat(256)}b`);
  await put('b', 1);
  expect(watcher.next).toContain(1);
});

it('a watched query that reads a key twice reruns when that key changes', async () => {
  const { watch, put } = openHub();
  const watcher = await watch('sum', 'aa');
  await put('a', 1);
  expect(watcher.next).toBe(2);
});

it('a pending watch is answered when its query starts to depend on the time', async () => {
  const { watch, put } = openHub();
  const watcher = await watch('isDue');
  await put('a', Number.MAX_SAFE_INTEGER);
  expect(watcher.next).toBe(false);
});

it('a time-dependent query reruns for each request, even while an identical watch is waiting', async () => {
  const { hub, clock, watch, put } = openHub();
  await put('a', 1_700_000_000_100);
  const watcher = await watch('isDue');
  await clock.run(200);
  expect(hub.answer(watcher)).toMatchObject({ result: { value: true } });
});

it('a renewed watch sees a change that was made after its last request expired', async () => {
  const { hub, clock, watch, put } = openHub();
  const watcher = await watch('sum', 'a');
  await clock.run(31_000);
  await put('a', 7);
  expect(hub.answer(watcher)).toMatchObject({ result: { value: 7 } });
});

import { seededRandom } from '../../../core/random.ts';
import type { WatchEvent } from '../../../services/coordination/store.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import type { StoreTest } from './store-fixture.ts';

/** Conformance cases for watching the keys of a coordination store. */
export function watchCases(test: StoreTest): ConformanceCase[] {
  return [...changeCases(test), ...waitAndCloseCases(test)];
}

function changeCases(test: StoreTest): ConformanceCase[] {
  return [
    described(
      'A watch starts with a `resync` event that lists the existing keys.',
      test('begins a watch with all that is there', async (store, fixture) => {
        await store.put('a/1', 'one');
        await store.put('b', 'other');
        const watcher = await fixture.watch(store, 'a/');
        assertEqual('the first event', watcher.events[0]?.type, 'resync');
        assertEqual('the initial entries', [...watcher.state], [['a/1', 'one']]);
      }),
    ),
    described(
      'A watch reports each change under its prefix, in order.',
      test('tells each change under a prefix, in order', async (store, fixture) => {
        const watcher = await fixture.watch(store, 'a/');
        await store.put('a/1', 'one');
        await watcher.until(() => watcher.state.get('a/1') === 'one', 'a watch to report a new key');
        await store.put('b', 'other');
        await store.put('a/1', 'two');
        await watcher.until(() => watcher.state.get('a/1') === 'two', 'a watch to report a new value');
        await store.delete('a/1');
        await watcher.until(() => watcher.state.size === 0, 'a watch to report a deletion');
        assertEqual('the events', watcher.events.map(formatWatchEvent), [
          'resync',
          'put a/1=one',
          'put a/1=two',
          'delete a/1',
        ]);
      }),
    ),
    described(
      'A watch reports the writes of other clients, and converges to the stored state.',
      test('tells what other clients change, until the same is seen everywhere', async (store, fixture) => {
        const clients = [store, await fixture.open()];
        const watcher = await fixture.watch(store, 'a/');
        const random = seededRandom(1);
        for (let round = 0; round < 100; round++) {
          const client = clients[round % 2]!;
          const key = `a/${Math.floor(random() * 5)}`;
          if (random() < 0.3) await client.delete(key);
          else await client.put(key, `${round}`);
        }
        await store.put('a/last', 'done');
        await watcher.until(() => watcher.state.has('a/last'), 'a watch to report the last change');
        const { entries } = await store.list('a/');
        const reported = [...watcher.state].sort(([a], [b]) => (a < b ? -1 : 1));
        assertEqual(
          'the state that the watch reported',
          reported,
          entries.map(({ key, text }) => [key, text]),
        );
      }),
    ),
  ];
}

function waitAndCloseCases(test: StoreTest): ConformanceCase[] {
  return [
    described(
      'A `put` event carries the revision that `put` returned to the writer.',
      test('gives a put the revision that the writer got', async (store, fixture) => {
        const watcher = await fixture.watch(store, 'a');
        const revision = await store.put('a', '1');
        await watcher.until(() => watcher.events.length > 1, 'a watch to report a new key');
        const event = watcher.events[1]!;
        assert(event.type === 'put' && event.entry.revision === revision, `the revision ${revision}`, event);
      }),
    ),
    test('waits until a key is gone, whatever happens to keys that begin with it', async (store, fixture) => {
      const other = await fixture.open();
      for (const key of ['a', 'a/b', 'ab']) await store.put(key, '');
      const events: string[] = [];
      const deleted = store.untilGone('a').then(() => events.push('key deleted'));
      for (const key of ['a/b', 'ab']) await other.delete(key);
      events.push('other keys deleted');
      await other.delete('a');
      await deleted;
      assertEqual('the order of events', events, ['other keys deleted', 'key deleted']);
      await store.untilGone('never there');
      const reason = new Error('enough');
      await store.put('a', '');
      const controller = new AbortController();
      const ended = rejects('an aborted wait', reason, () => store.untilGone('a', controller));
      controller.abort(reason);
      await ended;
    }),
    test('ends a watch by its signal and by closing', async (store) => {
      const controller = new AbortController();
      const reason = new Error('enough');
      const watches = [store.watch('a', { signal: controller.signal }), store.watch('a')];
      const [first, second] = watches.map((watch) => watch[Symbol.asyncIterator]());
      await Promise.all([first!.next(), second!.next()]);
      const [aborted, closed] = [first!.next(), second!.next()];
      controller.abort(reason);
      await rejects('the watch with a signal', reason, () => aborted);
      const ended = rejects('the other watch', 'closed', () => closed);
      await store.close();
      await ended;
    }),
  ];
}

function formatWatchEvent(event: WatchEvent): string {
  if (event.type === 'resync') return 'resync';
  return event.type === 'put' ? `put ${event.entry.key}=${event.entry.text}` : `delete ${event.key}`;
}

import { systemClock } from '../../../core/system.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import type { StoreTest } from './store-fixture.ts';

/**
 * Conformance cases for a coordination store's sessions and the keys attached to them. A non-renewing client acts as
 * if it had crashed.
 */
export function sessionCases(test: StoreTest): ConformanceCase[] {
  return [...closeCases(test), ...expiryCases(test)];
}

function closeCases(test: StoreTest): ConformanceCase[] {
  return [
    test('deletes the keys of a session with it, and no others', async (store, { ttlMs }) => {
      const session = await store.openSession({ ttlMs });
      await store.put('mine', '1', { session });
      await store.put('free', '1', { session });
      await store.put('free', '2');
      await store.put('other', '1');
      await session.close();
      assertEqual('the key of the closed session', await store.get('mine'), null);
      assertEqual('a key that was overwritten without the session', (await store.get('free'))?.text, '2');
      assertEqual('a key that never had a session', (await store.get('other'))?.text, '1');
      await rejects('a write with the ended session', 'closed', () => store.put('a', '1', { session }));
    }),
    test('ends its sessions when it is closed', async (store, fixture) => {
      const other = await fixture.open();
      await store.put('mine', '1', { session: await store.openSession({ ttlMs: fixture.ttlMs }) });
      const watcher = await fixture.watch(other, 'mine');
      await store.close();
      await watcher.until(() => watcher.state.size === 0, 'the key to be deleted');
    }),
    test('refuses a write with a session that the engine has ended', async (store, fixture) => {
      const nonRenewing = await fixture.openNonRenewing();
      const session = await nonRenewing.openSession({ ttlMs: fixture.ttlMs });
      await nonRenewing.put('mine', '1', { session });
      const watcher = await fixture.watch(store, 'mine');
      await watcher.until(() => watcher.state.size === 0, 'the key of an unrenewed session to expire');
      await rejects('a write with the ended session', 'session-lost', () => nonRenewing.put('again', '1', { session }));
    }),
  ];
}

function expiryCases(test: StoreTest): ConformanceCase[] {
  return [
    described(
      'A session that is not renewed expires, but not before its TTL.',
      test('ends the session of an owner that is silent, and not before its time', async (store, fixture) => {
        const { ttlMs, maxExpiryDelayMs } = fixture;
        const nonRenewing = await fixture.openNonRenewing();
        const openedAt = systemClock.now();
        const session = await nonRenewing.openSession({ ttlMs });
        await nonRenewing.put('mine', '1', { session });
        const watcher = await fixture.watch(store, 'mine');
        await watcher.until(() => watcher.state.size === 0, 'the key of an unrenewed session to expire');
        const livedMs = systemClock.now() - openedAt;
        assert(livedMs >= ttlMs * 0.99, `the session to live for ${ttlMs} ms`, livedMs);
        assert(
          livedMs <= ttlMs + maxExpiryDelayMs,
          `the session to end within ${ttlMs + maxExpiryDelayMs} ms`,
          livedMs,
        );
      }),
    ),
    test('keeps the session of an owner that is alive', async (store, fixture) => {
      const { ttlMs, maxExpiryDelayMs } = fixture;
      const nonRenewing = await fixture.openNonRenewing();
      // The longest TTL that the timer below outlasts, so that a pause of a busy process does not end the session.
      const session = await store.openSession({ ttlMs: 2 * ttlMs });
      await store.put('alive', '1', { session });
      const watcher = await fixture.watch(store, 'clock/');
      // Use two sessions that are never renewed as a timer. Once both have expired, one after the other, the session
      // under test would have expired too unless it was renewed.
      for (const key of ['clock/1', 'clock/2']) {
        await nonRenewing.put(key, '1', {
          session: await nonRenewing.openSession({ ttlMs: ttlMs + maxExpiryDelayMs / 2 }),
        });
        await watcher.until(() => watcher.state.has(key), 'a watch to report a key');
        await watcher.until(() => watcher.state.size === 0, 'the key of an unrenewed session to expire');
      }
      session.requireValid();
      assertEqual('the key of the renewed session', (await store.get('alive'))?.text, '1');
    }),
  ];
}

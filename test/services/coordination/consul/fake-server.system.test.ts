import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectConsul, type Fetch } from '../../../../src/entries/coordination/consul.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { FakeConsul } from '../../../support/servers/fake-consul.ts';

describe('the Consul store, on a fake server', () => {
  const consul = new FakeConsul();
  let endpoints = '';
  beforeAll(async () => void (endpoints = await consul.start()));
  afterAll(() => consul.stop());

  it("aborts a session's signal at the next renewal after the session is destroyed", async () => {
    const store = await connectConsul({ endpoints, minTtlMs: 100 });
    const session = await store.openSession({ ttlMs: 500 });
    await fetch(`${endpoints}/v1/session/destroy/${session.id}`, { method: 'PUT', body: '{}' });
    await new Promise((resolve) => session.signal.addEventListener('abort', resolve));
    expect(session.signal.reason).toMatchObject({ code: 'session-lost' });
    await store.close();
  });

  it('rejects a put with outcome `failed` while the key is under a lock delay', async () => {
    const store = await connectConsul({ endpoints, minTtlMs: 100 });
    const session = await store.openSession({ ttlMs: 5000 });
    const What = 'failed to lock key "a", lock-delay applies';
    consul.failure = { status: 409, body: { Results: null, Errors: [{ OpIndex: 1, What }] } };
    const put = store.put('a', '1', { session });
    await expect(put).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
    consul.failure = null;
    await store.close();
  });

  it('moves watches to the next agent after a call to a frozen agent times out', async () => {
    let isFrozen = false;
    let waits = 0;
    const fetch: Fetch = (to, init) => {
      const isWait = to.includes('&index=');
      if (!to.includes('/first/') || !(isFrozen || isWait)) return globalThis.fetch(to.replace('/first/', '/'), init);
      if (isWait) waits++;
      return new Promise((_, reject) => init.signal!.addEventListener('abort', () => reject(init.signal!.reason)));
    };
    const store = await connectConsul({ endpoints: [`${endpoints}/first`, endpoints], fetch, callTimeoutMs: 1000 });
    const follower = new WatchRecorder(store.watch('frozen'));
    await expect.poll(() => waits).toBe(1);
    isFrozen = true;
    await expect(store.get('frozen')).rejects.toMatchObject({ code: 'timeout' });
    await store.put('frozen', '1');
    await expect.poll(() => follower.state.has('frozen')).toBe(true);
    await store.close();
  });

  it('reports total data loss to watches even though the index restarts', async () => {
    const store = await connectConsul({ endpoints });
    for (let count = 0; count < 5; count++) await store.put('a', `${count}`);
    const follower = new WatchRecorder(store.watch(''));
    await follower.until(() => follower.state.has('a'), 'the first listing');
    consul.restart();
    await follower.until(() => !follower.state.has('a'), 'the loss');
    await store.close();
  });
});

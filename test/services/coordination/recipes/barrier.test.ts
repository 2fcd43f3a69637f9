import { describe, expect, it } from 'vitest';
import { Barrier } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

describe('a barrier', () => {
  it('blocks processes until all have arrived, in every round', async () => {
    const owners = new Owners();
    const passed: string[] = [];
    const work = async (name: string, ms: number): Promise<void> => {
      const barrier = new Barrier(owners.open(), 'import', 3);
      for (let round = 1; round <= 3; round++) {
        await new Promise<void>((resolve) => void owners.clock.after(ms, resolve));
        passed.push(`${name} comes to ${round}`);
        await barrier.wait();
        passed.push(`goes on from ${round}`);
      }
    };
    await owners.settled(Promise.all([work('a', 10), work('b', 500), work('c', 20)]));
    const expected = [1, 2, 3].flatMap((round) => [
      ...['a', 'c', 'b'].map((name) => `${name} comes to ${round}`),
      ...Array.from({ length: 3 }, () => `goes on from ${round}`),
    ]);
    expect(passed).toEqual(expected);
  });

  it('releases only full groups when extra processes arrive together', async () => {
    const owners = new Owners();
    let passed = 0;
    for (let process = 0; process < 7; process++) {
      void new Barrier(owners.open(), 'import', 3).wait().then(() => passed++);
    }
    await owners.run(100);
    expect(passed).toBe(6);
    void new Barrier(owners.open(), 'import', 3).wait();
    void new Barrier(owners.open(), 'import', 3).wait();
    await owners.run(100);
    expect(passed).toBe(7);
  });

  it('does not count a process whose wait timed out', async () => {
    const owners = new Owners();
    const barrier = new Barrier(owners.open(), 'import', 2);
    await expect(owners.settled(barrier.wait({ timeoutMs: 50 }))).rejects.toMatchObject({ code: 'timeout' });
    await expect(owners.settled(barrier.wait({ timeoutMs: 50 }))).rejects.toMatchObject({ code: 'timeout' });
    await owners.settled(Promise.all([barrier.wait(), barrier.wait()]));
  });

  it('times out with the outcome `unknown` if the other party has counted this one and passed', async () => {
    const owners = new Owners();
    const slow = owners.open({ subscribe: async () => () => {} });
    const waiting = new Barrier(slow, 'import', 2).wait({ timeoutMs: 500 }).catch((error: unknown) => error);
    await owners.run(50);
    await new Barrier(owners.open(), 'import', 2).wait();
    expect(await owners.settled(waiting)).toMatchObject({ code: 'timeout', outcome: 'unknown' });
  });

  it('times out with the outcome `failed` if it has not sent its key', async () => {
    const owners = new Owners();
    const barrier = new Barrier(owners.open({ openSession: () => new Promise(() => {}) }), 'import', 2);
    expect(await owners.rejection(barrier.wait({ timeoutMs: 50 }))).toMatchObject({ outcome: 'failed' });
  });

  it('does not double-count a process that retries before the store expires its old session', async () => {
    const owners = new Owners();
    const client = owners.client();
    const store = owners.open({
      async openSession(ttlMs) {
        // The store keeps the session longer than the client, as after a leader change.
        const { id } = await client.openSession(60_000);
        return { id, ttlMs, renew: () => new Promise(() => {}), end: async () => {} };
      },
    });
    const barrier = new Barrier(store, 'import', 2, { ttlMs: 1000 });
    expect(await owners.rejection(barrier.wait())).toMatchObject({ code: 'session-lost' });
    expect(await owners.rejection(barrier.wait({ timeoutMs: 500 }))).toMatchObject({ code: 'timeout' });
  });

  it('leaves only the gate key after all processes have passed', async () => {
    const owners = new Owners();
    const store = owners.open();
    for (let round = 0; round < 2; round++) {
      await owners.settled(Promise.all([new Barrier(store, 'a', 2).wait(), new Barrier(store, 'a', 2).wait()]));
    }
    await owners.clock.run(1);
    expect((await store.list('')).entries.map(({ key }) => key)).toEqual(['barriers/a/gate']);
  });

  it('starts over when its gate key is corrupt', async () => {
    const owners = new Owners();
    const store = owners.open();
    await store.put('barriers/a/gate', 'open!');
    await owners.settled(Promise.all([new Barrier(store, 'a', 2).wait(), new Barrier(store, 'a', 2).wait()]));
  });
});

it("a barrier wait resolves even if the barrier opens before the waiter's watch starts", async () => {
  const owners = new Owners();
  const late = Promise.withResolvers<void>();
  const slow = owners.open({ subscribe: (...args) => late.promise.then(() => owners.client().subscribe!(...args)) });
  const waiting = new Barrier(slow, 'import', 2).wait({ timeoutMs: 1000 });
  await owners.run(30);
  await owners.settled(new Barrier(owners.open(), 'import', 2).wait());
  late.resolve();
  await expect(owners.settled(waiting)).resolves.toBeUndefined();
});

it('a barrier wait fails with `session-lost` if its queue entry was deleted', async () => {
  const owners = new Owners();
  const store = owners.open();
  const waiting = new Barrier(owners.open(), 'import', 2).wait().catch((error: unknown) => error);
  await owners.run(30);
  await store.delete((await store.list('')).entries[0]!.key);
  await owners.settled(Promise.all([1, 2].map(() => new Barrier(owners.open(), 'import', 2).wait())));
  expect(await owners.settled(waiting)).toMatchObject({ code: 'session-lost' });
});

it('a wait at a barrier has the outcome unknown if the store closes after its arrival', async () => {
  const owners = new Owners();
  const store = owners.open();
  const waiting = new Barrier(store, 'a', 2).wait();
  await owners.run(100);
  void store.close();
  expect(await owners.rejection(waiting)).toMatchObject({ code: 'closed', outcome: 'unknown' });
});

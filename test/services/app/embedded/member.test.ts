import { describe, expect, it, vi } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { counter, defineState, map } from '../../../../src/entries/state.ts';
import { openCoordinator, saga } from '../../../../src/entries/transaction.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { CollectionMachine } from '../../../../src/replication/state/machine.ts';
import { GatedTransport } from '../../../../src/replication/state/stateful-set/gated-transport.ts';
import { Store } from '../../../../src/replication/state/store.ts';
import '../../../../src/services/app/embedded/add-job-type.ts';
import { openAppClient } from '../../../../src/services/app/embedded/client.ts';
import { splitMaxBytes } from '../../../../src/services/app/embedded/state.ts';
import { storeState } from '../../../../src/services/coordination/embedded/state.ts';
import { countAll, inCluster, writeToAll } from './cluster.ts';

/** Deliberately uses names that the jobs and sagas states also use. */
const shop = defineState(
  { rows: map<string, string>() },
  {
    add(
      { rows, context },
      id: string,
      inputs: string[],
      options?: { id?: string; key?: string; delayMs?: number; maxJobs?: number },
    ) {
      rows.set(id, 'open');
      const ids = inputs.map((input) => context.addJob('mails', input, options));
      if (id === 'bad') throw new Error('refused');
      return ids;
    },
    claim({ rows, context }, input: string) {
      rows.set('before', 'kept');
      try {
        return context.addJob('mails', input, { id: 'tried' });
      } catch (error) {
        return (error as { code: string }).code;
      }
    },
  },
  { get: ({ rows }, id: string) => rows.get(id) ?? null },
);

/** Each migration adds 100, and each revert 1000. */
const release = (version: number, fails = false) =>
  defineState(
    { total: counter() },
    { add: ({ total }) => total.add() },
    { get: ({ total }) => total.value },
    {
      version,
      migrate({ total }) {
        if (fails) throw new Error('a bug');
        total.add(100);
      },
      revert: ({ total }) => total.add(1000),
    },
  );

describe('an app member', () => {
  it(
    'keeps the data of all services through a snapshot, a catch-up and a restart',
    inCluster('abc', async (cluster) => {
      const a = await cluster.startAll({ state: shop, trailingEntries: 0, maxTrailingEntries: 0 });
      const client = cluster.client();
      await cluster.stop('c');
      await Promise.all([writeToAll(a, 'one'), writeToAll(client, 'two'), a.state.add('x', [])]);
      await a.member.node.snapshot();
      await writeToAll(a, 'three');
      for (const id of ['c', 'a']) {
        const app = await cluster.start(id, { state: shop });
        await app.member.ready();
        expect(await countAll(app)).toEqual([3, 3, 3, 3, 3]);
        expect(await app.state.get('x')).toBe('open');
        expect(app.member.status().snapshotIndex).toBeGreaterThan(0);
      }
      expect(Object.keys(a.state)).toEqual(['add', 'claim', 'get']);
      expect(cluster.errors).toEqual([]);
    }),
  );

  it(
    'keeps serving clients after its own handles are closed, and cleans up their sessions',
    inCluster('a', async (cluster) => {
      const a = await cluster.startAll();
      await Promise.all([a.store.close(), a.jobs.close(), a.streams.close()]);
      const client = cluster.client();
      const before = a.member.status().sessions.sessions;
      await new Mutex(client.store, 'books').run(() => writeToAll(client, 'one'));
      expect(await countAll(client)).toEqual([1, 1, 1, 1, 1]);
      await client.close();
      expect(a.member.status().sessions.sessions).toBe(before);
    }),
  );

  it(
    'writes nothing while a worker, a consumer, a coordinator and a lock are idle',
    inCluster('a', async (cluster) => {
      const a = await cluster.startAll();
      await using sagas = openCoordinator({ store: a.transactions, clock: cluster.clock });
      sagas.work([saga('other', async () => {})]);
      a.jobs.queue('mails').work(() => {});
      a.streams.stream('sales').consume('mail', () => {});
      await writeToAll(a, 'one');
      await new Mutex(a.store, 'books').run(async () => {
        await cluster.sleep(5000);
        const { lastIndex } = a.member.status();
        await cluster.sleep(70_000);
        expect(a.member.status().lastIndex).toBe(lastIndex);
      });
      expect((await a.store.list('')).entries.map(({ key }) => key)).toEqual(['one']);
    }),
  );

  it(
    'still has capacity for locks when the job quota is full',
    inCluster('a', async (cluster) => {
      expect(splitMaxBytes({ maxBytes: 32e6 })).toEqual({
        jobs: 12e6,
        sagas: 8e6,
        store: 8e6,
        groups: 2e6,
        limits: 2e6,
      });
      expect(splitMaxBytes({ maxBytes: 16 }).groups).toBe(1024 ** 2);
      const a = await cluster.startAll({ maxBytes: 16_000 });
      await a.jobs.queue('mails').add('x'.repeat(5500));
      await expect(a.jobs.queue('mails').add('x')).rejects.toMatchObject({ code: 'queue-full' });
      await new Mutex(a.store, 'books').run(() => a.store.put('k', 'x'.repeat(3500)));
      await expect(a.store.put('l', 'x'.repeat(500))).rejects.toMatchObject({ code: 'store-full' });
    }),
  );

  it(
    'serves a small rate limiter when another has filled the quota',
    inCluster('a', async (cluster) => {
      const a = await cluster.startAll({ maxBytes: 64_000, log() {} });
      const limiter = (name: string) => a.rateLimiter(name, { limit: 1, windowMs: 1e9, whenAway: 'refuse' });
      const large = limiter('large');
      for (let key = 0; await large.allow(`${key}`).catch(() => false); key++) expect(key).toBeLessThan(20);
      expect(await limiter('small').allow('ann')).toBe(true);
    }),
  );

  it(
    'refuses a state with a custom collection',
    inCluster('a', async (cluster) => {
      await expect(cluster.start('a', { state: storeState })).rejects.toThrow('custom collection');
    }),
  );

  it(
    "serves only the user's state on an additional transport",
    inCluster('a', async (cluster) => {
      const { clock } = cluster;
      const outside = new MemoryNetwork({ clock });
      (await cluster.startAll({ state: shop })).member.serve(outside.transport('a'));
      const browser = openAppClient({ transport: outside.transport('browser'), members: ['a'], state: shop, clock });
      await browser.state.add('x', ['1']);
      expect(await browser.state.get('x')).toBe('open');
      await expect(browser.jobs.queue('mails').add(1)).rejects.toMatchObject({ code: 'permission-denied' });
      await expect(browser.transactions.count()).rejects.toMatchObject({ code: 'permission-denied' });
      await browser.close();
    }),
  );

  it(
    'sets few timers while it is alone and idle',
    inCluster('a', async (cluster) => {
      await cluster.startAll();
      await cluster.sleep(3000);
      const after = vi.spyOn(cluster.clock, 'after');
      await cluster.sleep(10_000);
      expect(after.mock.calls.length).toBeLessThan(80);
    }),
  );

  it(
    'serves the store even while the gate of a GatedTransport is closed',
    inCluster('a', async (cluster) => {
      await cluster.start('a', { transport: new GatedTransport(cluster.network.transport('a')) });
      expect(await cluster.client().store.get('k')).toBeNull();
    }),
  );

  it.each([{ pollMs: -1 }, { electionTimeoutMs: -1 }])(
    'releases its channels when the start fails because of %o',
    (wrong) =>
      inCluster('a', async (cluster) => {
        const place = { transport: cluster.network.transport('x'), members: { x: null } };
        await expect(cluster.start('a', { ...place, ...wrong })).rejects.toMatchObject({ code: 'invalid-option' });
        await writeToAll(await cluster.start('a', place), 'one');
      })(),
  );
});

describe('context.addJob', () => {
  it(
    "adds jobs in the command's own log entry, and adds none if the command throws",
    inCluster('a', async (cluster) => {
      const a = await cluster.startAll({ state: shop });
      const mails = a.jobs.queue('mails');
      await cluster.sleep(2000);
      await expect(a.state.add('bad', ['0'])).rejects.toThrow('refused');
      const { lastIndex } = a.member.status();
      const ids = await a.state.add('good', ['1', '2', '3'], { key: 'k' });
      expect(a.member.status().lastIndex).toBe(lastIndex + 1);
      const handled: unknown[] = [];
      mails.work(({ id, input }) => void handled.push([id, input]));
      await cluster.sleep(100);
      await a.state.add('later', ['4'], { delayMs: 60_000 });
      await a.state.add('twice', ['5', '6'], { id: 'own' });
      await cluster.sleep(100); // far less than the poll interval
      expect(handled).toEqual([
        [ids[0], '1'],
        [ids[1], '2'],
        [ids[2], '3'],
        ['own', '5'],
      ]);
      await expect(a.state.add('x', ['7'], { ifWaiting: 'keep' } as never)).rejects.toThrow('use queue.add');
    }),
  );

  it(
    'leaves no trace of a rejected job when the command catches the error',
    inCluster('a', async (cluster) => {
      const a = await cluster.startAll({ state: shop, maxBytes: 1600 });
      expect(await a.state.claim('x'.repeat(1000))).toBe('queue-full');
      expect(await a.jobs.queue('mails').get('tried')).toBeNull();
      const again = await cluster.start('a', { state: shop });
      expect(await again.jobs.queue('mails').get('tried')).toBeNull();
      expect(await again.state.get('before')).toBe('kept');
    }),
  );

  it(
    'rejects with `queue-full` when maxJobs is reached',
    inCluster('a', async (cluster) => {
      const { state } = await cluster.startAll({ state: shop });
      await state.add('one', ['1', '2', '3'], { maxJobs: 3 });
      await expect(state.add('two', ['4'], { maxJobs: 3 })).rejects.toMatchObject({ code: 'queue-full' });
    }),
  );

  it('fails with `not-supported` outside an app', () => {
    expect(new Store(shop, null).run({ name: 'claim', args: [''] }, 1, 1)).toEqual({ value: 'not-supported' });
  });
});

describe("upgrading an app's state", () => {
  it(
    "a failed migration disables only the user's commands and queries",
    inCluster('a', async (cluster) => {
      await (await cluster.startAll({ state: release(2) })).state.add();
      const a = await cluster.start('a', { state: release(3, true) });
      for (const call of [() => a.member.ready(), a.state.add, a.state.get])
        await expect(call()).rejects.toMatchObject({ code: 'migration-failed' });
      await new Mutex(a.store, 'books').run(() => writeToAll(a, 'one'));
      expect(await countAll(cluster.client())).toEqual([1, 1, 1, 1, 1]);
      a.jobs.queue('other').work(() => {});
      await cluster.sleep(100);
      await cluster.client().jobs.queue('other').add(1);
      await cluster.sleep(100);
      expect(await a.jobs.queue('other').counts()).toMatchObject({ done: 1 });
    }),
  );

  it(
    'migrates and reverts while a lock is held',
    inCluster('abc', async (cluster) => {
      await (await cluster.startAll({ state: release(2) })).state.add();
      const client = cluster.client(release(2));
      const totals: number[] = [];
      await new Mutex(client.store, 'books').run(async ({ signal }) => {
        for (const [id, version] of [
          ['a', 3],
          ['b', 3],
          ['b', 2],
        ] as const) {
          await writeToAll(await cluster.start(id, { state: release(version) }), id + version);
          await cluster.sleep(3000);
          totals.push(await client.state.get());
        }
        expect(signal.aborted).toBe(false);
      });
      expect(totals).toEqual([1, 101, 1101]);
      expect(await countAll(client)).toEqual([3, 3, 3, 3, 3]);
    }),
  );

  it(
    'makes a new state available as soon as one member defines it',
    inCluster('abc', async (cluster) => {
      const a = await cluster.startAll();
      await writeToAll(a, 'one');
      const c = await cluster.start('c', { state: release(2) });
      expect(await c.state.add()).toBe(1);
      await (await cluster.start('c', { state: release(3) })).member.ready();
      await cluster.sleep(3000);
      expect(await cluster.client(release(3)).state.get()).toBe(101);
      await cluster.stop('c');
      await a.member.ready();
      await writeToAll(a, 'two');
      expect(await countAll(a)).toEqual([2, 2, 2, 2, 2]);
      expect(cluster.errors).toEqual([]);
    }),
  );

  it(
    "keeps the state's data across a restart without the `state` option",
    inCluster('a', async (cluster) => {
      await (await cluster.startAll({ state: release(2) })).state.add();
      await (await cluster.startAll()).member.node.snapshot();
      await expect(cluster.client(release(2)).state.get()).rejects.toThrow('a was opened without a state');
      expect(await (await cluster.startAll({ state: release(2) })).state.get()).toBe(1);
    }),
  );
});

describe("an app's rate limiters", () => {
  const rule = { limit: 3, windowMs: 30_000, whenAway: 'refuse' } as const;

  it(
    'buckets are shared by limiter name and key, and refill over time',
    inCluster('a', async (cluster) => {
      const a = await cluster.startAll();
      const limiters = [a, cluster.client()].map((app) => app.rateLimiter('orders', rule));
      const passing = async (key: string) =>
        (await Promise.all([0, 1, 0, 1, 0].map((at) => limiters[at]!.allow(key)))).filter(Boolean).length;
      expect([await passing('ann'), await passing('bob'), await passing('ann')]).toEqual([3, 3, 0]);
      expect(await a.rateLimiter('other', rule).allow('ann')).toBe(true);
      await cluster.sleep(21_000);
      expect(await passing('ann')).toBe(2);
    }),
  );

  it(
    'a limiter refuses `charge`',
    inCluster('a', async (cluster) => {
      const a = await cluster.startAll();
      await expect(a.rateLimiter('orders', rule).charge('ann', 1)).rejects.toMatchObject({ code: 'not-supported' });
    }),
  );

  it(
    'buckets stay within their memory quota, and are evicted once refilled',
    inCluster('a', async (cluster) => {
      const limiter = (await cluster.startAll({ maxBytes: 16 * 700 })).rateLimiter('orders', rule);
      for (const key of ['a', 'b', 'c', 'c']) await limiter.consume(key);
      await expect(limiter.consume('d')).rejects.toMatchObject({ code: 'limit-unavailable' });
      await cluster.sleep(11_000);
      await limiter.look('a').catch(() => {}); // makes the limiter notice that the store is available again
      await cluster.sleep(10);
      for (const key of ['d', 'e']) await limiter.consume(key);
      expect(await limiter.look('c')).toMatchObject({ remaining: 2 });
    }),
  );
});

it(
  '`maxSessions` of an app also limits the sessions of its store',
  inCluster('a', async (cluster) => {
    await cluster.startAll({ maxSessions: 4 });
    using findVictim = vi.spyOn(CollectionMachine.prototype, 'sessionNumbers');
    await cluster.sleep(2000);
    for (let i = 0; i < 5; i++) await cluster.client().store.put('key', 'value');
    expect(findVictim).toHaveBeenCalled();
  }),
);

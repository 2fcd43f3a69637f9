import { hostname } from 'node:os';
import { describe, expect, it } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { LeaseMutex, type LeaseOptions } from '../../../src/entries/kubernetes.ts';
import { errorResponse } from './api-server.ts';
import { forbidden, watch, World } from './world.ts';

describe('a LeaseMutex', () => {
  it('serves calls on the same mutex in order, one at a time, without waiting for a poll', async () => {
    const world = new World();
    const a = world.pod('a');
    const [mutex, events] = [a.mutex(), [] as string[]];
    const work = (name: string) =>
      mutex.run(async () => {
        events.push(`${name} begins`);
        await sleep(a, 100);
        events.push(`${name} ends`);
      });
    await world.settled(Promise.all(['1', '2', '3'].map(work)));
    expect(events).toEqual(['1 begins', '1 ends', '2 begins', '2 ends', '3 begins', '3 ends']);
    expect(world.clock.now()).toBeLessThan(2000);
  });

  it('refuses a second holder in the same process, on the same object or another', async () => {
    const world = new World();
    const a = world.pod('a');
    const mutex = a.mutex();
    await world.settled(mutex.lock());
    expect(await world.settled(Promise.all([mutex.tryLock(), a.mutex().tryLock()]))).toEqual([null, null]);
  });

  it('polls once for all its waiting calls', async () => {
    const world = new World();
    await world.settled(world.pod('a').mutex().lock());
    const b = world.pod('b');
    const mutex = b.mutex();
    for (let call = 0; call < 100; call++) watch(mutex.lock());
    await world.run(1900);
    expect(b.sent).toHaveLength(1);
  });

  it('releases when the action throws', async () => {
    const world = new World();
    const mutex = world.pod('a').mutex();
    await expect(world.settled(mutex.run(() => Promise.reject(new Error('a bug'))))).rejects.toThrow('a bug');
    expect(await world.settled(mutex.holder())).toBeNull();
  });

  it('acquires a free lock with `timeoutMs: 0`, and times out on a held lock', async () => {
    const world = new World();
    const mutex = world.pod('a').mutex();
    await world.settled(mutex.lock({ timeoutMs: 0 }));
    const error = { code: 'timeout', outcome: 'failed' };
    await expect(world.settled(mutex.lock({ timeoutMs: 0 }))).rejects.toMatchObject(error);
  });

  describe('`tryLock`', () => {
    /** A Lease of 5 s whose `renewTime` is `ageMs` old. */
    function heldLease(ageMs: number) {
      const world = new World();
      const pod = world.pod('a');
      const renew = (behindMs = ageMs) =>
        world.server.edit({
          holderIdentity: 'other',
          leaseDurationSeconds: 5,
          renewTime: new Date(pod.wall() - behindMs).toISOString().replace('Z', '000Z'),
        });
      renew();
      return { world, pod, renew };
    }

    it('takes the Lease of a crashed holder after observing it for its duration', async () => {
      const { world, pod } = heldLease(86_400_000);
      const start = pod.now();
      expect(await world.settled(pod.mutex().tryLock())).not.toBeNull();
      expect(pod.now() - start).toBeGreaterThanOrEqual(5000);
    });

    it('returns null at once for a Lease that was renewed recently', async () => {
      const { world, pod } = heldLease(1000);
      const start = pod.now();
      expect(await world.settled(pod.mutex().tryLock())).toBeNull();
      expect(pod.now() - start).toBeLessThan(1000);
    });

    it('returns null once an overdue holder renews the Lease', async () => {
      const { world, pod, renew } = heldLease(6000);
      const start = pod.now();
      pod.after(1000, () => renew(0));
      expect(await world.settled(pod.mutex().tryLock())).toBeNull();
      expect(pod.now() - start).toBeLessThan(5000);
    });

    it('leaves the Lease to a live holder whose clock is behind', async () => {
      const { world, pod, renew } = heldLease(86_400_000);
      pod.after(3000, renew);
      expect(await world.settled(pod.mutex().tryLock())).toBeNull();
    });
  });

  it.each([
    ['10.0.0.1:80_0123456789abcdef', '10.0.0.1:80'],
    ['node-1_5f0c1b1e-8a0e-4c57-9d0e-3c1f6f3f7a11', 'node-1'],
    ['my_pod', 'my_pod'],
  ])('parses the holder identity %s as the owner %s', async (identity, owner) => {
    const world = new World();
    world.server.edit({ holderIdentity: identity });
    expect(await world.settled(world.pod('a').mutex().holder())).toEqual({ identity, owner });
  });

  it('waits out an outage, and reports it once', async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = () => (world.clock.now() < 30_000 ? { answer: errorResponse(503, 'ServiceUnavailable') } : {});
    await world.settled(a.mutex().lock());
    expect(a.errors).toMatchObject([{ code: 'unavailable' }]);
  });

  it('includes the last server error in the timeout error of each waiting call', async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = () => ({ answer: errorResponse(503, 'ServiceUnavailable', 'shutting down') });
    const mutex = a.mutex();
    const calls = [2000, 1000].map((timeoutMs) => mutex.lock({ timeoutMs }).catch(String));
    expect(await world.settled(Promise.all(calls))).toEqual(Array(2).fill(expect.stringContaining('shutting down')));
  });

  it('throws from tryLock while the server is unreachable', async () => {
    const world = new World();
    const a = world.pod('a');
    a.isCutOff = true;
    await expect(world.settled(a.mutex().tryLock())).rejects.toMatchObject({ code: 'timeout' });
  });

  it.each([
    ['get', 'GET'],
    ['create', 'POST'],
    ['update', 'PUT'],
  ])('throws immediately without the %s permission, and names the RBAC rule to add', async (verb, refused) => {
    const world = new World();
    if (verb === 'update') world.server.edit({ holderIdentity: '' });
    const a = world.pod('a');
    a.fateOf = ({ method }) => (method === refused ? { answer: forbidden(verb) } : {});
    await expect(world.settled(a.mutex().lock())).rejects.toThrow(`verbs: ["${verb}"]`);
  });

  it('keeps waiting, and reports an error, when a permission is temporarily revoked', async () => {
    const world = new World();
    world.server.edit({ holderIdentity: 'crashed', leaseDurationSeconds: 5 });
    const a = world.pod('a');
    a.fateOf = ({ at }) => (at > 1000 && at < 20_000 ? { answer: forbidden('get') } : {});
    await world.settled(a.mutex().lock());
    expect(a.errors).toMatchObject([{ code: 'unauthorized' }]);
  });

  it('throws when the namespace is missing', async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = () => ({ answer: errorResponse(404, 'NotFound', 'namespaces "shop" not found') });
    await expect(world.settled(a.mutex({ namespace: 'shop' }).lock())).rejects.toThrow('namespaces "shop" not found');
  });

  it('stops waiting when its client is closed', async () => {
    const world = new World();
    world.server.edit({ holderIdentity: 'other' });
    const a = world.pod('a');
    const locking = a.mutex().lock();
    await world.run(1000);
    await a.client.close();
    await expect(world.settled(locking)).rejects.toMatchObject({ code: 'closed' });
  });

  const metadata = { uid: 'u', resourceVersion: '1' };
  it.each([
    ['uid', {}],
    ['resourceVersion', { metadata: { uid: 'u', resourceVersion: 1 } }],
    ['spec', { metadata, spec: 'held' }],
    ['holderIdentity', { metadata, spec: { holderIdentity: 7 } }],
    ['leaseDurationSeconds', { metadata, spec: { leaseDurationSeconds: '15' } }],
    ['leaseTransitions', { metadata, spec: { leaseTransitions: -1 } }],
  ])('rejects a response with an invalid %s, and writes nothing', async (field, body) => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = () => ({ answer: { status: 200, body } });
    const error = { code: 'malformed', message: expect.stringContaining(`as ${field}`) as unknown };
    await expect(world.settled(a.mutex().lock())).rejects.toMatchObject(error);
    expect(a.sent).toHaveLength(1);
  });
});

describe('LeaseMutex options', () => {
  const { client } = new World().pod('a');

  it.each(['Jobs/x', '', 'a..b', '-a', 'a_b', 'a'.repeat(254), 7])('rejects the name %j', (name) => {
    expect(() => new LeaseMutex(client, name as string)).toThrow(/^name is/);
  });

  it.each<LeaseOptions>([
    { ttlMs: 0 },
    { ttlMs: 2000 },
    { ttlMs: 3500 },
    { renewDeadlineMs: 15_000 },
    { renewDeadlineMs: 1000 },
    { retryPeriodMs: 8400 },
    { retryPeriodMs: 0 },
    { namespace: 'Shop' },
    { owner: 'a'.repeat(254) },
    { owner: '\ud800' },
  ])('rejects the options %j', (options) => {
    expect(() => new LeaseMutex(client, 'jobs', options)).toThrow(new RegExp(`^${Object.keys(options)[0]} is`));
  });

  it('uses the host name as the default owner', async () => {
    const world = new World();
    const mutex = new LeaseMutex(world.pod('a').client, 'jobs');
    await world.settled(mutex.lock());
    expect(await world.settled(mutex.holder())).toMatchObject({ owner: hostname() });
  });
});

it('disposing of a grant frees its Lease', async () => {
  const world = new World();
  const grant = await world.settled(world.pod('a').mutex().lock());
  expect(await world.settled(Promise.resolve(grant[Symbol.asyncDispose]()).then(() => world.spec.holderIdentity))).toBe(
    '',
  );
});

it('`tryLock` does not retry a write that the API server forbids', async () => {
  const world = new World();
  const a = world.pod('a');
  a.once('POST', { answer: forbidden('create') });
  await expect(world.settled(a.mutex().tryLock())).rejects.toThrow('create');
});

it('a `LeaseMutex` reports once that fencing tokens went backwards after an etcd restore', async () => {
  const world = new World();
  const a = world.pod('a');
  const mutex = a.mutex();
  const use = () => world.settled(mutex.run(() => {}));
  await use();
  const { lease, revision } = world.server;
  await use();
  expect(a.errors).toEqual([]);
  Object.assign(world.server, { lease, revision });
  await use();
  await use();
  expect(a.errors).toMatchObject([{ code: 'went-back' }]);
});

it('a `LeaseMutex` call that times out passes its attempt to the next call', async () => {
  const world = new World();
  const a = world.pod('a');
  a.fateOf = () => ({ answerMs: 100 });
  const mutex = a.mutex();
  const first = mutex.lock({ timeoutMs: 150 }).catch((error: unknown) => error);
  await world.settled(mutex.lock({ timeoutMs: 1000 }));
  expect(await first).toMatchObject({ code: 'timeout' });
  expect(a.sent.map(({ method }) => method)).toEqual(['GET', 'POST']);
});

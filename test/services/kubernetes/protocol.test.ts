import { describe, expect, it } from 'vitest';
import { Fence, SessionLostError, type Fenced } from '../../../src/entries/coordination.ts';
import type { LeaseOptions } from '../../../src/entries/kubernetes.ts';
import { errorResponse } from './api-server.ts';
import { GoCandidate } from './go-candidate.ts';
import { forbidden, watch, World, type Pod } from './world.ts';

const OLD = '2001-01-01T00:00:00.000000Z';
const RIVAL = { holderIdentity: 'go', leaseDurationSeconds: 15, acquireTime: OLD, renewTime: OLD, leaseTransitions: 4 };

/** A world in which the pod `a` holds the Lease. */
async function withHeldLease(options: LeaseOptions = {}) {
  const world = new World();
  const a = world.pod('a');
  const grant = await world.settled(a.mutex(options).lock());
  return { world, server: world.server, a, grant };
}

const methods = ({ sent }: Pod): string[] => sent.map(({ method }) => method);

describe('acquiring a Lease', () => {
  it('creates a missing Lease with zero transitions and microsecond timestamps', async () => {
    const { world, a } = await withHeldLease();
    expect(methods(a)).toEqual(['GET', 'POST']);
    const time: unknown = expect.stringMatching(/^2030-01-01T00:00:00\.\d{6}Z$/);
    expect(world.spec).toEqual({
      holderIdentity: expect.stringMatching(/^a_[\da-f]{16}$/),
      leaseDurationSeconds: 15,
      acquireTime: time,
      renewTime: time,
      leaseTransitions: 0,
    });
  });

  it.each([
    ['long ago', OLD],
    ['in the future', '2099-01-01T00:00:00.000000Z'],
  ])("waits for the current holder's full lease duration when `renewTime` is %s", async (_, renewTime) => {
    const world = new World();
    world.server.edit({ ...RIVAL, leaseDurationSeconds: 40, renewTime });
    const locking = watch(world.pod('a').mutex({ ttlMs: 3000 }).lock());
    await world.run(40_000);
    expect(locking.isSettled()).toBe(false);
    await world.run(1000);
    expect(locking.isSettled()).toBe(true);
  });

  it("measures the holder's lease duration from when the read response arrived", async () => {
    const world = new World();
    const a = world.pod('a');
    a.once('GET', { requestMs: 4000 });
    const locking = watch(a.mutex({ retryPeriodMs: 100 }).lock());
    await world.run(3900);
    world.server.edit(RIVAL);
    await world.run(15_000);
    expect(locking.isSettled()).toBe(false);
  });

  it('falls back to its own ttlMs when the record has no duration', async () => {
    const world = new World();
    world.server.edit({ holderIdentity: 'by-hand' });
    await world.settled(world.pod('a').mutex({ ttlMs: 6000 }).lock());
    expect(Math.floor(world.clock.now() / 2000)).toBe(3);
  });

  it('respects renewals that are dated 2001, and differ by a microsecond', async () => {
    const world = new World();
    world.server.edit(RIVAL);
    const locking = watch(world.pod('a').mutex().lock());
    for (let renewal = 1; renewal <= 5; renewal++) {
      await world.run(8000);
      world.server.edit({ renewTime: OLD.replace('0Z', `${renewal}Z`) });
    }
    expect(locking.isSettled()).toBe(false);
  });

  it('does not mistake a changed annotation for a renewal', async () => {
    const world = new World();
    world.server.edit(RIVAL);
    const locking = watch(world.pod('a').mutex().lock());
    for (let second = 0; second < 20; second++) {
      await world.run(1000);
      world.server.edit({}, { annotations: { second } });
    }
    expect(locking.isSettled()).toBe(true);
  });

  it('reads every 2 to 4.4 seconds while it waits', async () => {
    const { world } = await withHeldLease();
    const b = world.pod('b');
    watch(b.mutex().lock());
    await world.run(60_000);
    const gaps = b.sent.slice(1).map(({ at }, index) => at - b.sent[index]!.at);
    expect(new Set(methods(b))).toEqual(new Set(['GET']));
    expect(gaps.filter((gap) => gap < 2000 || gap > 4600)).toEqual([]);
    expect(Math.max(...gaps) - Math.min(...gaps)).toBeGreaterThan(1000);
  });

  it.each([
    [4, 5],
    [2 ** 31 - 1, 2 ** 31 - 1],
  ])('sets acquireTime, and updates leaseTransitions from %i to %i', async (before, leaseTransitions) => {
    const world = new World();
    world.server.edit({ ...RIVAL, holderIdentity: '', leaseTransitions: before });
    await world.settled(world.pod('a').mutex().lock());
    expect(world.spec).toMatchObject({ leaseTransitions, acquireTime: expect.stringMatching(/^2030/) });
  });

  it('keeps metadata and unknown fields of the spec when it acquires, renews and releases', async () => {
    const world = new World();
    const metadata = { labels: { app: 'shop' }, ownerReferences: [{ name: 'shop' }] };
    const spec = { strategy: 'OldestEmulationVersion', future: [1] };
    world.server.edit(spec, metadata);
    const grant = await world.settled(world.pod('a').mutex().lock());
    await world.run(3000);
    await world.settled(grant.release());
    expect(world.server.lease).toMatchObject({ metadata, spec: { ...spec, holderIdentity: '' } });
  });

  it.each(['missing', 'released'])('grants a %s Lease to only one of two concurrent candidates', async (state) => {
    const world = new World();
    if (state === 'released') world.server.edit({ holderIdentity: '' });
    const pods = [world.pod('a'), world.pod('b')];
    const grants = await world.settled(Promise.all(pods.map((pod) => pod.mutex().tryLock())));
    expect(pods.map(({ sent }) => sent.length)).toEqual([2, 2]);
    expect(grants.filter((grant) => grant !== null)).toHaveLength(1);
  });

  it('distinguishes two processes with the same owner and the same random seed', async () => {
    const world = new World();
    const tryLock = () =>
      world.settled(
        world
          .pod('a')
          .mutex({ random: () => 0.5 })
          .tryLock(),
      );
    expect(await tryLock()).not.toBeNull();
    expect(await tryLock()).toBeNull();
  });

  it.each(['lock', 'tryLock'] as const)(
    '%s detects that a write whose response was lost acquired the Lease',
    async (call) => {
      const world = new World();
      const a = world.pod('a');
      a.once('POST', { answerMs: Infinity });
      const grant = await world.settled(a.mutex()[call]());
      expect(methods(a)).toEqual(['GET', 'POST', 'GET', 'PUT']);
      expect(world.spec.leaseTransitions).toBe(0);
      expect(grant!.validUntil).toBe(a.sent[3]!.at + 10_000);
    },
  );

  it('releases a Lease acquired by an unanswered write when the caller times out', async () => {
    const world = new World();
    const a = world.pod('a');
    a.once('POST', { answerMs: Infinity });
    await expect(world.settled(a.mutex().lock({ timeoutMs: 1000 }))).rejects.toMatchObject({ code: 'timeout' });
    await world.run(500);
    expect(world.spec.holderIdentity).toBe('');
  });

  it('returns no grant if the response is read after the renew deadline', async () => {
    const world = new World();
    const a = world.pod('a');
    a.once('POST', { answerMs: 1000 });
    const trying = a.mutex().tryLock();
    await world.run(500);
    a.pause();
    await world.run(1000);
    a.jump(10_000);
    a.resume();
    expect(await world.settled(trying)).toBeNull();
  });
});

describe('holding a Lease', () => {
  it('renews every 2 seconds without a read, and preserves acquireTime and leaseTransitions', async () => {
    const { world, a, grant } = await withHeldLease();
    const { acquireTime } = world.spec;
    await world.run(21_000);
    expect(methods(a).slice(2)).toEqual(Array(10).fill('PUT'));
    expect(world.spec).toMatchObject({ acquireTime, leaseTransitions: 0, renewTime: expect.stringContaining(':20.') });
    expect(() => grant.requireHeld()).not.toThrow();
  });

  it('advances renewTime by the monotonic clock when the wall clock is set back', async () => {
    const { world, a } = await withHeldLease();
    a.wallOffsetMs = -3_600_000;
    await world.run(21_000);
    expect(world.spec.renewTime).toMatch(/^2030-01-01T00:00:20\./);
  });

  it('keeps renewTime in step with the clock when the retry period is under a second', async () => {
    const { world } = await withHeldLease({ ttlMs: 3000 });
    await world.run(20_500);
    expect(world.spec.renewTime).toMatch(/^2030-01-01T00:00:20\./);
  });

  it('bumps renewTime by a second if the previous renewal was in the same second', async () => {
    const { world, a } = await withHeldLease();
    const applied: string[] = [];
    a.fateOf = ({ method, body }) => {
      if (method === 'GET' || body!.metadata.resourceVersion !== world.server.lease!.metadata.resourceVersion)
        return {};
      if (applied.push(body!.spec.renewTime!.slice(17, 19)) > 1) return {};
      world.server.handle(method, body);
      return { answer: errorResponse(500, 'InternalError') };
    };
    await world.run(2900);
    expect(applied).toEqual(['02', '03']);
  });

  it('keeps a client-go candidate waiting, even with the shortest lease duration', async () => {
    const { world, grant } = await withHeldLease({ ttlMs: 3000 });
    const go = new GoCandidate(world.pod('go'), 'go');
    void go.run(world.random);
    await world.run(30_000);
    expect([go.terms, grant.signal.aborted]).toEqual([0, false]);
  });

  it('counts its deadline from before the renewal was sent', async () => {
    const { world, a, grant } = await withHeldLease();
    a.once('PUT', { answerMs: 1900 });
    await world.run(3950);
    expect(grant.validUntil).toBe(a.sent[2]!.at + 10_000);
  });

  it('counts its first deadline from before the acquiring write was sent', async () => {
    const world = new World();
    const a = world.pod('a');
    a.once('POST', { answerMs: 1500 });
    expect((await world.settled(a.mutex().lock())).validUntil).toBe(a.sent[1]!.at + 10_000);
  });

  it('loses the Lease at the renew deadline, and aborts the request in flight', async () => {
    const { world, a, grant } = await withHeldLease();
    a.isCutOff = true;
    await world.run(grant.validUntil - world.clock.now() - 1);
    expect([grant.signal.aborted, a.sent.at(-1)!.signal!.aborted]).toEqual([false, false]);
    await world.run(1);
    expect([grant.signal.aborted, a.sent.at(-1)!.signal!.aborted]).toEqual([true, true]);
    expect(grant.signal.reason).toBeInstanceOf(SessionLostError);
    expect(a.errors.at(-1)).toBe(grant.signal.reason);
  });

  it('survives a single hanging request without reporting an error', async () => {
    const { world, a, grant } = await withHeldLease();
    a.once('PUT', { requestMs: Infinity });
    await world.run(15_000);
    expect([grant.signal.aborted, a.errors]).toEqual([false, []]);
  });

  it('loses the Lease when writes fail but reads work, and reports the write error', async () => {
    const { world, a, grant } = await withHeldLease();
    a.fateOf = ({ method }) =>
      method === 'GET' ? {} : { answer: errorResponse(500, 'InternalError', 'etcd is full') };
    await world.run(10_000);
    expect(grant.signal.reason).toMatchObject({
      code: 'session-lost',
      message: expect.stringContaining('etcd is full'),
    });
  });

  it('loses the Lease when every write conflicts, even if reads still show it as the holder', async () => {
    const { world, a, grant } = await withHeldLease();
    a.fateOf = ({ method }) => (method === 'GET' ? {} : { answer: errorResponse(409, 'Conflict') });
    await world.run(10_000);
    expect(grant.signal.reason).toMatchObject({ cause: { code: 'conflict' } });
  });

  it('reports a missing update permission at the first renewal', async () => {
    const { world, a } = await withHeldLease();
    a.fateOf = () => ({ answer: forbidden('update') });
    await world.run(2200);
    expect(a.errors).toMatchObject([{ code: 'unauthorized', message: expect.stringContaining('verbs: ["update"]') }]);
  });

  it('keeps the Lease when the response to a renewal is lost', async () => {
    const { world, a, grant } = await withHeldLease();
    a.once('PUT', { answerMs: Infinity });
    await world.run(20_000);
    expect(methods(a).slice(2, 6)).toEqual(['PUT', 'PUT', 'GET', 'PUT']);
    expect(grant.signal.aborted).toBe(false);
  });

  it('keeps the Lease when a label is added, and preserves the label', async () => {
    const { world, server, grant } = await withHeldLease();
    server.edit({}, { labels: { new: 'yes' } });
    await world.run(15_000);
    expect([grant.signal.aborted, server.lease!.metadata['labels']]).toEqual([false, { new: 'yes' }]);
  });

  it('loses an overwritten Lease at the next renewal, and leaves the new holder alone', async () => {
    const { world, server, grant } = await withHeldLease();
    server.edit(RIVAL);
    await world.run(2200);
    expect(() => grant.requireHeld()).toThrow('another holder');
    await world.settled(grant.release());
    expect(world.spec).toEqual(RIVAL);
  });

  it('loses a deleted Lease at the next renewal, and does not recreate it', async () => {
    const { world, server, grant } = await withHeldLease();
    server.lease = null;
    await world.run(2200);
    expect([grant.signal.aborted, server.lease]).toEqual([true, null]);
  });

  it('loses a Lease that was deleted and restored from a copy', async () => {
    const { world, server, grant } = await withHeldLease();
    const copy = world.spec;
    server.lease = null;
    server.edit(copy);
    await world.run(2200);
    expect(grant.signal.aborted).toBe(true);
  });

  it('detects the loss of the Lease after a process pause, before any timer fires', async () => {
    const { world, a, grant } = await withHeldLease();
    a.pause();
    await world.run(10_000);
    expect(() => grant.requireHeld()).toThrow('this process was paused');
    expect(grant.signal.aborted).toBe(true);
  });

  it('sends no renewal when it wakes after the deadline', async () => {
    const { world, a, grant } = await withHeldLease();
    a.pause();
    await world.run(11_000);
    a.resume();
    await world.run(5000);
    expect([grant.signal.aborted, methods(a)]).toEqual([true, ['GET', 'POST']]);
  });

  it('does not revive a grant when a renewal response is read after the deadline', async () => {
    const { world, a, grant } = await withHeldLease();
    a.once('PUT', { answerMs: 500 });
    await world.run(2200);
    a.jump(8000);
    await world.run(500);
    expect(grant.signal.aborted).toBe(true);
  });
});

describe('releasing a Lease', () => {
  it('empties the holder, sets a duration of 1, keeps the transitions, and stops renewing', async () => {
    const { world, a, grant } = await withHeldLease();
    await world.settled(Promise.all([grant.release(), grant.release()]));
    await world.run(20_000);
    expect(world.spec).toMatchObject({ holderIdentity: '', leaseDurationSeconds: 1, leaseTransitions: 0 });
    expect([methods(a), a.errors, grant.signal.aborted]).toEqual([['GET', 'POST', 'PUT'], [], false]);
    expect(() => grant.requireHeld()).toThrow('the Lease default/jobs is closed');
  });

  it('a renewal that arrives late does not undo the release', async () => {
    const { world, a, grant } = await withHeldLease();
    a.once('PUT', { requestMs: 1000 });
    await world.run(2200);
    await world.settled(grant.release());
    await world.run(2000);
    expect(world.spec.holderIdentity).toBe('');
  });

  it('releases the Lease while a renewal response is in flight', async () => {
    const { world, a, grant } = await withHeldLease();
    a.once('PUT', { answerMs: 1000 });
    await world.run(2200);
    await world.settled(grant.release());
    expect(world.spec.holderIdentity).toBe('');
  });

  it('retries the release after a server error', async () => {
    const { world, a, grant } = await withHeldLease();
    a.once('PUT', { answer: errorResponse(503, 'ServiceUnavailable') });
    await world.settled(grant.release());
    expect([world.spec.holderIdentity, a.errors]).toEqual(['', []]);
  });

  it('gives up at the renew deadline, and reports the error', async () => {
    const { world, a, grant } = await withHeldLease();
    a.fateOf = () => ({ answer: errorResponse(503, 'ServiceUnavailable') });
    await world.settled(grant.release());
    expect(world.clock.now()).toBeLessThan(10_200);
    expect(a.errors).toMatchObject([{ code: 'unavailable' }]);
  });

  it('frees a Lease whose deadline has passed if nobody else has taken it', async () => {
    const { world, a, grant } = await withHeldLease();
    a.isCutOff = true;
    await world.run(10_000);
    a.isCutOff = false;
    await world.settled(grant.release());
    expect(world.spec.holderIdentity).toBe('');
  });
});

describe('fencing tokens', () => {
  it('the next holder gets a higher token even if the Lease was deleted', async () => {
    const { world, server, grant } = await withHeldLease();
    const { token } = grant;
    await world.run(4500);
    server.lease = null;
    const next = (await world.settled(world.pod('b').mutex().tryLock()))!;
    expect([grant.token, grant.signal.aborted, world.spec.leaseTransitions]).toEqual([token, false, 0]);
    const fence = new Fence();
    fence.check(JSON.parse(JSON.stringify(next)) as Fenced);
    expect(() => fence.check(grant)).toThrow('too old');
  });

  it('tokens are exact beyond 2^53', async () => {
    const world = new World();
    world.server.revision = 2n ** 63n - 2n;
    expect((await world.settled(world.pod('a').mutex().lock())).token).toBe(2n ** 63n - 1n);
  });

  it.each(['v7', '0x10', '1e3', '-5', ' 5', '1'.repeat(21)])(
    '`lock` fails with `no-fencing` if `resourceVersion` is "%s"',
    async (version) => {
      const world = new World();
      world.server.versionOf = () => version;
      await expect(world.settled(world.pod('a').mutex().lock())).rejects.toMatchObject({
        code: 'no-fencing',
        message: expect.stringContaining(`"${version}"`),
      });
      await world.run(500);
      expect(world.spec.holderIdentity).toBe('');
    },
  );
});

import { describe, expect, it } from 'vitest';
import { sleep, sleepInBackground } from '../../../src/core/waiting/index.ts';
import type { Grant } from '../../../src/entries/coordination.ts';
import { errorResponse } from './api-server.ts';
import { forbidden, watch, World, type Pod } from './world.ts';

/** Calls `election.run` with work that takes `stopMs` to stop after its signal aborts. */
function startCandidate(pod: Pod, stopMs = 0, signal?: AbortSignal) {
  const [election, grants, stopped] = [pod.election(), [] as Grant[], [] as Grant[]];
  const work = async (grant: Grant): Promise<void> => {
    grants.push(grant);
    await sleepInBackground(pod, Infinity, grant.signal);
    await sleep(pod, stopMs);
    stopped.push(grant);
  };
  const ended = election.run(work, { signal });
  return { election, grants, stopped, ended, ...watch(ended) };
}

describe('campaign and resign', () => {
  it('`resign` hands the Lease to the next candidate, which gets a higher token', async () => {
    const world = new World();
    const election = world.pod('a').election();
    const first = await world.settled(election.campaign());
    const next = world.pod('b').election().campaign();
    const resigning = election.resign();
    expect(first.signal.aborted).toBe(true);
    await world.settled(resigning);
    expect((await world.settled(next)).token).toBeGreaterThan(first.token);
    expect(world.clock.now()).toBeLessThan(5000);
  });

  it("releasing a leader's grant aborts its signal", async () => {
    const world = new World();
    const grant = await world.settled(world.pod('a').election().campaign());
    void grant.release();
    expect(grant.signal.reason).toMatchObject({ code: 'closed' });
  });

  it('`resign` cancels an in-flight campaign, and leaves the Lease free', async () => {
    const world = new World();
    const a = world.pod('a');
    a.once('POST', { answerMs: 1000 });
    const election = a.election();
    const campaign = election.campaign().catch((error: unknown) => error);
    await world.run(500);
    await world.settled(election.resign());
    expect(world.spec.holderIdentity).toBe('');
    expect(await campaign).toMatchObject({ code: 'closed' });
    expect((await world.settled(election.campaign())).signal.aborted).toBe(false);
  });

  it('`campaign`, `run` and `observe` reject after `close`', async () => {
    const election = new World().pod('a').election();
    await election.close();
    for (const call of [election.campaign(), election.run(() => {}), election.observe().next()]) {
      await expect(call).rejects.toThrow('the election is closed');
    }
  });
});

describe('LeaseElection.run', () => {
  it('aborts the work when the Lease is lost, and campaigns again', async () => {
    const world = new World();
    const a = world.pod('a');
    const { grants, stopped } = startCandidate(a);
    await world.run(1000);
    a.isCutOff = true;
    await world.run(40_000);
    expect(stopped.map(({ signal }) => signal.reason as unknown)).toMatchObject([{ code: 'session-lost' }]);
    a.isCutOff = false;
    await world.until(() => grants.length === 2);
    expect(grants[1]!.token).toBeGreaterThan(grants[0]!.token);
  });

  it('reports work that outlives the Lease, and starts no new term until that work stops', async () => {
    const world = new World();
    const a = world.pod('a');
    const { grants, stopped } = startCandidate(a, 40_000);
    await world.run(1000);
    world.server.lease = null;
    await world.run(30_000);
    expect([grants.length, stopped.length]).toEqual([1, 0]);
    expect(a.errors).toMatchObject([{ code: 'session-lost' }, { message: expect.stringContaining('still runs') }]);
    await world.until(() => grants.length === 2);
  });

  it('keeps leading after the work has returned', async () => {
    const world = new World();
    const grants: Grant[] = [];
    watch(
      world
        .pod('a')
        .election()
        .run((grant) => grants.push(grant)),
    );
    await world.run(30_000);
    expect(grants.map(({ signal }) => signal.aborted)).toEqual([false]);
  });

  it('reports work that throws, and lets another candidate lead first', async () => {
    const world = new World();
    const [a, bug] = [world.pod('a'), new Error('a bug')];
    watch(a.election().run(() => sleep(a, 1000).then(() => Promise.reject(bug))));
    await world.run(500);
    const b = startCandidate(world.pod('b'));
    await world.run(20_000);
    expect([a.errors, b.grants.length]).toEqual([[bug], 1]);
  });

  it.each([
    ['the abort reason', (reason: unknown) => reason],
    ['an error caused by the abort reason', (cause: unknown) => new Error('aborted', { cause })],
  ])('does not report work that stops with %s', async (_, errorOf) => {
    const world = new World();
    const a = world.pod('a');
    const election = a.election();
    const ended = election.run(async ({ signal }) => {
      await sleepInBackground(a, Infinity, signal);
      throw errorOf(signal.reason);
    });
    await world.run(1000);
    await world.settled(Promise.all([election.close(), ended]));
    expect(a.errors).toEqual([]);
  });

  it('campaigns again after `resign`, whether or not it was the leader', async () => {
    const world = new World();
    const [a, b] = [startCandidate(world.pod('a')), startCandidate(world.pod('b'))];
    await world.run(1000);
    await world.settled(b.election.resign());
    await world.run(5000);
    await world.settled(a.election.resign());
    await world.until(() => b.grants.length === 1);
    await world.settled(b.election.close());
    await world.until(() => a.grants.length === 2);
    expect([a.isSettled(), b.isSettled()]).toEqual([false, true]);
  });

  it.each(['close', 'signal'])('keeps renewing the Lease after %s until the work function has stopped', async (end) => {
    const world = new World();
    const [pod, controller] = [world.pod('a'), new AbortController()];
    const a = startCandidate(pod, 14_000, controller.signal);
    await world.run(1000);
    const b = startCandidate(world.pod('b'));
    if (end === 'close') void a.election.close();
    else controller.abort('stop');
    await world.run(13_900);
    expect([a.grants[0]!.signal.aborted, a.isSettled(), b.grants]).toEqual([true, false, []]);
    expect(() => a.grants[0]!.requireHeld()).not.toThrow();
    expect(await world.settled(a.ended.catch(String))).toBe(end === 'close' ? undefined : 'stop');
    expect([world.spec.holderIdentity?.startsWith('a_'), pod.errors]).toEqual([false, []]);
  });

  it('keeps the Lease if `close` times out waiting for the work function', async () => {
    const world = new World();
    const pod = world.pod('a');
    const a = startCandidate(pod, 60_000);
    await world.run(1000);
    const b = startCandidate(world.pod('b'));
    await world.settled(a.election.close());
    expect(pod.errors).toMatchObject([{ code: 'timeout', message: expect.stringContaining('stop the work') }]);
    await world.run(40_000);
    expect([a.stopped, b.grants]).toEqual([[], []]);
    await world.until(() => b.grants.length === 1);
  });

  it('returns when `close` is called during a campaign', async () => {
    const world = new World();
    world.server.edit({ holderIdentity: 'other' });
    const a = startCandidate(world.pod('a'));
    await world.run(1000);
    await world.settled(Promise.all([a.election.close(), a.ended]));
    expect([a.grants, world.spec.holderIdentity]).toEqual([[], 'other']);
  });

  it('eventually rejects if it has permission to create the Lease but not to update it', async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = ({ method }) => (method === 'PUT' ? { answer: forbidden('update') } : {});
    await expect(world.settled(startCandidate(a).ended)).rejects.toThrow('verbs: ["update"]');
  });
});

describe('LeaseElection.observe', () => {
  function startObserver(pod: Pod) {
    const [election, seen] = [pod.election(), [] as (string | null)[]];
    const ended = (async () => {
      for await (const leader of election.observe()) seen.push(leader && leader.owner);
    })();
    watch(ended);
    return { election, seen, ended };
  }

  it("yields each leader change once, including a silent leader's expiry, and never writes", async () => {
    const world = new World();
    const [a, b, observer] = [world.pod('a'), world.pod('b'), world.pod('observer')];
    const { seen } = startObserver(observer);
    await world.run(1000);
    const grant = await world.settled(a.election().campaign());
    await world.run(20_000);
    await world.settled(grant.release().then(() => b.election().campaign()));
    await world.run(5000);
    b.isCutOff = true;
    await world.run(25_000);
    expect(seen).toEqual([null, 'a', 'b', null]);
    expect(observer.sent.filter(({ method }) => method !== 'GET')).toEqual([]);
  });

  it('reports an outage, continues after it, and rejects on close', async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = ({ at }) => (at < 10_000 ? { answer: errorResponse(503, 'ServiceUnavailable') } : {});
    const { election, seen, ended } = startObserver(a);
    await world.run(15_000);
    await election.close();
    await expect(ended).rejects.toThrow('the election is closed');
    expect([seen, a.errors.length]).toEqual([[null], 1]);
  });

  it('throws without permission to read the Lease', async () => {
    const world = new World();
    const a = world.pod('a');
    a.fateOf = () => ({ answer: forbidden('get') });
    await expect(world.settled(startObserver(a).ended)).rejects.toThrow('verbs: ["get"]');
  });
});

it('`run` reports an unrelated error that the work function throws while stopping', async () => {
  const world = new World();
  const a = world.pod('a');
  const election = a.election();
  const error = new Error('the last write failed');
  const ended = election.run(({ signal }) => sleepInBackground(a, Infinity, signal).then(() => Promise.reject(error)));
  await world.run(500);
  await world.settled(Promise.all([election.close(), ended]));
  expect(a.errors).toEqual([error]);
});

it('`isLeader` is true from the election until `resign`', async () => {
  const world = new World();
  const { election } = startCandidate(world.pod('a'), 1000);
  expect(election.isLeader).toBe(false);
  await world.run(1000);
  expect(election.isLeader).toBe(true);
  void election.resign();
  expect(election.isLeader).toBe(false);
});

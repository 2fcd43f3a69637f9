import { describe, expect, it, vi } from 'vitest';
import { Election, type Holder } from '../../../../src/entries/coordination.ts';
import { pause, QuorateError } from '../../../../src/entries/core.ts';
import { QueueLock } from '../../../../src/services/coordination/recipes/queue-lock.ts';
import { Owners } from '../owners.ts';
import { collect } from './collect.ts';

const candidate = (owners: Owners, owner: string): Election => new Election(owners.open(), 'scheduler', { owner });

/** Records each leader that an observer of the election sees. */
function recordLeaders(election: Election): (string | null)[] {
  const leaders: (string | null)[] = [];
  const record = (leader: Holder | null): void => void leaders.push(leader?.owner ?? null);
  void (async () => {
    for await (const leader of election.observe()) record(leader);
  })();
  return leaders;
}

describe('an election', () => {
  it('elects candidates in turn, and reports each leader to observers', async () => {
    const owners = new Owners();
    const [a, b] = [candidate(owners, 'a'), candidate(owners, 'b')];
    const leaders = recordLeaders(candidate(owners, 'watcher'));
    await owners.clock.run(1);
    const first = await owners.settled(a.campaign());
    const next = b.campaign();
    await owners.clock.run(10);
    await a.resign();
    const second = await owners.settled(next);
    expect(second.token).toBeGreaterThan(first.token);
    await b.resign();
    await owners.clock.run(10);
    expect(leaders).toEqual([null, 'a', 'b', null]);
  });

  it('replaces a paused leader, which then detects that it lost its session', async () => {
    const owners = new Owners();
    const paused = owners.openPausable();
    const old = await new Election(paused.store, 'scheduler', { owner: 'old', ttlMs: 1000 }).campaign();
    const leaders = recordLeaders(candidate(owners, 'watcher'));
    paused.pause();
    await owners.settled(candidate(owners, 'new').campaign());
    expect(() => old.requireHeld()).toThrow(expect.objectContaining({ code: 'session-lost' }));
    expect(old.signal.aborted).toBe(true);
    expect(leaders).toEqual(['old', 'new']);
  });

  it.each(['resign', 'release'])('aborts the leadership signal synchronously on %s', async (how) => {
    const store = new Owners().open();
    const election = new Election(store, 'scheduler');
    const [leadership, other] = [await election.campaign(), await new Election(store, 'other').campaign()];
    const ending = how === 'resign' ? election.resign() : leadership.release();
    expect(leadership.signal.reason).toMatchObject({ code: 'closed' }); // before another candidate can be elected
    await ending;
    expect([other.signal.aborted, (await election.campaign()).signal.aborted]).toEqual([false, false]);
  });

  it('cancels a pending campaign on `resign`, and allows a new campaign', async () => {
    const owners = new Owners();
    const [a, b] = [candidate(owners, 'a'), candidate(owners, 'b')];
    await a.campaign();
    const campaign = b.campaign();
    await owners.clock.run(1);
    await b.resign();
    await expect(campaign).rejects.toMatchObject({ code: 'closed' });
    const again = b.campaign();
    await a.resign();
    await expect(owners.settled(again)).resolves.toMatchObject({ isShared: false });
  });

  it('frees the leadership when `resign` races with being elected', async () => {
    for (let turns = 0; turns < 60; turns++) {
      const owners = new Owners();
      const one = candidate(owners, 'a');
      const campaign = one.campaign().catch(() => {});
      for (let turn = 0; turn < turns; turn++) await Promise.resolve();
      await one.resign();
      await campaign;
      expect(await owners.settled(candidate(owners, 'b').campaign({ timeoutMs: 100 }))).toBeDefined();
    }
  });

  it('can be watched until a signal aborts', async () => {
    const owners = new Owners();
    const controller = new AbortController();
    const leaders = candidate(owners, 'watcher').observe({ signal: controller.signal });
    expect(await leaders.next()).toEqual({ done: false, value: null });
    const next = leaders.next();
    controller.abort(new Error('enough'));
    await expect(next).rejects.toThrow('enough');
  });
});

it('`observe` reports a new leader that has the same name as the previous leader', async () => {
  const owners = new Owners();
  const election = (): Election => new Election(owners.open(), 'a', { owner: 'web' });
  const first = await election().campaign();
  const [seen, next] = [collect(election().observe()), election().campaign()];
  await owners.run(20);
  await first.release();
  await owners.run(20);
  expect(seen.map((leader) => leader?.token)).toEqual([first.token, (await next).token]);
});

it('`observe` reports leaders in order, and skips a candidate that resigned while waiting', async () => {
  const owners = new Owners();
  const candidates = ['a', 'b', 'c', 'd'].map((name) => candidate(owners, name));
  for (const each of candidates) {
    each.campaign().catch(() => {});
    await owners.run(20);
  }
  const leaders = recordLeaders(candidate(owners, 'watcher'));
  await owners.run(20);
  for (const at of [0, 2, 1]) {
    await candidates[at]!.resign();
    await owners.run(20);
  }
  expect(leaders).toEqual(['a', 'b', 'd']);
});

it('an observer sees a leader that was elected before its watch began', async () => {
  const owners = new Owners();
  const leaders = candidate(owners, 'watcher').observe();
  expect((await leaders.next()).value).toBeNull();
  await candidate(owners, 'a').campaign();
  expect((await owners.settled(leaders.next())).value).toMatchObject({ owner: 'a' });
});

describe('Election.run', () => {
  it.each(['resign', 'abort'])('hands over after %s only when the work has stopped', async (how) => {
    const [owners, stop] = [new Owners(), new AbortController()];
    const a = candidate(owners, 'a');
    const leaders = recordLeaders(a);
    await owners.clock.run(1);
    const work = () => new Promise<void>((resolve) => void owners.clock.after(500, resolve));
    const ended = a.run(work, { signal: stop.signal }).catch((error: unknown) => error);
    await owners.clock.run(1);
    const next = candidate(owners, 'b').campaign();
    void (how === 'resign' ? a.resign() : stop.abort());
    await owners.clock.run(400);
    expect(leaders).toEqual([null, 'a']);
    await owners.clock.run(2000);
    await (await next).release();
    await owners.clock.run(2000);
    expect(leaders).toEqual([null, 'a', 'b', how === 'resign' ? 'a' : null]);
    stop.abort();
    expect(await owners.settled(ended)).toBe(stop.signal.reason);
  });

  it('reports errors from the work function, campaigns again, and stops when the store closes', async () => {
    const [owners, errors] = [new Owners(), [] as unknown[]];
    const store = owners.open();
    let terms = 0;
    const running = new Election(store, 'a', { onError: (error) => errors.push(error) }).run(() => {
      if (++terms < 3) throw new Error('bug');
    });
    await owners.clock.run(60_000);
    await owners.settled(Promise.all([store.close(), running]));
    expect([terms, errors.length]).toEqual([3, 2]);
  });
});

it('`run` campaigns again if `resign` is called while another process is the leader', async () => {
  const owners = new Owners();
  const [a, b] = [candidate(owners, 'a'), candidate(owners, 'b')];
  await owners.settled(a.campaign());
  let terms = 0;
  void b.run(() => terms++);
  await owners.clock.run(10);
  for (const election of [b, a]) await owners.settled(election.resign());
  await owners.clock.run(2000);
  expect(terms).toBe(1);
});

it('`resign` aborts the work of `run`, and resolves only after the work has stopped', async () => {
  const owners = new Owners();
  const election = candidate(owners, 'a');
  const stopped = vi.fn();
  void election.run(async ({ signal }) => {
    await pause(owners.clock, 5000, signal);
    await pause(owners.clock, 500);
    stopped(signal.aborted);
  });
  await owners.clock.run(10);
  const resigned = election.resign().then(() => [...stopped.mock.calls]);
  expect(await owners.settled(resigned)).toEqual([[true]]);
});

it.each<[string, number, (cause: unknown) => unknown]>([
  ['the abort reason', 0, (cause) => cause],
  ['a wrapped abort reason', 0, (cause) => new Error('aborted', { cause })],
  ['an unrelated error', 1, () => new Error('cleanup failed')],
])('when aborted work throws %s, `run` reports %i errors', async (_, count, errorOf) => {
  const [owners, onError] = [new Owners(), vi.fn()];
  const election = new Election(owners.open(), 'a', { onError });
  void election.run(async ({ signal }) => {
    await pause(owners.clock, 5000, signal);
    throw errorOf(signal.reason);
  });
  await owners.clock.run(10);
  await owners.settled(election.resign());
  expect(onError).toHaveBeenCalledTimes(count);
});

it('`run` rejects when the store fails with a permanent error', async () => {
  const owners = new Owners();
  const store = owners.open();
  vi.spyOn(store, 'enqueue').mockRejectedValue(new QuorateError('unauthorized', 'no access'));
  const failed = vi.fn();
  new Election(store, 'a').run(() => {}).catch(failed);
  await owners.clock.run(100);
  expect(failed.mock.calls).toMatchObject([[{ code: 'unauthorized' }]]);
});

it('`run` campaigns again after it loses the leadership', async () => {
  const owners = new Owners();
  const paused = owners.openPausable();
  const tokens: bigint[] = [];
  void new Election(paused.store, 'a', { ttlMs: 1000, onError() {} }).run(({ token }) => tokens.push(token));
  await owners.clock.run(10);
  paused.pause();
  await owners.clock.run(3000);
  paused.resume();
  await owners.clock.run(3000);
  expect(new Set(tokens).size).toBe(2);
});

it('`run` reports a temporary failure of its campaign, and campaigns again', async () => {
  const [owners, onError, work] = [new Owners(), vi.fn(), vi.fn()];
  const lock = vi.spyOn(QueueLock.prototype, 'lock').mockRejectedValueOnce(new QuorateError('unavailable', 'away'));
  new Election(owners.open(), 'a', { onError }).run(work).catch(() => {});
  await owners.clock.run(3000);
  lock.mockRestore();
  expect([onError.mock.calls.length, work.mock.calls.length]).toEqual([1, 1]);
});

it('`run` starts no work after a `resign` that races with being elected', async () => {
  const late: number[] = [];
  for (let turns = 0; turns < 100; turns++) {
    const owners = new Owners();
    const election = candidate(owners, 'a');
    let hasResigned = false;
    void election.run(() => hasResigned && late.push(turns));
    for (let turn = 0; turn < turns; turn++) await Promise.resolve();
    hasResigned = true;
    void election.resign();
    await owners.clock.run(1);
  }
  expect(late).toEqual([]);
});

it('`leader` returns the current leader, or `null`', async () => {
  const owners = new Owners();
  const [a, b] = [candidate(owners, 'a'), candidate(owners, 'b')];
  expect(await owners.settled(b.leader())).toBeNull();
  const { token } = await owners.settled(a.campaign());
  void b.campaign();
  expect(await owners.settled(b.leader())).toMatchObject({ owner: 'a', token });
});

it.each<[string, (election: Election) => unknown]>([
  ['campaign', (election) => election.campaign()],
  ['run', (election) => election.run(() => {})],
])('`isLeader` is true from the election by `%s` until `resign`', async (_, start) => {
  const owners = new Owners();
  const [a, b] = [candidate(owners, 'a'), candidate(owners, 'b')];
  expect(a.isLeader).toBe(false);
  [a, b].forEach(start);
  await owners.run(20);
  expect([a.isLeader, b.isLeader]).toEqual([true, false]);
  void a.resign();
  expect(a.isLeader).toBe(false);
  await owners.run(20);
  expect([a.isLeader, b.isLeader]).toEqual([false, true]);
});

it('`isLeader` is false after a pause that outlasts the session, before any timer has fired', async () => {
  const owners = new Owners();
  const paused = owners.openPausable();
  const election = new Election(paused.store, 'scheduler', { ttlMs: 1000 });
  await owners.settled(election.campaign());
  paused.pause();
  await owners.run(1100);
  expect(election.isLeader).toBe(false);
});

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { inspect } from '../../../src/entries/inspect.ts';
import {
  Distances,
  memberEndpoints,
  memberHealth,
  Membership,
  type MembershipOptions,
} from '../../../src/entries/membership.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

/** Members on a virtual clock. */
class TestGroup extends VirtualTime {
  readonly network = new MemoryNetwork({ clock: this.clock, latencyMs: 1 });
  readonly errors: unknown[] = [];
  #starts = 0;

  start(name: string, options: Partial<MembershipOptions> = {}): Membership {
    const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: ++this.#starts, pid: 1 };
    const transport = options.transport ?? this.network.transport(name);
    const onError = (error: unknown): unknown => this.errors.push(error);
    const member = new Membership({ transport, gpid, clock: this.clock, seed: 1, onError, ...options });
    onTestFinished(() => member.close());
    return member;
  }

  async pair(): Promise<[Membership, Membership]> {
    const [a, b] = [this.start('a'), this.start('b')];
    await this.settled(b.join(['a']));
    return [a, b];
  }
}

describe('a member that is partitioned twice', () => {
  it('becomes unhealthy, then recovers and reappears in the endpoints, each time', async () => {
    const scene = new TestGroup();
    const [a] = await scene.pair();
    const [heard, lists] = [[] as unknown[], memberEndpoints(a)];
    const unsubscribe = memberHealth(a).subscribe((...change) => heard.push(change));
    for (let i = 0; i < 2; i++) {
      scene.network.disconnect('a', 'b');
      await scene.clock.run(60_000);
      expect([heard.splice(0).at(-1), (await lists.next()).value]).toEqual([['b', false], [{ node: 'a' }]]);
      const next = lists.next();
      scene.network.connect('a', 'b');
      await scene.clock.run(120_000);
      expect([heard.splice(0).at(-1), (await next).value]).toEqual([
        ['b', true],
        [{ node: 'a' }, { node: 'b' }],
      ]);
    }
    unsubscribe();
    await lists.return!();
    expect([a.eventNames(), scene.errors]).toEqual([[], []]);
  });
});

describe('memberHealth', () => {
  it('does not call an `onRecovery` listener after it unsubscribes', async () => {
    const scene = new TestGroup();
    const [a, transport, restarted] = [scene.start('a'), scene.network.transport('b'), vi.fn()];
    memberHealth(a).onRecovery!(restarted)();
    for (let i = 0; i < 2; i++) {
      await using b = scene.start('b', { transport });
      await scene.settled(b.join(['a']));
    }
    expect(restarted).not.toHaveBeenCalled();
  });

  it('reports a restart to `onRecovery`, and treats unknown members as unhealthy', async () => {
    const scene = new TestGroup();
    const [a, transport] = [scene.start('a'), scene.network.transport('b')];
    const [health, restarted] = [memberHealth(a), vi.fn()];
    health.onRecovery!(restarted);
    for (let i = 0; i < 2; i++) {
      await using b = scene.start('b', { transport });
      await scene.settled(b.join(['a']));
    }
    expect([restarted.mock.calls, health.isHealthy('stranger')]).toEqual([[['b']], false]);
  });
});

describe('a member', () => {
  it('can leave and rejoin repeatedly, with `leave()` waiting each time', async () => {
    const scene = new TestGroup();
    const [a, b] = await scene.pair();
    for (let i = 0; i < 3; i++) {
      const hasLeft = vi.fn();
      const leaving = Promise.all([b.leave(), b.leave()]).then(hasLeft);
      await scene.clock.run(0);
      expect(hasLeft).not.toHaveBeenCalled();
      await scene.settled(leaving);
      expect(a.member('b')?.state).toBe('left');
      await scene.settled(b.join(['a']));
      await scene.clock.run(2000);
      expect(a.member('b')?.state).toBe('alive');
    }
  });

  it('settles pending calls on close, and rejects later calls', async () => {
    const scene = new TestGroup();
    const [a] = await scene.pair();
    scene.network.disconnect('a', 'b');
    const waiting = Promise.allSettled([a.join(['b']), a.query('q'), a.leave()]);
    await a.close();
    expect(await waiting).toMatchObject([{ reason: { code: 'closed' } }, { value: { missing: ['a', 'b'] } }, {}]);
    expect(() => a.broadcast('late')).toThrow('is closed');
  });

  it('keeps the responses to concurrent queries separate, even if one query is aborted', async () => {
    const scene = new TestGroup();
    const [a, b] = await scene.pair();
    for (const one of [a, b]) one.answer('echo', (value) => value);
    const controller = new AbortController();
    const first = a.query('echo', 0, { signal: controller.signal }).catch(() => {});
    const others = Promise.all([1, 2].map((value) => a.query('echo', value)));
    controller.abort();
    await first;
    expect((await scene.settled(others)).map(({ answers }) => [...answers.values()])).toEqual([
      [1, 1],
      [2, 2],
    ]);
  });

  it('rejects an oversized broadcast, and reports an oversized query response', async () => {
    const scene = new TestGroup();
    const a = scene.start('a');
    expect(() => a.broadcast('x', 'x'.repeat(512))).toThrow('at most 512 bytes');
    a.answer('q', () => 'x'.repeat(600));
    expect((await scene.settled(a.query('q', null, { timeoutMs: 10 }))).missing).toEqual(['a']);
    expect(scene.errors).toMatchObject([{ code: 'query-failed' }]);
  });

  it('sends a handler error to `onError` unless a listener other than `inspect` is attached', async () => {
    const scene = new TestGroup();
    const a = scene.start('a');
    await using _ = inspect({ a });
    a.answer('q', () => Promise.reject(new Error('no')));
    await scene.settled(a.query('q', null, { timeoutMs: 10 }));
    const listener = vi.fn();
    await scene.settled(a.on('error', listener).query('q', null, { timeoutMs: 10 }));
    expect([scene.errors.length, listener.mock.calls.length]).toEqual([1, 1]);
  });

  it('rejects a broadcast while its queue is full, and accepts broadcasts once it drains', async () => {
    const scene = new TestGroup();
    const [a] = await scene.pair();
    const flood = async (): Promise<void> => {
      for (let i = 0; i < 10_000; i++) {
        a.broadcast('x');
        if (i % 100 === 0) await scene.clock.run(0);
      }
    };
    await expect(flood()).rejects.toMatchObject({ code: 'overloaded' });
    await scene.clock.run(120_000);
    a.broadcast('x');
  });

  it('counts malformed messages, and reports members beyond `maxMembers`', async () => {
    const scene = new TestGroup();
    const a = scene.start('a', { maxMembers: 2 });
    scene.network.transport('stranger').channel('membership').send('a', 'hello');
    for (const name of ['b', 'c', 'd']) await scene.settled(scene.start(name).join(['a']));
    expect([a.status().malformed, scene.errors[0]]).toMatchObject([1, { code: 'overloaded' }]);
  });

  it('reports a fatal failure to `onError`, and throws it', async () => {
    const scene = new TestGroup();
    const transport = scene.network.transport('a');
    vi.spyOn(transport.channel('membership'), 'send').mockImplementation(() => {
      throw new Error('broken');
    });
    const uncaught = await uncaughtDuring(async () => {
      const joined = scene.start('a', { transport }).join(['b']);
      expect(await scene.rejection(joined)).toMatchObject({ code: 'membership-failed' });
    });
    expect(uncaught).toEqual(scene.errors);
    expect(scene.errors).toMatchObject([{ code: 'membership-failed' }]);
  });
});

it('`Distances` removes its listener when disposed', () => {
  const a = new TestGroup().start('a');
  {
    using _ = new Distances(a);
    expect(a.listenerCount('answered')).toBe(1);
  }
  expect(a.listenerCount('answered')).toBe(0);
});

it('a query sent right after a broadcast gets all its responses', async () => {
  const scene = new TestGroup();
  const [a, b] = await scene.pair();
  for (const member of [a, b]) member.answer('load', () => 1);
  a.broadcast('news');
  expect(await scene.settled(a.query('load'))).toMatchObject({ missing: [] });
});

it('a query does not wait for a member that has left', async () => {
  const scene = new TestGroup();
  const [a, b] = await scene.pair();
  await scene.settled(b.leave());
  await scene.until(() => a.living === 1);
  a.answer('load', () => 1);
  expect(await scene.settled(a.query('load'))).toMatchObject({ missing: [] });
});

it('`hasLeft` is false after a member rejoins', async () => {
  const scene = new TestGroup();
  const [, b] = await scene.pair();
  await scene.settled(b.leave());
  await scene.settled(b.join(['a']));
  expect(b.hasLeft).toBe(false);
});

it('a member rejects broadcasts beyond 1024 in one burst until its queue drains', async () => {
  const scene = new TestGroup();
  const [a, b] = await scene.pair();
  const received = vi.fn();
  b.on('broadcast', received);
  for (let i = 0; i < 1024; i++) a.broadcast('n', i);
  expect(() => a.broadcast('n', 1024)).toThrow('the broadcast queue');
  await scene.clock.run(60_000);
  a.broadcast('n', 1024);
  await scene.clock.run(5000);
  expect(received).toHaveBeenCalledTimes(1025);
});

it('a member with no peers accepts a burst of broadcasts beyond the queue limit', async () => {
  const scene = new TestGroup();
  const received = vi.fn();
  const a = scene.start('a');
  a.on('broadcast', received);
  for (let i = 0; i < 1500; i++) a.broadcast('n', i);
  await scene.clock.run(0);
  expect(received).toHaveBeenCalledTimes(1500);
});

it('a burst evicts only broadcasts that have already been sent', async () => {
  const scene = new TestGroup();
  const [a, b] = await scene.pair();
  let received = 0;
  b.on('broadcast', () => received++);
  for (let i = 0; i < 600; i++) a.broadcast('n', i);
  while (received < 200) await scene.clock.run(50);
  for (let i = 0; i < 600; i++) a.broadcast('n', i);
  expect(() => Array.from({ length: 400 }, () => a.broadcast('n', 0))).toThrow('the broadcast queue');
  await scene.clock.run(60_000);
  expect(received).toBeGreaterThanOrEqual(1200);
});

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { inspect } from '../../../src/entries/inspect.js';
import {
  Distances,
  memberEndpoints,
  memberHealth,
  Membership,
  type MembershipOptions,
} from '../../../src/entries/membership.js';
import { MemoryNetwork } from '../../../src/entries/transport/memory.js';
import { VirtualTime } from '../../support/virtual-time.js';

/** Members on a virtual clock. */
class Scene extends VirtualTime {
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

describe('a member that is cut off twice', () => {
  it('is unhealthy and healthy again each time, and comes back into the lists', async () => {
    const scene = new Scene();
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

describe('health by membership', () => {
  it('tells of no restart after the listener was taken off', async () => {
    const scene = new Scene();
    const [a, transport, restarted] = [scene.start('a'), scene.network.transport('b'), vi.fn()];
    memberHealth(a).onRecovery!(restarted)();
    for (let i = 0; i < 2; i++) {
      await using b = scene.start('b', { transport });
      await scene.settled(b.join(['a']));
    }
    expect(restarted).not.toHaveBeenCalled();
  });

  it('tells of a restart, and takes strangers for healthy', async () => {
    const scene = new Scene();
    const [a, transport] = [scene.start('a'), scene.network.transport('b')];
    const [health, restarted] = [memberHealth(a), vi.fn()];
    health.onRecovery!(restarted);
    for (let i = 0; i < 2; i++) {
      await using b = scene.start('b', { transport });
      await scene.settled(b.join(['a']));
    }
    expect([restarted.mock.calls, health.isHealthy('stranger')]).toEqual([[['b']], true]);
  });
});

describe('a member', () => {
  it('can leave and join again and again, and waits each time', async () => {
    const scene = new Scene();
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

  it('ends what waits when it closes, and refuses what comes later', async () => {
    const scene = new Scene();
    const [a] = await scene.pair();
    scene.network.disconnect('a', 'b');
    const waiting = Promise.allSettled([a.join(['b']), a.query('q'), a.leave()]);
    await a.close();
    expect(await waiting).toMatchObject([{ reason: { code: 'closed' } }, { value: { missing: ['a', 'b'] } }, {}]);
    expect(() => a.broadcast('late')).toThrow('is closed');
  });

  it('gives each of several queries its own answers, also after one was given up', async () => {
    const scene = new Scene();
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

  it('refuses too large a broadcast, and reports too large an answer', async () => {
    const scene = new Scene();
    const a = scene.start('a');
    expect(() => a.broadcast('x', 'x'.repeat(512))).toThrow('at most 512 bytes');
    a.answer('q', () => 'x'.repeat(600));
    expect((await scene.settled(a.query('q', null, { timeoutMs: 10 }))).missing).toEqual(['a']);
    expect(scene.errors).toMatchObject([{ code: 'query-failed' }]);
  });

  it('reports a handler that throws while only an inspection listens, but not beside a listener', async () => {
    const scene = new Scene();
    const a = scene.start('a');
    await using _ = inspect({ a });
    a.answer('q', () => Promise.reject(new Error('no')));
    await scene.settled(a.query('q', null, { timeoutMs: 10 }));
    const listener = vi.fn();
    await scene.settled(a.on('error', listener).query('q', null, { timeoutMs: 10 }));
    expect([scene.errors.length, listener.mock.calls.length]).toEqual([1, 1]);
  });

  it('refuses a broadcast while too many wait, and takes one again later', async () => {
    const scene = new Scene();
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

  it('counts what is not a message, and reports members beyond maxMembers', async () => {
    const scene = new Scene();
    const a = scene.start('a', { maxMembers: 2 });
    scene.network.transport('stranger').channel('membership').send('a', 'hello');
    for (const name of ['b', 'c', 'd']) await scene.settled(scene.start(name).join(['a']));
    expect([a.status().malformed, scene.errors[0]]).toMatchObject([1, { code: 'overloaded' }]);
  });

  it('gives onError the failure that stops it', async () => {
    const scene = new Scene();
    const transport = scene.network.transport('a');
    vi.spyOn(transport.channel('membership'), 'send').mockImplementation(() => {
      throw new Error('broken');
    });
    const joined = scene.start('a', { transport }).join(['b']);
    expect(await scene.rejection(joined)).toMatchObject({ code: 'membership-failed' });
    expect(scene.errors).toMatchObject([{ code: 'membership-failed' }]);
  });
});

it('distances stop listening when they are disposed of', () => {
  const a = new Scene().start('a');
  {
    using _ = new Distances(a);
    expect(a.listenerCount('answered')).toBe(1);
  }
  expect(a.listenerCount('answered')).toBe(0);
});

it('a query right behind a broadcast gets its answers', async () => {
  const scene = new Scene();
  const [a, b] = await scene.pair();
  for (const member of [a, b]) member.answer('load', () => 1);
  a.broadcast('news');
  expect(await scene.settled(a.query('load'))).toMatchObject({ missing: [] });
});

it('a query does not wait for a member that has left', async () => {
  const scene = new Scene();
  const [a, b] = await scene.pair();
  await scene.settled(b.leave());
  await scene.until(() => a.living === 1);
  a.answer('load', () => 1);
  expect(await scene.settled(a.query('load'))).toMatchObject({ missing: [] });
});

it('a member that joins again no longer says that it has left', async () => {
  const scene = new Scene();
  const [, b] = await scene.pair();
  await scene.settled(b.leave());
  await scene.settled(b.join(['a']));
  expect(b.hasLeft).toBe(false);
});

it('refuses broadcasts beyond its queue in one burst, and takes them again later', async () => {
  const scene = new Scene();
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

it('a member that is alone takes a burst of any size', async () => {
  const scene = new Scene();
  const received = vi.fn();
  const a = scene.start('a');
  a.on('broadcast', received);
  for (let i = 0; i < 1500; i++) a.broadcast('n', i);
  await scene.clock.run(0);
  expect(received).toHaveBeenCalledTimes(1500);
});

it('a burst displaces broadcasts that were sent, and no others', async () => {
  const scene = new Scene();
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

// A server or job is removed and re-added under the same name while the old instance is still in use. The two must not
// be confused.
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { PeakEwma } from 'quorate/balancer';
import { BoundedLoads } from 'quorate/hashing';
import { memoryJobs } from 'quorate/jobs/embedded';
import { VirtualClock } from 'quorate/testing';
import { sleep } from '../../src/base/waiting/index.js';
import { drive } from '../services/jobs/drive.js';
import { sendByte, refusingAddress, tunnel } from '../traffic/tcp/loopback.js';

it('draining a re-added server waits for a connection opened before its removal', async () => {
  const { proxy, back, client, server } = await tunnel();
  proxy.setServers([await refusingAddress()]);
  proxy.setServers([back.address]);
  let isDrained = false;
  const drained = proxy.drain(back.address).then(() => (isDrained = true));
  await sendByte(client, server);
  expect(isDrained).toBe(false);
  await once(client.resetAndDestroy(), 'close');
  await drained;
});

it('a server is not penalised for a request that began before it was replaced', () => {
  let now = 0;
  const balancer = new PeakEwma(['a', 'b'], { now: () => now });
  const old = balancer.pickNode('a')!;
  balancer.remove('a');
  balancer.add('a');
  for (const lease of [balancer.pickNode('a')!, balancer.pickNode('b')!]) {
    now += 10;
    lease.done();
  }
  old.done({ failed: true });
  expect(balancer.pick().node).toBe('a');
});

it('`BoundedLoads` ignores the release of leases acquired before their node was re-added', () => {
  const [used, fresh] = [new BoundedLoads(['a', 'b', 'c']), new BoundedLoads(['a', 'b', 'c'])];
  const acquire = (nodes: BoundedLoads) => Array.from({ length: 20 }, () => nodes.acquire('hot')!);
  const old = acquire(used);
  used.remove(old[0]!.node);
  used.add(old[0]!.node);
  for (const lease of old) lease.done();
  expect(acquire(used).map(({ node }) => node)).toEqual(acquire(fresh).map(({ node }) => node));
});

it('removing a running job leaves a new job with the same id intact', async () => {
  const clock = new VirtualClock(0, 1.8e12);
  await using jobs = memoryJobs({ clock });
  const { engine } = jobs;
  const queue = jobs.queue('q');
  await drive(clock, queue.add('first', { id: 'x', key: 'k' }));
  await drive(clock, engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 60_000, limits: {} }));
  const removal = queue.remove('x');
  await drive(clock, sleep(clock, 100), 10);
  // Another process finishes the job and reuses its id before this process polls.
  const second = { queue: 'q', id: 'x', key: null, priority: 0, input: '"second"', meta: '', children: null };
  const get = engine.get.bind(engine);
  const replaced = engine
    .settle('q', [{ id: 'x', claim: 'c', type: 'done' }])
    .then(() => engine.add([{ ...second, delayMs: 0, runAt: 0, maxJobs: 9 }]));
  engine.get = (...args) => replaced.then(() => get(...args));
  await drive(clock, removal, 500);
  expect(await drive(clock, engine.get('q', 'x'))).toMatchObject({ input: '"second"' });
});

import { describe, expect, it, onTestFinished } from 'vitest';
import { onAbort, pauseInBackground } from '../../../../src/base/waiting/index.js';
import { Membership } from '../../../../src/entries/membership.js';
import type { GossipTransport } from '../../../../src/entries/transport/gossip.js';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.js';
import { Seeds } from '../../../../src/replication/membership/node/seeds.js';
import { VirtualTime } from '../../../virtual-time.js';
import { catchWarnings } from '../../../warnings.js';

/** Members on a virtual clock. `web` has one seed, and its random pauses are the longest. */
class Scene extends VirtualTime {
  readonly network = new MemoryNetwork({ clock: this.clock, latencyMs: 1 });
  /** Who answers at the address of the seed. */
  holder: string | null = null;
  /** How often `web` has asked that. */
  looks = 0;
  #starts = 0;

  start(name: string) {
    const transport = this.network.transport(name);
    const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: ++this.#starts, pid: 1 };
    // So that only the looks at the seed bring it back.
    const membership = new Membership({ transport, gpid, clock: this.clock, seed: 1, healIntervalMs: 1e9 });
    const crash = async (): Promise<void> => {
      if (this.holder === name) this.holder = null;
      await Promise.all([membership.close(), transport.close()]);
    };
    return { membership, crash };
  }

  startSeed(name = 'seed') {
    this.holder = name;
    return this.start(name);
  }

  async startWeb(): Promise<Membership> {
    const { membership } = this.start('web');
    const identify: GossipTransport['identify'] = async (_, { signal } = {}) => {
      this.looks++;
      return this.holder ?? new Promise((_, reject) => onAbort(signal!, () => reject(signal!.reason)));
    };
    const seeds = new Seeds(membership, { id: 'web', identify }, ['seed:1'], {
      clock: this.clock,
      random: () => 0.999,
    });
    onTestFinished(() => membership.close());
    await this.settled(seeds.ready(10_000));
    return membership;
  }
}

describe('a member whose seed is gone', () => {
  it.each([
    ['seed', 500],
    ['another', 500],
    ['seed', 600_000],
  ])('is alone, and finds %s there within 3 s when it starts %d ms later', async (name, downMs) => {
    const scene = new Scene();
    const seed = scene.startSeed();
    const web = await scene.startWeb();
    await scene.settled(seed.membership.leave());
    await seed.crash();
    await scene.clock.run(downMs);
    scene.startSeed(name);
    await scene.clock.run(3000);
    expect(web.member(name)?.state).toBe('alive');
  });

  it('looks soon when the last other member goes, too', async () => {
    const scene = new Scene();
    const seed = scene.startSeed();
    const web = await scene.startWeb();
    const other = scene.start('other');
    await scene.settled(other.membership.join(['seed']));
    await seed.crash();
    await scene.clock.run(300_000);
    const { looks } = scene;
    await scene.until(() => scene.looks > looks); // its next rest is a long one
    await scene.clock.run(1100);
    await scene.settled(other.membership.leave());
    scene.startSeed();
    await scene.clock.run(3000);
    expect(web.member('seed')?.state).toBe('alive');
  });

  it('looks rarely while it has company', async () => {
    const scene = new Scene();
    const seed = scene.startSeed();
    await scene.startWeb();
    await scene.settled(scene.start('other').membership.join(['seed']));
    await seed.crash();
    await scene.clock.run(600_000);
    expect(scene.looks).toBeLessThan(25);
  });

  it('stays out of the group when it has left, though the seed comes back', async () => {
    const scene = new Scene();
    const seed = scene.startSeed();
    const web = await scene.startWeb();
    await scene.settled(seed.membership.leave());
    await seed.crash();
    await scene.settled(web.leave());
    scene.startSeed();
    await scene.clock.run(60_000);
    expect(web.status().self.state).toBe('left');
  });
});

it.each([
  [false, [{ code: 'no-seed' }]],
  [true, []],
])('reports once that no seed answers, unless ready says so (%s)', async (asks, expected) => {
  const [scene, warnings] = [new Scene(), catchWarnings()];
  const { membership, crash } = scene.start('web');
  onTestFinished(crash);
  const platform = { clock: scene.clock, random: () => 0.5 };
  const seeds = new Seeds(membership, { id: 'web', identify: () => new Promise(() => {}) }, ['seed:1'], platform);
  if (asks) await scene.settled(seeds.ready(100));
  await scene.settled(pauseInBackground(scene.clock, 30_000));
  expect(warnings).toMatchObject(expected);
});

it('a member looks soon for a seed that goes again, however long that was away before', async () => {
  const scene = new Scene();
  const first = scene.startSeed();
  await scene.startWeb();
  await scene.settled(first.membership.leave());
  await first.crash();
  await scene.clock.run(20_000);
  const second = scene.startSeed();
  await scene.clock.run(5000);
  const { looks } = scene;
  const left = second.membership.leave();
  await scene.clock.run(1000);
  expect(scene.looks).toBeGreaterThan(looks);
  await scene.settled(left);
  await second.crash();
});

import { onTestFinished } from 'vitest';
import { onAbort } from '../../../../src/core/waiting/index.ts';
import { Membership } from '../../../../src/entries/membership.ts';
import type { GossipTransport } from '../../../../src/entries/transport/gossip.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { Seeds } from '../../../../src/replication/membership/node/seeds.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

/** Members on a virtual clock. `web` has one seed, and always draws the longest backoff. */
export class SeedScenario extends VirtualTime {
  readonly network = new MemoryNetwork({ clock: this.clock, latencyMs: 1 });
  /** The member that responds at the seed address. */
  holder: string | null = null;
  /** How many times `web` has polled the seed address. */
  looks = 0;
  #starts = 0;

  start(name: string) {
    const transport = this.network.transport(name);
    const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: ++this.#starts, pid: 1 };
    // Healing is effectively off, so only polling can rediscover the seed.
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

import { expect, onTestFinished, vi } from 'vitest';
import { HealthChecks } from 'quorate/health';
import { balancedFetch } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';
import { ServerPool } from '../../../src/traffic/http/server-pool.ts';
import { runOf } from '../../detector/heartbeats/any-message.ts';
import { MachineRun } from '../../detector/heartbeats/machine-run.ts';
import { never } from '../../services/jobs/world.ts';
import type { Rows } from '../parts.ts';

export default {
  health: {
    async 'a node that is re-added while its check waits for a free slot is checked only once'() {
      const [clock, checked] = [new VirtualClock(), [] as string[]];
      const check = (node: string) => (checked.push(node), node === 'slow' ? never() : Promise.resolve());
      const options = { check, clock, maxConcurrent: 1, intervalMs: 60_000, timeoutMs: 1000, random: () => 0 };
      const checks = new HealthChecks(options);
      onTestFinished(() => checks.close());
      for (const node of ['slow', 'a']) checks.add(node);
      await clock.run(500);
      checks.remove('a');
      checks.add('a');
      await clock.run(600);
      expect(checked.filter((node) => node === 'a')).toEqual(['a']);
    },
  },

  'detector/heartbeats': {
    'a peer that stopped as a guest and is then watched is not evicted as a guest'() {
      const run = new MachineRun({ watchAll: true, maxPeers: 3 });
      for (const id of 'bcd') run.beat(id);
      for (const from of 'bc') run.step({ type: 'message', from, message: { type: 'stopping', run: runOf(2, 1) } });
      run.watch('b');
      run.beat('e');
      expect(
        run.machine
          .peers(run.now)
          .map(({ id }) => id)
          .sort(),
      ).toEqual(['b', 'd', 'e']);
    },
  },

  http: {
    async '`autoDrainMs` does not abort the old requests of a server that is re-added in time'() {
      const clock = new VirtualClock();
      const config = { name: 'the pool', checks: undefined };
      const pool = new ServerPool({ servers: ['a', 'b'], clock, autoDrainMs: 300 }, config);
      const leases = ['a', 'b'].map((name) =>
        Object.assign(pool.wrapLease(pool.balancer.pickNode(`http://${name}`)!), { abort: vi.fn() }),
      );
      pool.setServers([]);
      await clock.run(200);
      pool.setServers(['a']);
      await clock.run(200);
      expect(leases.map(({ abort }) => abort.mock.calls.length)).toEqual([0, 1]);
    },

    async 'a server that failed its health checks starts as healthy when it is re-added'() {
      const clock = new VirtualClock();
      const fetch = async (url: unknown) => new Response(null, { status: String(url).includes('//c') ? 200 : 500 });
      const client = balancedFetch({ servers: ['a', 'b', 'c'], checks: '/up', fetch, clock, onError() {} });
      onTestFinished(() => client.close());
      await clock.run(60_000);
      client.setServers(['b', 'c']);
      client.setServers(['a', 'b', 'c']);
      expect(client.status().map(({ state }) => state)).toEqual(['up', 'down', 'up']);
    },
  },
} satisfies Rows;

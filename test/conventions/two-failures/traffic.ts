import { EventEmitter } from 'node:events';
import { expect, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { QuorateError } from 'quorate/core';
import { OutlierDetector, rollingRestart } from 'quorate/health';
import { gather, or } from 'quorate/quorum';
import { RetryBudget } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { AttemptTracker } from '../../../src/balancer/layers/attempts.ts';
import { checkServerOptions } from '../../../src/engines/client/settings.ts';
import { createDial } from '../../../src/engines/redis/connection.ts';
import { allFailedError } from '../../../src/engines/redis/errors.ts';
import { runQueryRound } from '../../../src/traffic/health/node/dns-records.ts';
import { drive } from '../../services/jobs/drive.ts';
import { never, unavailable } from '../../services/jobs/world.ts';
import type { OrderedRows } from './order.ts';

export default {
  quorum: {
    async 'a quorum that is not reached has the outcome `unknown` if one member timed out and the other refused'(
      inOrder,
    ) {
      const [a, b] = inOrder(unavailable('unknown'), unavailable('failed'));
      const gathered = gather((id) => Promise.reject(id === 'a' ? a : b), or('a', 'b'), { clock: new VirtualClock() });
      await expect(gathered).rejects.toMatchObject({ code: 'quorum-not-reached', outcome: 'unknown', pending: [] });
    },
  },

  health: {
    'each of three ejected servers returns when its own ejection ends'(inOrder) {
      let now = 0;
      const detector = new OutlierDetector({ now: () => now, baseEjectionMs: 1000, intervalMs: 60_000, maxEjected: 1 });
      for (const node of 'abcde') detector.add(node);
      const nodes = ['c', ...inOrder('a', 'b')];
      for (const node of nodes) {
        while (!detector.isEjected(node)) detector.begin(node)(true);
        now += 100;
      }
      const ejectedAt = (time: number) => (
        (now = time),
        detector.update(),
        nodes.filter((node) => detector.isEjected(node))
      );
      expect([1000, 1100, 1200].map(ejectedAt)).toEqual([nodes.slice(1), nodes.slice(2), []]);
    },

    async 'a rolling restart reports why a server is unhealthy, not that the deadline cut its last check short'(
      inOrder,
    ) {
      const [clock, errors] = [new VirtualClock(), inOrder(new Error('no database'), new Error('no cache'))];
      const isHealthy = vi.fn<() => Promise<boolean>>(never);
      for (const error of errors) isHealthy.mockRejectedValueOnce(error);
      const options = { clock, requireOthers: false, pollMs: 1000, healthyDeadlineMs: 2500 };
      const actions = { drain() {}, inFlight: () => 0, stop() {}, start() {}, admit() {}, isHealthy };
      const restarted = rollingRestart(['a'], actions, options);
      await expect(drive(clock, restarted, 500)).rejects.toMatchObject({ cause: { cause: errors[1] } });
    },
  },

  'balancer/layers': {
    async 'refused connections count towards `maxAttempts` if one of them was to another host, as after a redirect'(
      inOrder,
    ) {
      const balancer = new RoundRobin(['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80']);
      const clock = new VirtualClock();
      const rules = { maxAttempts: 2, defaults: { maxAttempts: true, budget: true }, budget: new RetryBudget(), clock };
      const tracker = new AttemptTracker(balancer, undefined, rules);
      for (const isRedirected of inOrder(true, false)) {
        const lease = await tracker.acquireNext();
        const address = isRedirected ? '10.9.9.9' : lease.node.split(':')[0];
        tracker.recordFailure(
          lease,
          Object.assign(new Error('refused'), { code: 'ECONNREFUSED', syscall: 'connect', address }),
        );
      }
      expect(tracker.tryExtraAttempt(() => balancer.pick())).toBeUndefined();
    },
  },

  'health/node': {
    async 'DNS records are refreshed after the shortest TTL of an answer'(inOrder) {
      const records = inOrder(5, 300).map((ttl, at) => ({ address: `10.0.0.${at + 1}`, ttl }));
      const options = { resolver: { resolve4: async () => records }, timeoutMs: 1000, clock: new VirtualClock() };
      const question = { type: 'A', name: 'a.test', port: 80, maxNodes: 9 } as const;
      const outcomes = await new Promise((done) => runQueryRound([question], options as never, () => {}, done));
      expect(outcomes).toMatchObject([{ ttlMs: 5000 }]);
    },
  },

  'coordination/redis': {
    'Redis is `unavailable`, and so tried again, if one server is down and another refuses the password'(inOrder) {
      const errors = inOrder(unavailable('failed'), new QuorateError('unauthorized', 'wrong password'));
      expect(allFailedError('no sentinel answered', errors)).toMatchObject({ code: 'unavailable', outcome: 'failed' });
    },

    async 'a Redis connection that fails twice while it opens reports its first failure'(inOrder) {
      const errors = inOrder(new Error('WRONGPASS invalid password'), new Error('read ECONNRESET'));
      class Client extends EventEmitter {
        connect = async () => errors.map((error) => this.emit('error', error));
        disconnect() {}
      }
      const dial = createDial(Client as never, { ...checkServerOptions({}), lua: '', keys: [] });
      await expect(dial('redis://a.test', new AbortController().signal)).rejects.toThrow(errors[0].message);
    },
  },
} satisfies OrderedRows;

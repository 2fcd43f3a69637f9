import { expect, it, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { capacityMetrics, Metrics } from '../../../../src/entries/metrics.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { CapacityMonitor } from '../../../../src/replication/state/capacity.ts';
import type { AppMember } from '../../../../src/services/app/embedded/member.ts';
import { buildClusterView } from '../../../../src/tools/inspect/cluster.ts';
import { readLogStatus } from '../../../../src/tools/inspect/log-status.ts';
import { toJson } from '../../../../src/tools/inspect/to-json.ts';
import { inCluster } from './cluster.ts';

const input = 'x'.repeat(400);
const writes: Record<string, (app: AppMember, id: string) => Promise<unknown>> = {
  store: (app, id) => app.store.put(id, input),
  jobs: (app) => app.jobs.queue('mails').add(input),
  sagas: (app, id) => app.transactions.create({ id, name: 'order', input, dueInMs: 0 }),
  'rate-limits': (app, id) => app.rateLimiter('daily', { limit: 1, windowMs: 86_400_000 }).consume(id),
};

it.each(Object.keys(writes))(
  'the log, status, metrics and dashboard show that %s is nearly full before a write fails',
  (resource) =>
    inCluster('ab', async (cluster) => {
      const warn = vi.fn();
      const app = await cluster.startAll({ maxBytes: 64_000, log: (level, text) => level === 'warn' && warn(text) });
      for (let n = 0; n < 100 && warn.mock.calls.length === 0; n++) {
        await writes[resource]!(app, String(n));
        await cluster.sleep(200);
      }
      const shortage = new RegExp(`has used 8. % of its ${resource} capacity; .*maxBytes`);
      expect(warn.mock.calls[0]![0]).toMatch(shortage);

      const { capacity } = await cluster.client().cluster.clusterStatus();
      expect(capacity!.filter(({ isNearlyFull }) => isNearlyFull)).toMatchObject([
        { member: 'a', resource },
        { member: 'b', resource },
      ]);
      const metrics = new Metrics();
      metrics.add(capacityMetrics(app.member));
      expect(metrics.render().body).toContain(`quorate_capacity_nearly_full{resource="${resource}"} 1`);
      const status = readLogStatus(toJson({ app: { status: app.member.status() } }), 'app')!;
      expect(buildClusterView('app', status, []).verdict).toMatch(shortage);
      expect(cluster.errors).toEqual([]);
    })(),
);

it(
  'expired rate limit buckets do not count as used capacity',
  inCluster('a', async (cluster) => {
    const app = await cluster.startAll({ maxBytes: 64_000 });
    const used = () => app.member.status().capacity!.find(({ resource }) => resource === 'rate-limits')!.used;
    await writes['rate-limits']!(app, 'a');
    const before = used();
    for (const key of 'abc') await app.rateLimiter('short', { limit: 1, windowMs: 1000 }).consume(key);
    await cluster.sleep(2000);
    expect(used()).toBe(before);
  }),
);

it('a member warns of a quota only after it has replayed its journal', () => {
  const [log, status] = [vi.fn(), { appliedIndex: 1, lastIndex: 2 }];
  const account = new CapacityMonitor('a', new VirtualClock(), new Reporter({ log }));
  account.add(() => ({ resource: 'jobs', used: 1, limit: 1, remedy: '' }));
  account.skipReplay({ status: () => status });
  account.check();
  expect(log).not.toHaveBeenCalled();
  Object.assign(status, { appliedIndex: 2, lastIndex: 3 });
  account.check();
  expect(log).toHaveBeenCalledOnce();
});

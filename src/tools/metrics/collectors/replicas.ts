import type { ReplicaRouter } from '../../../services/replicas/router.ts';
import type { ReplicaRouterStatus } from '../../../services/replicas/status.ts';
import { counter, gauge } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';

/** Collects metrics of a router from `openReplicaRouter`. */
export function replicaRouterMetrics(router: Pick<ReplicaRouter, 'status'>): Collector<ReplicaRouterStatus> {
  return collector(
    () => router.status(),
    [
      gauge(
        'quorate_replicas_role',
        'Is 1 for the current role of each server: primary, replica or unused.',
        ['server', 'role'],
        ({ servers }) => servers.map(({ name, role }) => [name, role, 1]),
      ),
      gauge('quorate_replicas_lag_seconds', 'How far each replica is behind the primary.', ['server'], ({ servers }) =>
        servers.flatMap(({ name, lagMs }) => (lagMs === null ? [] : [[name, lagMs / 1000]])),
      ),
      counter(
        'quorate_replicas_reads_total',
        'Reads by where they went: replica, primary or fallback.',
        ['route'],
        ({ reads }) => Object.entries(reads),
      ),
      gauge('quorate_replicas_waiting', 'Calls that wait for a server.', ({ waiting }) => waiting),
      counter(
        'quorate_replicas_failovers_total',
        'Failovers that the router has followed.',
        ({ failovers }) => failovers,
      ),
    ],
  );
}

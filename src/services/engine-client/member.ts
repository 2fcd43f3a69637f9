import { clusterCallsOf, type ClusterCalls } from '../../replication/state/cluster/calls.js';
import type { Replica } from '../../replication/state/replica.js';

type Operated = ClusterCalls & Pick<Replica, 'node' | 'transport' | 'journal' | 'status' | 'ready' | 'serve'>;

/** What operators get of the member of an embedded engine: not its state, and no way to close it. */
export function operated(replica: Operated): Operated {
  const { node, transport, journal } = replica;
  return {
    ...clusterCallsOf(replica),
    ...{ node, transport, journal },
    status: replica.status.bind(replica),
    ready: replica.ready.bind(replica),
    serve: replica.serve.bind(replica),
  };
}

import { pickClusterCalls, type ClusterCalls } from '../../replication/state/cluster/calls.ts';
import type { Replica } from '../../replication/state/replica.ts';

type OperatorView = ClusterCalls & Pick<Replica, 'node' | 'transport' | 'journal' | 'status' | 'ready' | 'serve'>;

/**
 * Returns only the administrative methods of an embedded engine's replica, so that callers can neither access its state
 * nor close it.
 */
export function createOperatorView(replica: OperatorView): OperatorView {
  const { node, transport, journal } = replica;
  return {
    ...pickClusterCalls(replica),
    ...{ node, transport, journal },
    status: replica.status.bind(replica),
    ready: replica.ready.bind(replica),
    serve: replica.serve.bind(replica),
  };
}

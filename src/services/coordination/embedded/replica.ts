/**
 * Opens a member of an embedded store: a replica of the store's state, together with the service that handles watches,
 * lease expiry and the size limit.
 */
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { type ReportOptions, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { withTimeout } from '../../../core/waiting/index.ts';
import { NotLeaderError } from '../../../host/log/log-errors.ts';
import { capacityOf } from '../../../replication/state/capacity.ts';
import type { WithRouteSignal } from '../../../replication/state/client.ts';
import { pickClusterCalls, type ClusterCalls } from '../../../replication/state/cluster/calls.ts';
import {
  LOG_REPLICA_KEYS,
  openReplica,
  openReplicaOn,
  REPLICA_KEYS,
  type LogReplicaOptions,
  type NodeParts,
  type Replica,
  type ReplicaNode,
  type ReplicaOptions,
} from '../../../replication/state/replica.ts';
import type { CoordinationStore } from '../store.ts';
import { createEmbeddedStore, createLeaseGranter, type StoreAccess } from './access.ts';
import { checkMaxBytes, type StoreLimits } from './quota.ts';
import { skipToRevision } from './restored.ts';
import { minBytesOf } from './result-size.ts';
import { StoreService, type StoreContents, type StoreResource, type StoreStatus } from './service.ts';
import { overheadBudget, SizeLimit, type HeapHeadroom } from './size-limit.ts';
import { storeState } from './state.ts';

/** A replica of a store. Its functions are internal to this package. */
type StoreReplica<Node extends ReplicaNode = Replica['node']> = Replica<typeof storeState, Node>;

/**
 * The options of a replica, without the options that configure its state.
 *
 * @inline
 */
export type WithoutState<Options> = Omit<
  Options,
  'state' | 'onRequest' | 'onWarning' | 'revertTo' | 'maxSessions' | 'sessionTimeoutMs'
>;

/** Options of {@link openStoreReplica}: the options of `openReplica`, except `state`. */
export type StoreReplicaOptions = WithoutState<ReplicaOptions<typeof storeState>> & StoreLimits;

/** A member of a replicated store. Offers the store's methods and access to the cluster member. */
export interface StoreMember<Node extends ReplicaNode = Replica['node']>
  extends
    CoordinationStore,
    ClusterCalls,
    Pick<StoreReplica<Node>, 'node' | 'transport' | 'journal' | 'status' | 'ready' | 'serve'> {
  /** Describes this member's local copy of the store, without contacting other members. */
  contents(): StoreContents;
}

/** The default group name of a store. It lets other states share the transport and journal. */
export const GROUP = 'store';

/**
 * How long a member waits to revoke a session, in milliseconds. The timeout matters at shutdown: the last member to
 * stop has no quorum, so it cannot revoke its sessions, and they expire by TTL instead.
 */
const REVOKE_TIMEOUT_MS = 1000;

/**
 * Opens a member that hosts a replicated store, on a custom transport and journal. In Node.js, `openStore` from
 * `quorate/coordination/node` also opens the transport and the journal for you. Closing the member ends its sessions. A
 * leader hands over leadership before it closes.
 *
 * @throws whatever `openReplica` throws
 */
export async function openStoreReplica(options: StoreReplicaOptions): Promise<StoreMember> {
  checkOptionKeys('openStoreReplica', options, `${REPLICA_KEYS} maxBytes`);
  const replicaOptions = { ...pickOptions(options, REPLICA_KEYS), ...logLimits(options) };
  return openStoreMember(options, (settings) => openReplica({ ...replicaOptions, ...settings }));
}

/**
 * Like {@link openStoreReplica}, on any replicated log:
 * `openStoreReplicaOn({ transport, journal }, (parts) => MultiPaxosNode.open({ ...parts, members }))`.
 *
 * @param openNode - a function that opens the node of the log. Pass its argument on to the node's `open`, as in the
 * example.
 */
export async function openStoreReplicaOn<Node extends ReplicaNode>(
  options: WithoutState<LogReplicaOptions<typeof storeState>> & StoreLimits,
  openNode: (parts: NodeParts) => Promise<Node>,
): Promise<StoreMember<Node>> {
  checkOptionKeys('openStoreReplicaOn', options, `${LOG_REPLICA_KEYS} maxBytes`);
  const replicaOptions = pickOptions(options, LOG_REPLICA_KEYS);
  return openStoreMember(options, (settings) => openReplicaOn({ ...replicaOptions, ...settings }, openNode));
}

/** Returns how much log to keep in memory for lagging members. A small store keeps less. @throws InvalidOptionError */
export function logLimits(options: Pick<StoreReplicaOptions, 'maxBytes' | 'logMemoryBytes'>): {
  logMemoryBytes: number;
} {
  return {
    logMemoryBytes:
      options.logMemoryBytes ?? Math.min(overheadBudget(checkMaxBytes(options)) / 4, 64 * 1024 ** 2) >>> 0,
  };
}

/** The options that a store sets on its replica. */
export interface StoreSettings {
  readonly state: typeof storeState;
  readonly group: string;
  readonly onRequest: (body: unknown, signal?: AbortSignal) => unknown;
}

type ServeOptions = Pick<StoreReplicaOptions, 'clock' | 'random' | 'group' | 'maxBytes'> & ReportOptions;

/** A replica that serves a store. */
export interface ServedStore<Node extends ReplicaNode> {
  readonly replica: StoreReplica<Node>;
  readonly service: StoreService;
  /** The low-level API of the store. Closing it stops the service and the replica. */
  readonly access: StoreAccess;
}

/**
 * Opens a store member on the replica that `open` returns.
 *
 * @param heapHeadroom - measures the free heap, so that the size limit can grow; omit it if the user set `maxBytes`
 */
export async function openStoreMember<Node extends ReplicaNode>(
  options: ServeOptions,
  open: (settings: StoreSettings) => Promise<StoreReplica<Node>>,
  heapHeadroom?: HeapHeadroom,
  resource: StoreResource = 'store',
): Promise<StoreMember<Node>> {
  const { replica, service, access } = await serveStore(options, open, heapHeadroom);
  capacityOf(replica).add(() => service.usage(resource));
  return Object.assign(createEmbeddedStore(access, options), {
    ...pickClusterCalls(replica),
    node: replica.node,
    transport: replica.transport,
    journal: replica.journal,
    status: replica.status.bind(replica),
    ready: replica.ready.bind(replica),
    serve: replica.serve.bind(replica),
    contents: () => service.contents(),
  });
}

/**
 * Serves a store on the replica that `open` returns. Lease renewals (`renew`) and queries for a lease's remaining time
 * (`left`) are sent to the leader, which alone tracks expiry.
 */
export async function serveStore<Node extends ReplicaNode>(
  options: ServeOptions,
  open: (settings: StoreSettings) => Promise<StoreReplica<Node>>,
  heapHeadroom?: HeapHeadroom,
): Promise<ServedStore<Node>> {
  const { random, group = GROUP } = options;
  const clock = options.clock ?? systemClock;
  const reporter = new Reporter(options);
  const limit = new SizeLimit(checkMaxBytes(options), reporter, heapHeadroom);
  const report = reporter.failures('the leader of the store failed to expire leases or to compact its history');
  let service: StoreService | null = null;
  const onRequest = (body: unknown, signal?: AbortSignal): unknown => {
    if (service === null) throw new NotLeaderError(null); // the member is still opening
    return service.answer(body, signal);
  };
  const state = {
    ...storeState,
    part: 'store',
    restoredFromBackup: skipToRevision,
    minResultBytes: minBytesOf,
  } as const;
  const replica = await open({ state, group, onRequest });
  const storeService = (service = new StoreService(replica, { clock, random, report, limit }));
  const access: StoreAccess = {
    clock,
    retrySignal: (replica as WithRouteSignal).retrySignal,
    with: (settings) => replica.with(settings),
    watch: (request, signal) => storeService.watch(request, signal),
    rowsBefore: (after, last) => replica.local.rowsBefore(after, last),
    clientUrls: storeService.clientUrls,
    grant: createLeaseGranter(replica, random),
    renew: (renew, signal) => replica.ask({ renew }, { signal, idempotent: true }) as Promise<readonly number[]>,
    remainingMs: (leaseIds) => replica.ask({ left: leaseIds }, { idempotent: true }) as Promise<readonly number[]>,
    revoke: (id) => {
      const limit = { clock, timeoutMs: REVOKE_TIMEOUT_MS, what: 'the request to end a session' };
      return withTimeout(limit, (signal) => replica.with({ signal }).revoke(id));
    },
    status: (signal) => replica.ask('status', { signal, idempotent: true }) as Promise<StoreStatus>,
    async close() {
      storeService.close();
      await replica.stop();
    },
  };
  return { replica, service: storeService, access };
}

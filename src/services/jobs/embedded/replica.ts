import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import {
  CLIENT_KEYS,
  openClient,
  type ClientOptions,
  type StateClient,
  type WithPayloadLimit,
} from '../../../replication/state/client.ts';
import { pickClusterCalls, type ClusterCalls } from '../../../replication/state/cluster/calls.ts';
import { openReplica, REPLICA_KEYS, type Replica, type ReplicaOptions } from '../../../replication/state/replica.ts';
import type { WithoutState } from '../../coordination/embedded/replica.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { createOperatorView } from '../../engine-client/member.ts';
import { Jobs } from '../jobs.ts';
import type { JobsOptions } from '../link.ts';
import { EmbeddedEngine } from './engine.ts';
import { jobsState, type JobsLimits, type JobsState } from './state.ts';

/** The queues have their own replication group, so that another state can share the transport and journal. */
export const GROUP = 'jobs';

/** Options of {@link openJobsReplica}: the options of `Jobs`, and those of `openReplica` except `state`. */
export type JobsReplicaOptions = WithoutState<ReplicaOptions> & JobsOptions & JobsLimits;

/** Options of {@link openJobsClient}: the options of `Jobs`, and those of `openClient` except `state`. */
export type JobsClientOptions = Omit<ClientOptions, 'state'> & JobsOptions;

/**
 * The job queues of an embedded cluster, used from one of its members. `close` drains the workers, and then stops the
 * member.
 */
export interface MemberJobs extends Jobs {
  /** This process's member of the cluster, for administration, `inspect` and metrics. */
  readonly member: ClusterCalls & Pick<Replica, 'node' | 'transport' | 'journal' | 'status' | 'ready' | 'serve'>;
}

/** The job queues of an embedded cluster, used from a client process. */
export interface ClientJobs<Cluster = ClusterCalls> extends Jobs {
  /** Methods that inspect and change the cluster. */
  readonly cluster: Cluster;
}

/**
 * Opens a member that hosts queues, on a custom transport and journal. In Node.js, `openJobs` from `quorate/jobs/node`
 * also opens the transport and the journal for you.
 *
 * @throws whatever `openReplica` throws
 */
export async function openJobsReplica(options: JobsReplicaOptions): Promise<MemberJobs> {
  checkOptionKeys('openJobsReplica', options, `${REPLICA_KEYS} ${LINK_KEYS} maxBytes`);
  const replicaOptions = pickOptions(options, REPLICA_KEYS);
  return openMemberJobs(options, (state) => openReplica({ group: GROUP, ...replicaOptions, state }));
}

/**
 * Opens a client of the members that host queues, on a custom transport. In Node.js, `connectJobs` from
 * `quorate/jobs/node` also opens the transport for you.
 *
 * @throws whatever `openClient` throws
 */
export function openJobsClient(options: JobsClientOptions): ClientJobs {
  const keys = `${CLIENT_KEYS} transport members` as const;
  checkOptionKeys('openJobsClient', options, `${keys} ${LINK_KEYS}`);
  const client = openClient({ group: GROUP, ...pickOptions(options, keys), state: jobsState() });
  return clientJobs(client, pickClusterCalls(client), options);
}

/** Opens a replica with `open`, and returns the job queues that it hosts. */
export async function openMemberJobs(
  options: JobsOptions & JobsLimits,
  open: (state: JobsState) => Promise<Replica<JobsState>>,
): Promise<MemberJobs> {
  const clock = options.clock ?? systemClock;
  let electedAt = clock.now();
  const state = jobsState({ ...pickOptions(options, 'maxBytes'), msSinceElection: () => clock.now() - electedAt });
  const replica = await open({ ...state, part: 'jobs' });
  electedAt = clock.now();
  replica.node.on('leader', () => (electedAt = clock.now()));
  const { watch } = replica;
  const { roomBytes: maxPayloadBytes } = replica as WithPayloadLimit;
  const access = {
    with: replica.with.bind(replica),
    watch,
    roomBytes: maxPayloadBytes,
    readsLocally: true,
    close: () => replica.stop(),
  };
  const member = createOperatorView(replica);
  try {
    return Object.assign(new Jobs(new EmbeddedEngine(access, clock, options.random), pickOptions(options, LINK_KEYS)), {
      member,
    });
  } catch (error) {
    await replica.close();
    throw error;
  }
}

/** Wraps a state client as job queues. */
export function clientJobs<Cluster>(
  client: StateClient<JobsState>,
  cluster: Cluster,
  options: JobsOptions,
): ClientJobs<Cluster> {
  const engine = new EmbeddedEngine(client, options.clock ?? systemClock, options.random);
  try {
    return Object.assign(new Jobs(engine, pickOptions(options, LINK_KEYS)), { cluster });
  } catch (error) {
    void client.close();
    throw error;
  }
}

import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { closeOnSignals } from '../../../core/waiting/close-on-signals.ts';
import { pickClusterCalls, type ClusterCalls } from '../../../replication/state/cluster/calls.ts';
import type { BackupCall } from '../../../replication/state/node/backup.ts';
import { connect, CONNECT_KEYS, type ConnectOptions } from '../../../replication/state/node/connect.ts';
import {
  MEMBER_KEYS,
  openMember,
  pickMemberOptions,
  type MemberOptions,
} from '../../../replication/state/node/member.ts';
import type { InStatefulSet } from '../../../replication/state/node/stateful-set.ts';
import type { WithoutState } from '../../coordination/embedded/replica.ts';
import { defaultMaxBytes } from '../../coordination/node/heap.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { clientJobs, GROUP, openMemberJobs, type ClientJobs, type MemberJobs } from '../embedded/replica.ts';
import { jobsState, type JobsLimits } from '../embedded/state.ts';
import type { JobsOptions } from '../link.ts';

/** Options of {@link openJobs}: the options of `Jobs`, and those of `openMember` except `state`. */
export type OpenJobsOptions = WithoutState<MemberOptions> & JobsOptions & JobsLimits;

/** Options of {@link connectJobs}: the options of `Jobs`, and those of `connect` except `state`. */
export interface ConnectJobsOptions extends Omit<ConnectOptions, 'state'>, JobsOptions {
  /**
   * Whether SIGINT and SIGTERM drain the workers before they end the process.
   *
   * @defaultValue they do, unless the program has its own handler for the signal
   */
  readonly stopOnSignals?: boolean;
}

/**
 * Opens job queues that need no external server: this process listens on TCP, keeps a journal in files, and serves
 * clients. It can also run as the only member. A cluster of three members survives the loss of any one. On SIGINT
 * and SIGTERM, workers drain before the member stops; see `stopOnSignals` of `ConnectJobsOptions`.
 *
 * At `maxBytes`, `add` evicts the oldest done jobs. It evicts cancelled jobs instead once they make up three quarters
 * of the done and cancelled jobs.
 *
 * Cancelled jobs are evicted only after a worker without `keep.dead` has polled their queue. Other jobs are never
 * evicted.
 *
 * Queues that hold less than a sixteenth of the limit share a reserve of another eighth, so one backlog does not stop
 * them, even if its stored errors take it beyond the limit.
 *
 * A job whose lease expired while there was no majority stays with its worker for another 2.5 s, so that a pending
 * result is still accepted.
 *
 * The cost of a claim does not grow with the number of waiting jobs, even if they share a key or fall due together.
 *
 * @throws whatever `openMember` from `quorate/state/node` throws
 */
export async function openJobs(options: OpenJobsOptions | InStatefulSet<OpenJobsOptions>): Promise<MemberJobs> {
  checkOptionKeys('openJobs', options, `${MEMBER_KEYS} ${LINK_KEYS} maxBytes`);
  const memberOptions = { group: GROUP, ...pickMemberOptions(options), stopOnSignals: false };
  const limited = { ...options, maxBytes: options.maxBytes ?? defaultMaxBytes() };
  return closeOnSignals(await openMemberJobs(limited, (state) => openMember({ ...memberOptions, state })), options);
}

/**
 * Connects over TCP to the members that host queues, to add or process jobs. Resolves without waiting for a leader:
 * the first request finds the leader.
 *
 * @throws whatever `connect` from `quorate/state/node` throws
 */
export async function connectJobs(options: ConnectJobsOptions): Promise<ClientJobs<ClusterCalls & BackupCall>> {
  checkOptionKeys('connectJobs', options, `${CONNECT_KEYS} ${LINK_KEYS} stopOnSignals`);
  const client = await connect({ group: GROUP, ...pickOptions(options, CONNECT_KEYS), state: jobsState() });
  const cluster = { ...pickClusterCalls(client), backUp: client.backUp.bind(client) };
  return closeOnSignals(clientJobs(client, cluster, options), options);
}

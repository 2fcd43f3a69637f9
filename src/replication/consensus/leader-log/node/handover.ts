/**
 * Hands leadership to a follower during a graceful stop, so that the cluster need not wait for an election timeout.
 * `host.heartbeat()` waits for one heartbeat interval.
 */
import { isQuorateError } from '../../../../base/core/errors.ts';
import type { CallOptions } from '../../../../io/requests/call-options.ts';
import type { Host } from './host.ts';
import type { ResolvedLeaderLogOptions } from '../options.ts';
import type { LeaderLogState } from '../state.ts';

/** A leader that is being stopped. */
export interface StoppingLeader<Result> {
  readonly node: {
    read(options: CallOptions): Promise<void>;
    transferLeadership(to: null, options: CallOptions): Promise<unknown>;
  };
  readonly host: Host<Result>;
  readonly state: LeaderLogState;
  readonly tuning: ResolvedLeaderLogOptions;
}

/**
 * Transfers leadership, if there is a successor, and waits until this node's proposals have been applied. Returns early
 * if the node closes, which sets `driver.over`.
 *
 * @param commitsAlone - whether this node is a quorum by itself
 */
export async function handOver<Result>(
  leader: StoppingLeader<Result>,
  commitsAlone: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const { node, host, state } = leader;
  const rethrowUnexpected = (error: unknown): unknown => {
    if (!isQuorateError(error) && error !== signal.reason) throw error;
    return error;
  };
  await awaitHeartbeatRound(leader, signal);
  while (state.role === 'leader' && host.driver.over === null && !signal.aborted) {
    const error = await node.transferLeadership(null, { signal }).then(() => null, rethrowUnexpected);
    if (isQuorateError(error, 'no-successor')) {
      if (!commitsAlone()) return; // Without a responsive follower nothing more can commit, so do not wait.
      break;
    }
    if (isQuorateError(error, 'transferring')) await host.heartbeat(); // another transfer is in progress
  }
  if (host.driver.over !== null) return; // a closed node applies nothing
  // Wait until the whole log is applied. `lastIndex` is read only after the transfer request, because by then the
  // machine has appended all proposals that were queued before it.
  await host.log.reached(state.log.lastIndex, { signal }).catch(rethrowUnexpected);
}

/**
 * Waits for a heartbeat round, so that a member that has just stopped is not chosen as the successor. A read starts a
 * round at once. A lease read does not, so with `leaseReads` this waits one interval for the next heartbeat, and a
 * second interval for the replies.
 */
async function awaitHeartbeatRound<Result>(
  { node, host, tuning }: StoppingLeader<Result>,
  signal: AbortSignal,
): Promise<void> {
  if (tuning.leaseReads) {
    await host.heartbeat();
    return host.heartbeat();
  }
  const roundDone = new AbortController();
  const stopWaiting = (): void => roundDone.abort();
  node.read({ signal }).then(stopWaiting, stopWaiting);
  await host.heartbeat(roundDone.signal);
}

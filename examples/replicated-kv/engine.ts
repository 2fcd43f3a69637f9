import type { LogNodeOptions, ReplicatedLog } from 'quorate/host';
import { MultiPaxosNode } from 'quorate/paxos';
import { RaftNode } from 'quorate/raft';
import { ZabNode } from 'quorate/zab';
import { ELECTION_TIMEOUT_MS, HEARTBEAT_INTERVAL_MS, type Engine } from './protocol.ts';

/** A replicated log node, with uniform access to protocol-specific status. */
export interface LogNode<Result> {
  readonly log: ReplicatedLog<Result>;
  /** The node's role, such as leader, follower or candidate. */
  readonly role: () => string;
  /** Increases with each new leader: the term in Raft, the epoch in Zab, the round of the ballot in Paxos. */
  readonly term: () => number;
}

/**
 * Opens a log node. Nothing else in the demo depends on the protocol.
 *
 * @param onFailure - called if the node fails permanently
 */
export async function openLog<Result>(
  engine: Engine,
  options: LogNodeOptions<Result>,
  onFailure: (error: unknown) => void,
): Promise<LogNode<Result>> {
  const timing = { electionTimeoutMs: ELECTION_TIMEOUT_MS, heartbeatIntervalMs: HEARTBEAT_INTERVAL_MS };
  if (engine === 'raft') {
    const node = await RaftNode.open({ ...options, ...timing });
    node.on('failed', onFailure);
    return { log: node, role: () => node.status().role, term: () => node.status().term };
  }
  if (engine === 'zab') {
    const node = await ZabNode.open({ ...options, ...timing });
    node.on('failed', onFailure);
    return { log: node, role: () => node.status().role, term: () => node.status().term };
  }
  const node = await MultiPaxosNode.open({ ...options, ...timing });
  node.on('failed', onFailure);
  return { log: node, role: () => node.status().role, term: () => node.status().ballot?.round ?? 0 };
}

import { resetBacklog } from './backlog.ts';
import type { Server } from './context.ts';
import { neverHadCommands } from './log.ts';
import { reachedByQuorum, syncPeers } from './progress.ts';
import { appendAsLeader } from './replication.ts';
import { becomeFollower } from './roles.ts';
import { transferTimeout } from './transfer.ts';

/** Makes the winner of an election the leader, which announces itself at once (Raft paper, figure 2, section 8). */
export function becomeLeader(server: Server): void {
  const { state } = server;
  const { id, electionTimeoutMs, heartbeatIntervalMs } = server.options;
  // A server that is installing a snapshot lacks committed entries, so it must not lead. It can have won the election
  // only through forged messages.
  if (state.install?.finishing === true) return becomeFollower(server, state.currentTerm, null);
  state.role = 'leader';
  state.leader = id;
  state.votes = {};
  syncPeers(server, state.log.lastIndex + 1);
  state.round = 0;
  state.leaseRevoked = false;
  state.snapshotAsked = false;
  // A leadership transfer still pending from an earlier term has failed.
  if (state.transfer !== null) transferTimeout(server);
  resetBacklog(state);
  state.timers.election = Infinity;
  state.timers.quorum = server.now + electionTimeoutMs;
  state.timers.heartbeat = server.now + heartbeatIntervalMs; // the no-op entry serves as the first heartbeat
  state.termStartIndex = state.log.lastIndex + 1;
  appendAsLeader(server, 'noop', null); // gives the leader an entry of its own term to commit (Raft paper, section 8)
  if (state.firstCommand && neverHadCommands(state.log)) appendAsLeader(server, 'command', state.firstCommand);
}

/**
 * Makes the leader step down if a quorum has not replied for an election timeout (Raft thesis, section 6.2).
 * `peer.heardAt` is the time of a follower's last reply.
 */
export function checkQuorum(server: Server): void {
  const { state, options } = server;
  state.timers.quorum = server.now + options.electionTimeoutMs;
  if (!options.checkQuorum) return;
  const lastQuorumContact = reachedByQuorum(server, server.now, (peer) => peer.heardAt);
  const maxSilenceMs = server.protocol.maxSilenceMs?.(server) ?? options.electionTimeoutMs;
  if (server.now - lastQuorumContact >= maxSilenceMs) becomeFollower(server, state.currentTerm, null);
}

import type { NodeId } from 'quorate/core';
import type { Entry, Role } from 'quorate/raft/core';
import { linkOf, TIMING, type Cluster } from './cluster.ts';
import { durableLog } from './durable-log.ts';

/** The displayed state of a server. */
export interface ServerView {
  readonly id: NodeId;
  readonly condition: 'up' | 'paused' | 'down' | 'lost';
  readonly role: Role;
  readonly term: number;
  /** The server's applied value; `null` while it is down. */
  readonly value: number | null;
  /** The remaining fraction of the election timeout, from 1 to 0; `null` if the timer is not running. */
  readonly patience: number | null;
  readonly cutOff: boolean;
  /** Whether the server is a voter. */
  readonly voter: boolean;
}

/** Returns the current view of a server. */
export function viewOf(cluster: Cluster, id: NodeId): ServerView {
  const server = cluster.server(id);
  const { role, currentTerm, timers, electionTimeout } = server.state();
  const running = server.up ? 'up' : server.lost ? 'lost' : 'down';
  const condition = cluster.paused.has(id) ? 'paused' : running;
  const hasElectionTimer = running === 'up' && Number.isFinite(timers.election);
  const left = (timers.election - cluster.now) / Math.max(electionTimeout, TIMING.electionTimeoutMs);
  const others = cluster.members().filter((other) => other !== id);
  return {
    id,
    condition,
    role,
    term: currentTerm,
    value: server.up ? server.application.value : null,
    patience: hasElectionTimer ? Math.min(1, Math.max(0, left)) : null,
    cutOff: others.length > 0 && others.every((other) => cluster.cut.has(linkOf(id, other))),
    voter: cluster.configuration().voters.some((voter) => voter.id === id),
  };
}

/** Returns a label for a server's state. */
export function stateLabel({ condition, role, voter }: ServerView): string {
  if (condition === 'lost') return 'disk lost';
  if (condition === 'down') return 'stopped';
  if (condition === 'paused') return 'paused';
  if (role === 'leader') return 'leader';
  if (role === 'candidate' || role === 'preCandidate') return 'candidate';
  return voter ? 'follower' : 'learner';
}

/** The log of a server, and how much of it is committed as far as the server knows. */
export interface LogView {
  readonly entries: readonly Entry[];
  readonly committed: number;
}

/** Returns a server's in-memory log, or its log on disk if it is down. */
export function logOf(cluster: Cluster, id: NodeId): LogView {
  const server = cluster.server(id);
  const committed = server.state().commitIndex;
  if (!server.up) return { entries: durableLog(server.disk.records), committed };
  return { entries: server.state().log.entries, committed };
}

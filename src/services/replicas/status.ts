import { fullReasonOf } from '../../engines/sql/errors.ts';
import type { Topology } from './topology.ts';

/** A router's view of one server. */
export interface RoutedServerStatus {
  /** The server's name in the option `servers`. */
  readonly name: string;
  /**
   * The server's role. `replica`: the server answers and follows the primary. `unused`: the router does not use the
   * server, and `problem` says why.
   */
  readonly role: 'primary' | 'replica' | 'unused';
  /**
   * For a replica, an upper bound on how far it is behind the last poll of the primary, in milliseconds. Otherwise
   * `null`.
   */
  readonly lagMs: number | null;
  /** What is wrong with the server, if anything. */
  readonly problem: string | null;
}

/**
 * The status and counters of a router.
 *
 * @typeParam Name - the names of the servers
 */
export interface ReplicaRouterStatus<Name extends string = string> {
  /** The name of the primary; `null` while no primary is known. */
  readonly primary: Name | null;
  /** The status of each server, in the order of the option `servers`. */
  readonly servers: readonly RoutedServerStatus[];
  /**
   * How many reads went to a replica, to the primary by choice, and to the primary because no replica could serve them.
   */
  readonly reads: Readonly<Record<'replica' | 'primary' | 'fallback', number>>;
  /** How many calls wait for a server now. */
  readonly waiting: number;
  /** How many failovers the router has followed. */
  readonly failovers: number;
}

/** The status of each server. */
export function describeServers(topology: Topology): RoutedServerStatus[] {
  return [...topology.servers.values()].map((server) => {
    const { name, sample } = server;
    const follower = topology.followers.find((each) => each.server === server);
    if (follower !== undefined) return { name, role: 'replica', lagMs: follower.lagMs, problem: null };
    const found = topology.problemOf(server);
    const problem = found === undefined ? null : fullReasonOf(found.error);
    if (server === topology.primary) return { name, role: 'primary', lagMs: null, problem };
    const defaultProblem = sample?.isWritable === false ? NOT_CAUGHT_UP_MESSAGE : topology.whyNoPrimary;
    return { name, role: 'unused', lagMs: null, problem: problem ?? defaultProblem };
  });
}

const NOT_CAUGHT_UP_MESSAGE =
  'it has not yet reached any position that the router has seen on the primary; check its replication';

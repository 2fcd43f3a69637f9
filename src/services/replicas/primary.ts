/** Determines which database server is the primary, from the latest poll of each server. */
import { isQuorateError } from '../../core/errors.ts';
import { fullReasonOf } from '../../engines/sql/errors.ts';
import { includes, marksWrittenBy, type Sample } from './observation.ts';

/** The polled state of one server. */
export interface Server {
  readonly name: string;
  /** Whether the server is listed in `replicaOnly`. */
  readonly isReplicaOnly: boolean;
  /** The last successful poll. It is kept when the server fails. */
  sample: Sample | undefined;
  /** The error since that poll; `undefined` if there is none. */
  failure: unknown;
  /** Since when the server has answered in its current role without a failure. */
  steadySince: number;
  /** Since when the server has been writable. Meaningful only if its last sample is writable. */
  writableSince: number;
}

/** A server that has answered at some time. */
export type KnownServer = Server & { readonly sample: Sample };

/**
 * Whether the server's last poll timed out. The server may still be healthy, since the poll may have waited for a
 * connection from a busy pool.
 */
export const isSlow = ({ failure }: Server): boolean => isQuorateError(failure, 'timeout');

/**
 * Returns the primary of a cluster, or a message that explains why there is none. Never guesses between two candidates.
 */
export function findPrimary(servers: readonly KnownServer[]): KnownServer | string {
  const eligible = servers.filter(({ isReplicaOnly, sample }) => !isReplicaOnly || !sample.isWritable);
  // PostgreSQL starts a higher timeline at each promotion, so only servers on the highest one can be the primary.
  const timeline = Math.max(...eligible.map(({ sample }) => sample.timeline ?? 0));
  const writable = eligible.filter(({ sample }) => sample.isWritable);
  const newest = writable.filter(({ sample }) => (sample.timeline ?? 0) === timeline);
  const answering = newest.filter(({ failure }) => failure === undefined);
  const candidates = answering.length > 0 ? answering : newest.filter(isSlow);
  if (candidates.length > 1) {
    const names = candidates.map(({ name }) => name).join(' and ');
    return `${names} take writes, so each could be the primary; keep one, and stop the others or make them read-only replicas`;
  }
  const [candidate] = candidates;
  if (candidate === undefined) {
    const former = writable.find((server) => !newest.includes(server) && server.failure === undefined);
    if (former === undefined) return 'no reachable server takes writes; start the primary, or promote a replica';
    return `${former.name} takes writes, but timeline ${timeline} is newer than its timeline; start the newer primary, or add it to servers`;
  }
  const successor = newest.find((other) => hasTakenOver(other, candidate));
  if (successor === undefined) return candidate;
  return `${candidate.name} takes writes, but ${successor.name} took over from it and now fails (${fullReasonOf(successor.failure)}); restart ${successor.name}`;
}

/** Whether a server became writable after `earlier`, and has writes that `earlier` lacks. */
function hasTakenOver({ sample, writableSince }: KnownServer, earlier: KnownServer): boolean {
  if (writableSince <= earlier.writableSince) return false;
  return marksWrittenBy(sample.writer, sample).some((logPosition) => !includes(earlier.sample, logPosition));
}

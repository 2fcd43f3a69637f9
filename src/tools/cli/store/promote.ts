/** Implements `quorate cluster promote`, for clusters that use Raft, Zab or primary-backup replication. */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { systemClock } from '../../../core/system.ts';
import { retryTemporary, withTimeout } from '../../../core/waiting/index.ts';
import type { ClusterCalls } from '../../../replication/state/cluster/calls.ts';
import type { ClusterRequest } from '../../../replication/state/cluster/service.ts';
import type { MemberStatus } from '../../../replication/state/cluster/status.ts';
import { openClientTransport } from '../../../replication/state/node/connect.ts';
import { openStateRequests } from '../../../replication/state/service.ts';
import type { ConnectStoreOptions } from '../../../services/coordination/node/member.ts';

type GroupConnection = ConnectStoreOptions & { readonly group: string };

/** A primary that does not answer within this many milliseconds counts as gone. */
const PRIMARY_TIMEOUT_MS = 3000;

/** How long a backup may take to become the primary, in milliseconds. */
const PROMOTION_TIMEOUT_MS = 15_000;

/** The error codes from a member that cannot be promoted directly: its protocol elects leaders. */
const CANNOT_TAKE_OVER = ['not-supported', 'not-leader'];

/**
 * Makes a member the leader. If the current leader is reachable, it transfers leadership, which loses no writes; a
 * learner first becomes a voter. Otherwise a backup takes over directly in a primary-backup cluster, while Raft and Zab
 * must first elect a leader.
 */
export async function promote(
  cluster: ClusterCalls,
  connection: GroupConnection,
  { id, force }: { readonly id: string; readonly force: boolean },
): Promise<void> {
  const timeoutOptions = { clock: systemClock, timeoutMs: PRIMARY_TIMEOUT_MS, what: 'the leader' };
  const status = await withTimeout(timeoutOptions, (signal) => cluster.clusterStatus({ signal })).catch(() => null);
  // Request a takeover if no leader answers, or if `--force` targets the current primary, which lets it continue
  // without enough backups.
  const needsTakeOver = status === null || (force && status.leader === id);
  if (needsTakeOver && (await takeOver(connection, id, force))) return;
  const { members } = status ?? (await cluster.clusterStatus());
  const { voter, address } = requireMember(id, members);
  if (!voter) await cluster.changeMembers({ type: 'add', member: { id, address }, role: 'voter' });
  const leader = await cluster.transferLeadership(id);
  if (leader !== id) throw new QuorateError('not-promoted', `${leader} became the leader, not ${id}; try again`);
}

/** Asks the member itself to take over. Resolves with `false` if its protocol cannot. */
async function takeOver(connection: GroupConnection, id: string, force: boolean): Promise<boolean> {
  if (!Object.hasOwn(connection.members, id))
    throw new QuorateError('not-found', `${id} is not in your list of members; add --member ${id}=HOST:PORT`);
  await using transport = await openClientTransport(connection);
  await using requests = openStateRequests(transport, connection.group, {});
  const request: ClusterRequest = { $cluster: 'promote', force };
  const timeoutMs = PROMOTION_TIMEOUT_MS;
  try {
    await withTimeout({ clock: systemClock, timeoutMs, what: `the promotion of ${id}` }, (signal) =>
      retryTemporary(
        { clock: systemClock, signal, backoffMs: 20, maxBackoffMs: 500 },
        () => requests.request(id, request, { signal, timeoutMs }),
        (error) => isQuorateError(error, 'unreachable') || isQuorateError(error, 'not-served'),
      ),
    );
    return true;
  } catch (error) {
    if (isQuorateError(error) && CANNOT_TAKE_OVER.includes(error.code)) return false;
    throw error;
  }
}

/** Finds a member by its id. @throws QuorateError with code `not-found` */
export function requireMember(id: string, members: readonly MemberStatus[]): MemberStatus {
  const found = members.find((member) => member.id === id);
  if (found !== undefined) return found;
  const ids = members.map((member) => member.id);
  throw new QuorateError('not-found', `${id} is not a member; the members are ${ids.join(', ')}`);
}

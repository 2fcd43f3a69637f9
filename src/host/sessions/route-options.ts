import type { FixedMembers } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import type { Requests } from '../requests/request.ts';
import type { LeaderRoute } from './leader-route.ts';

/** Options of a {@link LeaderRoute}. */
export interface LeaderRouteOptions {
  /** The transport that connects to the members. */
  readonly transport: Transport;
  /** The `Requests` of the channel on which the members serve clients: see {@link serveClients}. */
  readonly requests: Requests;
  /** One or more members: a list, or a record of addresses. The route learns of the others from them. */
  readonly members: FixedMembers;
  /**
   * Answers requests to the member of this process, without a message.
   *
   * @defaultValue none: the member answers through `requests`, if {@link serveClients} was called with them
   */
  readonly self?: (body: unknown, signal: AbortSignal | undefined, timeoutMs?: number) => Promise<unknown>;
  /**
   * Returns the leader known to the member in this process. The route tries that leader after a failure. Call
   * {@link LeaderRoute.follow} when the leader changes, so that the route need not ask other members.
   *
   * @defaultValue none
   */
  readonly leader?: () => NodeId | null;
  /** A route to the same log on another channel. Both share the members, their addresses and the leader. @internal */
  readonly sibling?: LeaderRoute | undefined;
}

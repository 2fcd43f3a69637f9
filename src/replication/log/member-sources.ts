import { checkOptionKeys } from '../../base/core/options.ts';
import type { Warner } from '../../base/core/report.ts';
import type { NodeId } from '../../base/core/node-id.ts';
import type { Member } from '../../io/driver/members.ts';
import type { EndpointSource, SourceOptions } from '../../traffic/members/member-source.ts';
import { toEndpoints, type Sources } from '../../traffic/members/sources.ts';
import type { Endpoint } from '../../traffic/members/endpoint.ts';

/** Options of {@link LogNode.endpoints}. */
export interface LogEndpointsOptions extends SourceOptions {
  /**
   * Maps a member to its endpoint; `null` leaves the member out. For a client that does not use the log's transport,
   * return an address: `({ address }) => address`.
   *
   * @defaultValue the member's id
   */
  readonly toEndpoint?: (member: Member) => Endpoint | string | null;
}

interface Log {
  readonly reporter: Warner;
  readonly transport: { readonly id: NodeId };
  currentMembers(): readonly Member[];
}

/** Opens a source of a log's voters and learners. */
export function openMemberSource(sources: Sources, log: Log, options: LogEndpointsOptions = {}): EndpointSource {
  checkOptionKeys('endpoints', options, 'toEndpoint signal', log.reporter);
  const toEndpoint = options.toEndpoint ?? (({ id }: Member) => id);
  const newest = (): Endpoint[] | undefined => {
    const members = log.currentMembers().map((member) => ({ ...member }));
    return members.length === 0 ? undefined : toEndpoints(members, toEndpoint);
  };
  // A joining node replays the lists from before its own addition. A removed node keeps a list that it knows.
  let isKnown = false;
  return sources.open(
    options,
    newest,
    () => (isKnown ||= log.currentMembers().some(({ id }) => id === log.transport.id)),
  );
}

import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import type { Warner } from '../../core/report.ts';
import type { Member } from '../driver/members.ts';
import type { Endpoint } from '../members/endpoint.ts';
import type { EndpointSource, SourceOptions } from '../members/member-source.ts';
import { toEndpoints, type Sources } from '../members/sources.ts';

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

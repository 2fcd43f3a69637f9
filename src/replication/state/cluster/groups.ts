/** Lets tools discover which replication groups run on a transport. */
import type { Clock } from '../../../core/clock.ts';
import type { Transport } from '../../../core/transport.ts';
import { transportStateOf } from '../../../host/driver/transport-state.ts';
import { ChannelRequests } from '../../../host/requests/request.ts';

/** The components ("parts") of this package that keep a replicated state. `state` is a user-defined state. */
export type Part = 'state' | 'store' | 'jobs' | 'streams' | 'app';

/**
 * A replication group, and the component that runs in it. `part` is any string, because other versions may have other
 * components.
 */
export interface PartGroup {
  readonly part: string;
  readonly group: string;
}

/** Any request on this channel is answered with a list of {@link PartGroup}. */
export const GROUPS_CHANNEL = '$groups';

interface Listing {
  readonly groups: Set<PartGroup>;
  readonly requests: ChannelRequests | null;
}

declare module '../../../host/driver/transport-state.ts' {
  interface TransportState {
    groupListing?: Listing | undefined;
  }
}

/**
 * Advertises a replication group on a transport, so that the command-line tool can discover it. Returns a function that
 * withdraws it.
 */
export function announceGroup(transport: Transport, group: PartGroup, clock: Clock): () => void {
  const state = transportStateOf(transport);
  const listing = (state.groupListing ??= openListing(transport, clock));
  listing.groups.add(group);
  return () => {
    listing.groups.delete(group);
    if (listing.groups.size > 0) return;
    state.groupListing = undefined;
    void listing.requests?.close();
  };
}

function openListing(transport: Transport, clock: Clock): Listing {
  const groups = new Set<PartGroup>();
  const options = { clock, handler: () => [...groups] };
  try {
    return { groups, requests: new ChannelRequests(transport.channel(GROUPS_CHANNEL), options) };
  } catch {
    return { groups, requests: null }; // The channel is already open through another wrapper around the same transport.
  }
}

/** Whether a value from a peer or a file is a {@link PartGroup}. */
export function isPartGroup(value: unknown): value is PartGroup {
  const { part, group } = Object(value) as Record<string, unknown>;
  return typeof part === 'string' && typeof group === 'string';
}

/** Describes a group for error messages: `the group store`, or `the group shop (jobs)`. */
export function describeGroup({ part, group }: PartGroup): string {
  return part === group ? `the group ${group}` : `the group ${group} (${part})`;
}

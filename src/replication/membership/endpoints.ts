/** Adapts a gossip membership for load balancers, as a source of endpoints and of health information. */
import type { EndpointSource } from '../../traffic/members/member-source.ts';
import { checkFunction, checkOptionKeys, checkOptions } from '../../base/core/options.ts';
import { checkSignal, Feed, onAbort } from '../../base/waiting/index.ts';
import { toEndpoints } from '../../traffic/members/sources.ts';
import type { Endpoint } from '../../traffic/members/endpoint.ts';
import type { HealthSource } from '../../traffic/health/health-source.ts';
import { joinProgressOf } from './join-progress.ts';
import type { Membership } from './membership.ts';
import { isLive, type Member } from './member.ts';

/** Options of {@link memberEndpoints}. */
export interface MemberEndpointsOptions {
  /**
   * Maps a member to its endpoint; `null` leaves the member out. Members usually publish their service address in their
   * metadata: `({ metadata }) => metadata.http ?? null`.
   *
   * @defaultValue the member's name
   */
  readonly toEndpoint?: (member: Member) => Endpoint | string | null;
  /** A signal that ends the iteration; a pending `next` rejects with the signal's reason. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
}

/** The membership events that can change a member's health. */
const HEALTH_EVENTS = ['joined', 'recovered', 'failed', 'left', 'restarted'] as const;

/** The events that can change the set of live members or their metadata. */
const MEMBER_CHANGE_EVENTS = [...HEALTH_EVENTS, 'updated', 'announced'] as const;

/**
 * Yields the list of live members as endpoints: at once, and again after each change. A slow reader gets only the
 * newest list. Pass it to `followEndpoints` from `quorate/balancer/layers` to keep a balancer or a hash ring up to
 * date. The list is provisional (`isKnown` is false) until this member has met another one, or is its group's only
 * seed. Ends when the membership is closed.
 *
 * O(members) for each list.
 *
 * @throws InvalidOptionError for an invalid option; the signal's reason when the signal aborts
 */
export function memberEndpoints(membership: Membership, options: MemberEndpointsOptions = {}): EndpointSource {
  checkOptionKeys('memberEndpoints', checkOptions('options', options), 'toEndpoint signal');
  const { toEndpoint = ({ name }: Member): string => name } = options;
  checkFunction('toEndpoint', toEndpoint);
  const newest = (): readonly Endpoint[] => toEndpoints(membership.members().filter(isLive), toEndpoint);
  const feed = followMembership(membership, newest, checkSignal(options.signal));
  // Makes `followEndpoints` skip an invalid endpoint, so that one misconfigured member does not invalidate the whole
  // list.
  return Object.assign(feed, { skipInvalid: true });
}

/** Returns a feed of a list that is derived from the members. The list is known once the member has joined. */
export function followMembership<List>(
  membership: Membership,
  newest: () => List,
  signal: AbortSignal | undefined,
): Feed<List> {
  const { ended } = membership;
  const progress = joinProgressOf(membership);
  const stop = (): void => {
    unwatch();
    progress.listeners.delete(onChange);
    for (const name of MEMBER_CHANGE_EVENTS) membership.off(name, onChange);
  };
  const feed = new Feed({ newest, isKnown: () => progress.isComplete, signal, stop });
  const onChange = (): void => feed.changed();
  const unwatch = onAbort(ended, () => feed.end());
  progress.listeners.add(onChange);
  for (const name of MEMBER_CHANGE_EVENTS) membership.on(name, onChange);
  if (ended.aborted) feed.end();
  return Object.assign(feed, { isWorthAwaiting: () => progress.isUnderWay() });
}

/**
 * A health source based on membership: a server is unhealthy while its member is considered failed, and after it has
 * left. Use it for balancers whose servers are named after members and stay in the list while down. To remove such
 * servers instead, use {@link memberEndpoints}.
 *
 * A server stays unhealthy after `forgetAfterMs`. A process that joins later learns of it only while its peers still
 * list it. Names that were never members are healthy.
 */
export function memberHealth(membership: Membership): HealthSource {
  const isHealthy = (node: string): boolean => {
    const member = membership.member(node);
    return member === undefined ? !membership.unlisted.has(node) : isLive(member);
  };
  return {
    isHealthy,
    isMemberDown: (name) => !isHealthy(name),
    subscribe(listener) {
      const notify = ({ name }: Member): void => listener(name, isHealthy(name));
      for (const name of HEALTH_EVENTS) membership.on(name, notify);
      membership.unlisted.listeners.add(notify);
      return () => {
        membership.unlisted.listeners.delete(notify);
        for (const name of HEALTH_EVENTS) membership.off(name, notify);
      };
    },
    onRecovery(listener) {
      const notify = ({ name }: Member): void => listener(name);
      membership.on('restarted', notify);
      return () => void membership.off('restarted', notify);
    },
  };
}

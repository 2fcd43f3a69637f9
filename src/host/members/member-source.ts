import type { FixedMembers } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Follower } from '../../core/waiting/feed.ts';
import type { Endpoint } from './endpoint.ts';

/**
 * The members of a group, or the servers of a client, in one of three forms:
 *
 * - a list of names: `['a', 'b']`;
 * - a record of addresses by name: `{ a: '10.0.0.1:4100' }`, with `null` where the transport knows the address;
 * - a {@link MemberSource}. A name in it that is an address, such as `10.0.0.1:4100` or a URL, is dialed unless the
 *   transport has an address for it. A replicated log stores such a name as that member's address.
 */
export type Members = FixedMembers | MemberSource;

/**
 * A changing list of members: an async iterable that yields the whole list on each change. Service discovery, gossip,
 * heartbeats and replicated logs each give one. A custom source needs only the iterator.
 */
export interface MemberSource extends AsyncIterable<readonly NodeId[] | readonly Endpoint[]> {
  /**
   * `false` while the list is provisional, as that of a process that has not joined its group. Yield the list again
   * when this becomes `true`.
   *
   * @defaultValue every list is known
   */
  readonly isKnown?: boolean | undefined;
  /**
   * Whether a provisional list is complete for the time being, because it comes from a gossip member that has been given
   * no seeds. The first member of a group need not call `join`, and may stay alone.
   *
   * @internal
   */
  readonly isAlone?: () => boolean;
  /**
   * Replaces `isKnown` for a part that keeps suspected members. Its list does not depend on who has been heard from.
   *
   * @internal
   */
  readonly isKnownWithSuspected?: () => boolean;
  /**
   * Whether a member has announced that it leaves. Only a source that also drops unreachable members has this.
   *
   * @internal
   */
  readonly hasLeft?: (id: NodeId) => boolean;
  /**
   * Whether an empty list is authoritative, so that clients and proxies drop their last servers.
   *
   * @defaultValue false: an empty list more often means that discovery failed
   */
  readonly allowEmpty?: boolean | undefined;
  /** Whether to skip an invalid entry, instead of rejecting its whole list. @defaultValue false */
  readonly skipInvalid?: boolean | undefined;
}

/**
 * A {@link MemberSource} of this library. Any number of consumers can share it, and each gets the current list and then
 * every change. It ends when you close it, or when its last consumer stops.
 */
export interface EndpointSource extends AsyncIterableIterator<readonly Endpoint[]>, AsyncDisposable {
  /**
   * Whether the list is known yet. Until then, a short list does not mean that there are no other members. Your own loop
   * gets a list only when the list changes, and not when only this does.
   */
  readonly isKnown: boolean;
  /** Ends the source for all consumers, which keep their last list. Safe to call twice. */
  close(): Promise<void>;
}

/** Options of a method that returns an {@link EndpointSource}. */
export interface SourceOptions {
  /** A signal that ends the source; a pending `next` rejects with the signal's reason. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
}

export function isMemberSource<List = readonly NodeId[] | readonly Endpoint[]>(
  members: unknown,
): members is AsyncIterable<List> {
  return typeof (Object(members) as Partial<MemberSource>)[Symbol.asyncIterator] === 'function';
}

/** Whether the list that a source gives to a follower is provisional. */
export function isProvisional(source: Partial<MemberSource>, follower?: Follower): boolean {
  const isKnown = follower?.keepsSuspected === true ? source.isKnownWithSuspected?.() : undefined;
  return (isKnown ?? source.isKnown) === false;
}

/** The member list of a group without consensus: CRDT replicas, a fleet cache, a causal broadcast or heartbeats. */
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { listMembers, type FixedMembers, type ListedMember } from '../../../base/core/members.js';
import { checkNodeId, isNodeId, type NodeId } from '../../../base/core/node-id.js';
import type { ReportOptions } from '../../../base/core/report.js';
import type { Transport } from '../../../base/core/transport.js';
import type { HashRing } from '../../../base/hashing/ring.js';
import { MemberAddresses } from '../../../io/driver/member-addresses.js';
import type { Endpoint } from '../../health/endpoint.js';
import { noServersReason } from '../endpoints/follow-endpoints.js';
import type { MemberSource } from './member-source.js';
import { SourceFollower } from './source-follower.js';

interface MemberListOptions {
  /** Names the part in errors. */
  readonly name: string;
  readonly clock: Clock;
  /** Its addresses are kept in sync with the list, unless it has no `setAddress`. */
  readonly transport: Partial<Pick<Transport, 'id'>>;
  readonly reporting: ReportOptions;
  /** Called with the other members of each list, and with the whole list. */
  readonly onChange: (peers: readonly NodeId[], endpoints: readonly Endpoint[]) => void;
}

interface FollowOptions {
  /** A hash ring to keep in sync. If it is given, an empty first list is reported as an error too. */
  readonly ring?: HashRing;
  /** Whether an empty list replaces the last one. @defaultValue no, since discovery has more likely failed */
  readonly allowsEmpty?: () => boolean;
}

/**
 * How long a provisional list is held back. After that the group works with the members that it has, so that the first
 * process of a group does not wait for the others forever.
 */
const PROVISIONAL_MS = 5000;

/** A stub that follows the source if the group has no hash ring. It only validates the member ids. */
const ID_CHECKER = { nodes: [], add: (id: string): void => void checkNodeId('members', id), remove(): void {} };

/** Validates a list or a record of members. @throws InvalidOptionError */
export function checkFixedMembers(members: FixedMembers): ListedMember[] {
  const listed = listMembers('members', members);
  for (const { id } of listed) checkNodeId('members', id);
  return listed;
}

/** Tracks the members from lists or from a source, and keeps the transport's addresses up to date. */
export class MemberList {
  /** The other members. */
  peers: readonly NodeId[] = [];
  /** Whether a list is in use. Until then, an empty `peers` does not mean that this member is alone. */
  isKnown = false;
  readonly source: SourceFollower;
  readonly #options: MemberListOptions;
  readonly #addresses: MemberAddresses | null;
  /** The provisional list that is held back. */
  #held: readonly Endpoint[] = [];
  #cancelHold: Cancel | undefined;

  constructor(options: MemberListOptions) {
    const { name, clock, transport, reporting } = (this.#options = options);
    this.#addresses = 'setAddress' in transport ? new MemberAddresses(transport as Transport) : null;
    this.source = new SourceFollower(name, clock, reporting);
  }

  /** Replaces the list, until a source yields its next list. */
  set(members: readonly ListedMember[]): void {
    this.#apply(
      members,
      members.map(({ id }) => ({ node: id })),
    );
    this.source.markKnown();
  }

  /** Follows a source until `close`. An empty first list means that no member has registered yet. */
  follow(source: MemberSource, { ring, allowsEmpty = () => false }: FollowOptions = {}): void {
    void this.source.follow(ring ?? ID_CHECKER, source, {
      allowsEmpty,
      onEndpoints: (endpoints) => this.#onList(endpoints),
      handles: (error) => {
        const isEmptyStart = !this.isKnown && noServersReason(error) === undefined;
        if (isEmptyStart) this.#onList([]);
        return isEmptyStart && ring === undefined;
      },
    });
  }

  #onList(endpoints: readonly Endpoint[]): void {
    if (this.isKnown || this.source.isKnown) return this.#useList(endpoints);
    this.#held = endpoints;
    this.#cancelHold ??= this.#options.clock.after(PROVISIONAL_MS, () => this.#useList(this.#held));
  }

  #useList(endpoints: readonly Endpoint[]): void {
    const valid = endpoints.filter(({ node }) => isNodeId(node));
    this.#apply(
      valid.map(({ node }) => ({ id: node })),
      valid,
    );
  }

  #apply(members: readonly ListedMember[], endpoints: readonly Endpoint[]): void {
    const { transport, onChange } = this.#options;
    const ids = members.map(({ id }) => id);
    this.#cancelHold?.();
    this.#addresses?.keep(ids);
    this.#addresses?.addListed(members);
    this.peers = [...new Set(ids)].filter((id) => id !== transport.id);
    this.isKnown = true;
    onChange(this.peers, endpoints);
  }

  /** Stops following the source. */
  close(): void {
    this.#cancelHold?.();
    this.source.close();
    this.#addresses?.close();
  }
}

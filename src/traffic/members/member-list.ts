/** The member list of a group without consensus: CRDT replicas, a fleet cache, a causal broadcast or heartbeats. */
import type { Cancel, Clock } from '../../base/core/clock.js';
import { listMembers, type FixedMembers, type ListedMember } from '../../base/core/members.js';
import { checkNodeId, isNodeId, type NodeId } from '../../base/core/node-id.js';
import type { ReportOptions } from '../../base/core/report.js';
import type { Transport } from '../../base/core/transport.js';
import { MemberAddresses } from '../../io/driver/member-addresses.js';
import type { Endpoint } from './endpoint.js';
import { noServersReason, type ApplyList } from './follow-source.js';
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
  /** Keeps a hash ring in sync. If it is given, an empty first list is reported as an error too. */
  readonly updateRing?: ApplyList;
  /** Whether an empty list replaces the last one. @defaultValue no, since discovery has more likely failed */
  readonly allowsEmpty?: () => boolean;
}

/**
 * How long a provisional list is held back. After that the group works with the members that it has, so that the first
 * process of a group does not wait for the others forever.
 */
const PROVISIONAL_MS = 5000;

/** Reports the entries that are left out of a list because their names are not node ids. */
const checkIds: ApplyList = (endpoints, skipped) => {
  for (const { node } of endpoints) {
    try {
      checkNodeId('members', node);
    } catch (error) {
      if (skipped === undefined) throw error;
      skipped.push(error);
    }
  }
};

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
  follow(source: MemberSource, { updateRing, allowsEmpty = () => false }: FollowOptions = {}): void {
    void this.source.follow(source, {
      allowsEmpty,
      apply: (endpoints, skipped) => {
        this.#onList(endpoints, source);
        (updateRing ?? checkIds)(endpoints, skipped);
      },
      handles: (error) => {
        const isEmptyStart = !this.isKnown && noServersReason(error) === undefined;
        if (isEmptyStart) this.#onList([], source);
        return isEmptyStart && updateRing === undefined;
      },
    });
  }

  #onList(endpoints: readonly Endpoint[], source: MemberSource): void {
    if (this.isKnown || source.isKnown !== false) return this.#useList(endpoints);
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

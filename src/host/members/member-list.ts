/** The member list of a group without consensus: CRDT replicas, a fleet cache, a causal broadcast or heartbeats. */
import type { Cancel, Clock } from '../../core/clock.ts';
import { listMembers, type FixedMembers, type ListedMember } from '../../core/members.ts';
import { checkNodeId, isNodeId, type NodeId } from '../../core/node-id.ts';
import type { ReportOptions } from '../../core/report.ts';
import type { Transport } from '../../core/transport.ts';
import type { Follower } from '../../core/waiting/feed.ts';
import { MemberAddresses } from '../driver/member-addresses.ts';
import type { Endpoint } from './endpoint.ts';
import { noServersReason, type ApplyList } from './follow-source.ts';
import { isProvisional, type MemberSource } from './member-source.ts';
import { SourceFollower } from './source-follower.ts';

interface MemberListOptions {
  /** Names the part in errors. */
  readonly name: string;
  readonly clock: Clock;
  /** Its addresses are kept in sync with the list, unless it has no `setAddress`. */
  readonly transport: Partial<Pick<Transport, 'id'>>;
  readonly reporting: ReportOptions;
  /** Called with the other members of each list, and with the whole list. Also called when `isKnown` turns true. */
  readonly onChange: (peers: readonly NodeId[], endpoints: readonly Endpoint[]) => void;
}

interface FollowOptions {
  /**
   * Whether members stay listed while heartbeats suspect them. A part that replicates data needs that: a brief
   * disconnect must neither remove a member nor leave this one alone.
   */
  readonly keepsSuspected?: boolean;
  /** Keeps a hash ring in sync. If it is given, an empty first list is reported as an error too. */
  readonly updateRing?: ApplyList;
  /**
   * Whether the last list may have only the entries of crashed processes. An empty list then replaces it, if it lasts.
   *
   * @defaultValue never, since an empty list more likely means that discovery has failed
   */
  readonly mayBeStale?: () => boolean;
}

/** How long an empty list must last before it replaces a list that may be stale. */
const GRACE_MS = 5000;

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
  readonly source: SourceFollower;
  readonly #options: MemberListOptions;
  readonly #addresses: MemberAddresses | null;
  #followed: MemberSource | undefined;
  #follower: Follower = {};
  #endpoints: readonly Endpoint[] = [];
  #hasList = false;
  #isSetByProgram = false;
  #cancelEmptying: Cancel | undefined;

  constructor(options: MemberListOptions) {
    const { name, clock, transport, reporting } = (this.#options = options);
    this.#addresses = 'setAddress' in transport ? new MemberAddresses(transport as Transport) : null;
    this.source = new SourceFollower(name, clock, reporting);
  }

  /** Whether the part can rely on its list. Until then, an empty `peers` does not mean that this member is alone. */
  get isKnown(): boolean {
    return this.#hasList && (this.source.isKnown || this.#followed?.isAlone?.() === true);
  }

  /** Whether a member that is no longer listed has left. Gossip also drops the members that it cannot reach. */
  hasLeft(id: NodeId): boolean {
    return this.#isSetByProgram || (this.#followed?.hasLeft?.(id) ?? true);
  }

  /** Replaces the list, until a source yields its next list. */
  set(members: readonly ListedMember[]): void {
    this.#isSetByProgram = true;
    this.source.markKnown();
    this.#apply(
      members,
      members.map(({ id }) => ({ node: id })),
    );
  }

  /** Follows a source until `close`. An empty first list means that no member has registered yet. */
  follow(source: MemberSource, { updateRing, mayBeStale, keepsSuspected = false }: FollowOptions = {}): void {
    this.#followed = source;
    this.#follower = { keepsSuspected };
    void this.source.follow(source, {
      follower: this.#follower,
      allowEmpty: false,
      apply: (endpoints, skipped) => {
        this.#useList(endpoints);
        (updateRing ?? checkIds)(endpoints, skipped);
      },
      handles: (error) => {
        if (noServersReason(error) !== undefined) return false;
        if (this.#endpoints.length === 0) {
          this.#useList([]);
          return updateRing === undefined;
        }
        if (mayBeStale?.() === true)
          this.#cancelEmptying ??= this.#options.clock.after(GRACE_MS, () => mayBeStale() && this.#useList([]));
        return false;
      },
    });
  }

  #useList(endpoints: readonly Endpoint[]): void {
    this.#isSetByProgram = false;
    const valid = endpoints.filter(({ node }) => isNodeId(node));
    if (!isProvisional(this.#followed!, this.#follower)) this.source.markKnown();
    this.#apply(
      valid.map(({ node }) => ({ id: node })),
      valid,
    );
  }

  #apply(members: readonly ListedMember[], endpoints: readonly Endpoint[]): void {
    const { transport, onChange } = this.#options;
    const ids = members.map(({ id }) => id);
    this.#cancelEmptying?.();
    this.#cancelEmptying = undefined;
    this.#addresses?.keep(ids);
    this.#addresses?.addListed(members);
    this.peers = [...new Set(ids)].filter((id) => id !== transport.id);
    this.#endpoints = endpoints;
    this.#hasList = true;
    onChange(this.peers, endpoints);
  }

  /** Stops following the source. */
  close(): void {
    this.#cancelEmptying?.();
    this.source.close();
    this.#addresses?.close();
  }
}

import type { NodeId } from '../../core/node-id.ts';
import type { Member, MemberMetadata } from './member.ts';
import type { GroupEvent, MembershipMessage } from './messages.ts';

/** What the local host asks of a `MembershipMachine`. @group Machine */
export type MembershipCommand =
  /** Join through these seeds, and retry them whenever they are absent. Answered by `synced` once one answers. */
  | { readonly type: 'join'; readonly seeds: readonly NodeId[] }
  /** Replace this member's metadata. */
  | { readonly type: 'describe'; readonly metadata: MemberMetadata }
  /** Send a broadcast or a query to all members. This member also gets it as an `event`. */
  | ({ readonly type: 'tell' } & Pick<GroupEvent, 'name' | 'body' | 'relays'>)
  /** Answer a query. */
  | { readonly type: 'answer'; readonly event: GroupEvent; readonly body: Uint8Array }
  /** Set the network coordinates that this member sends in answers to pings. */
  | { readonly type: 'locate'; readonly coordinate: readonly number[] | null }
  /** Announce that this member is leaving. Answered by `departed` once enough members were notified. */
  | { readonly type: 'leave' };

/** What a `MembershipMachine` tells its host. @group Machine */
export type MembershipOutput =
  | MemberChange
  /** Another live process has this member's name. This member stops taking part until that process is gone. */
  | { readonly type: 'conflict'; readonly member: Member }
  /**
   * A name conflict: the process at `address` uses a name that a newer process at another address has taken, so
   * messages sent by name do not reach it. The host should send `message` to `address` if it can.
   */
  | { readonly type: 'namesake'; readonly name: NodeId; readonly address: string; readonly message: MembershipMessage }
  /** The member `peer` answered with its list of members. */
  | { readonly type: 'synced'; readonly peer: NodeId }
  /** A member that failed or left long ago was forgotten. */
  | { readonly type: 'forgotten'; readonly member: Member }
  /** A broadcast or query from a member, possibly this one. Each event is delivered once. */
  | { readonly type: 'event'; readonly event: GroupEvent; readonly isOwn: boolean }
  /** An answer to this member's query with the logical time `time`. It may arrive more than once. */
  | { readonly type: 'answer'; readonly time: number; readonly by: NodeId; readonly body: Uint8Array }
  /** A member answered a ping. */
  | ({ readonly type: 'answered' } & PingAnswered)
  /** The command `leave` has completed. */
  | { readonly type: 'departed' }
  /** A member was not added because `maxMembers` is reached. */
  | { readonly type: 'refused'; readonly name: NodeId; readonly limit: number };

/** A member answered a ping from this member. */
export interface PingAnswered {
  readonly peer: NodeId;
  readonly roundTripMs: number;
  /** The member's network coordinates, if it sent any. */
  readonly coordinate: readonly number[] | null;
}

/** A change to another member; `member` is its new record. */
export interface MemberChange {
  /**
   * - `joined`: it is new, or back after it had left;
   * - `suspected`: it does not answer, and may still show that it is alive;
   * - `recovered`: it was suspected or declared failed, and is alive;
   * - `failed`: it has not answered for so long that it counts as gone;
   * - `left`: it announced that it is leaving;
   * - `restarted`: a new run replaced the old one, whose in-memory state is gone;
   * - `updated`: it has another address or other metadata. If the member also changed in another way, that change is
   *   reported first.
   */
  readonly type: 'joined' | 'suspected' | 'recovered' | 'failed' | 'left' | 'restarted' | 'updated';
  readonly member: Member;
}

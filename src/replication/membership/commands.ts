import type { NodeId } from '../../base/core/node-id.js';
import type { Member, MemberMetadata } from './member.js';
import type { GroupEvent, MembershipMessage } from './messages.js';

/** What the local host asks of a `MembershipMachine`. @group Machine */
export type MembershipCommand =
  /** Join through these seeds, and retry them whenever they are absent. Answered by `synced` once one answers. */
  | { readonly type: 'join'; readonly seeds: readonly NodeId[] }
  /** Replace this member's metadata. */
  | { readonly type: 'describe'; readonly metadata: MemberMetadata }
  /** Tell all members something. Answered by an `event` here, too. */
  | ({ readonly type: 'tell' } & Pick<GroupEvent, 'name' | 'body' | 'relays'>)
  /** Answer a query. */
  | { readonly type: 'answer'; readonly event: GroupEvent; readonly body: Uint8Array }
  /** Set the network coordinates that this member sends in answers to pings. */
  | { readonly type: 'locate'; readonly coordinate: readonly number[] | null }
  /** Say to all that this member leaves. Answered by `departed`, once enough were told. */
  | { readonly type: 'leave' };

/** What a `MembershipMachine` tells its host. @group Machine */
export type MembershipOutput =
  | MemberChange
  /** Another living process has the name of this member. This one takes part no more until that one is gone. */
  | { readonly type: 'conflict'; readonly member: Member }
  /**
   * A process at `address` speaks under a name that a later run has elsewhere, so messages to that name miss it. A host that can
   * send to an address sends `message` there.
   */
  | { readonly type: 'namesake'; readonly name: NodeId; readonly address: string; readonly message: MembershipMessage }
  /** This member answered with what it knows. */
  | { readonly type: 'synced'; readonly peer: NodeId }
  /** Those that failed or left long ago are not remembered any longer. */
  | { readonly type: 'forgotten'; readonly member: Member }
  /** A broadcast or query from a member, possibly this one. Each event is delivered once. */
  | { readonly type: 'event'; readonly event: GroupEvent; readonly isOwn: boolean }
  /** An answer to the event of this member with that time. It may come more than once. */
  | { readonly type: 'answer'; readonly time: number; readonly by: NodeId; readonly body: Uint8Array }
  /** A member answered a ping. */
  | ({ readonly type: 'answered' } & PingAnswered)
  /** The command `leave` is carried out. */
  | { readonly type: 'departed' }
  /** A member was not added because `maxMembers` is reached. */
  | { readonly type: 'refused'; readonly name: NodeId; readonly limit: number };

/** A member answered a ping of this one. */
export interface PingAnswered {
  readonly peer: NodeId;
  readonly roundTripMs: number;
  /** The member's network coordinates, if it sent any. */
  readonly coordinate: readonly number[] | null;
}

/** A change of another member; `member` is its new record. @group Machine */
export interface MemberChange {
  /**
   * - `joined`: it is new, or back after it had left;
   * - `suspected`: it does not answer, and may still show that it is alive;
   * - `recovered`: it was suspected or declared failed, and is alive;
   * - `failed`: it has not answered for so long that it counts as gone;
   * - `left`: it said that it stops;
   * - `restarted`: a new run replaced the old one, whose in-memory state is gone;
   * - `updated`: it has another address or other metadata. Comes after another change if there are both.
   */
  readonly type: 'joined' | 'suspected' | 'recovered' | 'failed' | 'left' | 'restarted' | 'updated';
  readonly member: Member;
}

import type { NodeId } from '../../base/core/node-id.js';

/*
 * A member that lost its journal has forgotten what it promised, voted for and acknowledged, and must not take part as if it were
 * new. It cannot know this by itself: a lost journal looks like that of a new member. So each journal has an identity, which a
 * founding member tells to the others, and each of them durably keeps the first one that it was told. A member takes part once
 * enough others have confirmed the identity of its journal. One that comes back with another journal is refused.
 */

/** A founding member announces the identity of its journal before it takes part. @group Machine */
export interface Introduction {
  readonly type: 'introduction';
  readonly identity: string;
}

/**
 * Answers an {@link Introduction} with the journal identity that the sender has stored for the introduced member.
 *
 * @group Machine
 */
export interface IntroductionReply {
  readonly type: 'introductionReply';
  /** The identity in the introduction. */
  readonly identity: string;
  /** The identity in the first introduction that the sender ever received from that member. */
  readonly known: string;
}

/** The identities of a member's own journal and of the other members' journals. @group Machine */
export interface Identities {
  /**
   * The identity of this member's journal; `null` unless the journal began as that of a founding member. Persistent.
   */
  identity: string | null;
  /** Whether this member takes part in the protocol. Persistent. */
  admitted: boolean;
  /**
   * For each member that answered the introduction: `true` if it knows this member by its current journal, `false` if
   * by a different journal.
   */
  introductions: Record<NodeId, boolean>;
  /**
   * The journal identities of the other members, by id. The entry with this member's own id records where this member
   * joined. Persistent.
   */
  acquaintances: Record<NodeId, string>;
}

/** Of so many ids the journals are noted. Only a cluster whose members keep coming with new ids gets there. */
export const MAX_ACQUAINTANCES = 1024;

/** By which journal a member is known: the first one that it told, which `note` makes durable. */
export function knownJournal(
  { acquaintances }: Identities,
  member: NodeId,
  identity: string,
  note: () => void,
): string {
  const known = acquaintances[member];
  if (known !== undefined) return known;
  if (Object.keys(acquaintances).length >= MAX_ACQUAINTANCES) return identity;
  acquaintances[member] = identity;
  note();
  return identity;
}

/** Another member says by which journal it knows this one. Returns whether it is this one; `null` when that is no news. */
export function noteAnswer(state: Identities, from: NodeId, answer: Omit<IntroductionReply, 'type'>): boolean | null {
  if (answer.identity !== state.identity || state.introductions[from] !== undefined) return null;
  return (state.introductions[from] = answer.known === answer.identity);
}

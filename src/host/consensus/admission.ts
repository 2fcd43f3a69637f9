import type { NodeId } from '../../core/node-id.ts';

/*
 * A member that lost its journal has forgotten its promises, votes and acknowledgements, and must not take part as if
 * it were new. The member cannot detect the loss itself: a lost journal looks like a new member's journal. So each
 * journal has an identity. An initial member announces that identity to the other members, and each of them durably
 * stores the first identity that it receives. A member takes part once enough others have confirmed its identity. A
 * member that returns with a different journal is refused.
 */

/** An initial member announces the identity of its journal before it takes part. @group Machine */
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

/** The identities of a member's own journal and of the other members' journals. */
export interface Identities {
  /**
   * The identity of this member's journal; `null` unless the journal began as that of an initial member. Persistent.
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
   * The journal identities of the other members, by member id. Reserved keys in the same table hold this member's own
   * metadata, such as the log position at which it joined. Persistent.
   */
  acquaintances: Record<NodeId, string>;
}

/** The most journal identities that a member stores. Reached only if members keep joining under new ids. */
export const MAX_KNOWN_IDENTITIES = 1024;

/** Returns the first journal identity that a member announced. Calls `persist` to make a new identity durable. */
export function registerIdentity(
  { acquaintances: knownIdentities }: Identities,
  member: NodeId,
  identity: string,
  persist: () => void,
): string {
  const known = knownIdentities[member];
  if (known !== undefined) return known;
  if (Object.keys(knownIdentities).length >= MAX_KNOWN_IDENTITIES) return identity;
  knownIdentities[member] = identity;
  persist();
  return identity;
}

/**
 * Records a reply to this member's introduction. Returns whether the sender knows this member by its current journal,
 * or `null` for a stale or duplicate reply.
 */
export function recordIntroductionReply(
  state: Identities,
  from: NodeId,
  reply: Omit<IntroductionReply, 'type'>,
): boolean | null {
  if (reply.identity !== state.identity || state.introductions[from] !== undefined) return null;
  return (state.introductions[from] = reply.known === reply.identity);
}

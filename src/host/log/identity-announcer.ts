import type { NodeId } from '../../core/node-id.ts';
import { trySend, type Channel } from '../../core/transport.ts';
import { idsOf, type Member } from '../driver/members.ts';

/**
 * The placeholder journal identity of a member that joined later. It never equals an initial member's random identity.
 */
export const JOINED_IDENTITY = 'joined';

/** Options of {@link IdentityAnnouncer}. */
export interface IdentityAnnouncerOptions {
  readonly id: NodeId;
  readonly channel: Channel;
  /** The machine's state. `introduced` is true once enough members have confirmed the identity. */
  readonly state: { readonly identity: string | null; readonly introduced: boolean };
  /** The voters at the time when the node opens. */
  readonly voters: readonly Member[];
}

/**
 * Announces this member's journal identity to each new voter. Voters use the stored identity to reject a member that
 * has lost its journal and bootstraps again. Without these announcements, that protection would end once all other
 * initial members had been replaced.
 */
export class IdentityAnnouncer {
  readonly #options: IdentityAnnouncerOptions;
  #knownVoters: readonly NodeId[];

  constructor(options: IdentityAnnouncerOptions) {
    this.#options = options;
    this.#knownVoters = idsOf(options.voters);
  }

  /**
   * Called with the current voters. Sends each new voter an `introduction`, the message that carries this member's
   * journal identity.
   */
  votersChanged(voters: readonly Member[]): void {
    const { id, channel, state } = this.#options;
    const added = idsOf(voters).filter((voter) => voter !== id && !this.#knownVoters.includes(voter));
    this.#knownVoters = idsOf(voters);
    if (!state.introduced) return; // the machine is still sending introductions to all voters
    const message = { type: 'introduction', identity: state.identity ?? JOINED_IDENTITY };
    for (const voter of added) trySend(channel, voter, message);
  }
}

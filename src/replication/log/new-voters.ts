import type { NodeId } from '../../base/core/node-id.js';
import { trySend, type Channel } from '../../base/core/transport.js';
import { idsOf, type Member } from '../../io/driver/members.js';

/** Stands for the journal of a member that joined: no founder draws this identity. */
export const JOINED = 'joined';

/** What {@link NewVoters} are made with. */
export interface NewVotersOptions {
  readonly id: NodeId;
  readonly channel: Channel;
  readonly state: { readonly identity: string | null; readonly introduced: boolean };
  /** Who votes when the node opens. */
  readonly voters: readonly Member[];
}

/**
 * Tells each new voter which journal this member has. Otherwise, once the first journals of the others are gone, nobody would refuse
 * this member when it comes back as a founder with an empty one.
 */
export class NewVoters {
  readonly #options: NewVotersOptions;
  #known: readonly NodeId[];

  constructor(options: NewVotersOptions) {
    this.#options = options;
    this.#known = idsOf(options.voters);
  }

  /** These are known to vote now. */
  changed(voters: readonly Member[]): void {
    const { id, channel, state } = this.#options;
    const added = idsOf(voters).filter((voter) => voter !== id && !this.#known.includes(voter));
    this.#known = idsOf(voters);
    if (!state.introduced) return; // it still introduces itself to all
    const message = { type: 'introduction', identity: state.identity ?? JOINED };
    for (const voter of added) trySend(channel, voter, message);
  }
}

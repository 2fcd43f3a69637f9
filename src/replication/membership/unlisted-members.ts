import { evictOldest } from '../../base/collections/evict.ts';
import { callListeners } from '../../base/core/call-listener.ts';
import type { NodeId } from '../../base/core/node-id.ts';
import { isLive, type Member } from './member.ts';

/** The default of `maxMembers`, so that a whole group fits. */
const MAX_NAMES = 65_536;

/**
 * The names of members that failed or left, but that the member table lacks: they were forgotten, or departed before
 * this member joined. They are kept apart from the table, so that they are neither listed nor gossiped.
 */
export class UnlistedMembers {
  /** Called with each name that is added. */
  readonly listeners = new Set<(member: Member) => void>();
  readonly #names = new Map<NodeId, true>();
  readonly #isListed: (name: NodeId) => boolean;

  /** @param isListed - whether the member table has a name */
  constructor(isListed: (name: NodeId) => boolean) {
    this.#isListed = isListed;
  }

  /** Whether the name belongs to a departed member. Only meaningful while the member table lacks the name. */
  has(name: NodeId): boolean {
    return this.#names.has(name);
  }

  /** Takes note of records from a peer's list, or of a record that the table has dropped. */
  observe(members: readonly Member[]): void {
    for (const member of members) {
      const { name } = member;
      if (isLive(member) || this.#names.has(name) || this.#isListed(name)) continue;
      this.#names.set(name, true);
      evictOldest(this.#names, MAX_NAMES);
      for (const listener of this.listeners) callListeners(() => listener(member));
    }
  }
}

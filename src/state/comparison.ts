import { QuorateError, type Cancel, type Clock, type NodeId } from '../core/index.js';
import type { MemberProblem } from '../host/index.js';
import type { Effects } from './effects.js';
import type { Warn } from './store.js';

/** What a {@link Comparison} needs. */
export interface ComparisonOptions {
  readonly effects: Effects;
  readonly clock: Clock;
  readonly warn: Warn;
  /** The other members. */
  readonly others: () => readonly NodeId[];
  /** Asks one of them for its effects. */
  readonly effectsOf: (member: NodeId) => Promise<unknown>;
}

/** How often members compare, in milliseconds, while commands are checked. */
const EVERY_MS = 2000;

/**
 * Compares what commands did here and on other members: finds those that depend on what only one process knows, such as the order of
 * a map that is no part of the state. For development.
 */
export class Comparison {
  readonly #options: ComparisonOptions;
  /** The first difference with each member. */
  readonly #told = new Map<NodeId, MemberProblem>();
  #comparedTo = 0;
  #cancel: Cancel = () => {};

  constructor(options: ComparisonOptions) {
    this.#options = options;
    this.#later();
  }

  /** What was found since this member started. */
  get problems(): MemberProblem[] {
    return [...this.#told.values()];
  }

  #later(): void {
    this.#cancel = this.#options.clock.after(EVERY_MS, () => {
      this.#later();
      void this.#compare();
    });
  }

  async #compare(): Promise<void> {
    const { effects, others, effectsOf } = this.#options;
    if (effects.lastIndex === this.#comparedTo) return;
    this.#comparedTo = effects.lastIndex;
    for (const member of others()) {
      const theirs = await effectsOf(member).catch(() => null); // it may be away, or not in development
      const name = effects.firstDifferingFrom(theirs);
      if (name !== undefined) this.#tell(name, member);
    }
  }

  #tell(name: string, member: NodeId): void {
    if (this.#told.has(member)) return;
    const message = `${name} had a different effect on member ${member}, so the members differ now`;
    const remedy =
      'run the same program everywhere, and let it depend on the state, its arguments and its context only';
    this.#told.set(member, { member, reason: 'state-differs', message, remedy });
    this.#options.warn(new QuorateError('not-deterministic', `${message}; ${remedy}`));
  }

  close(): void {
    this.#cancel();
  }
}

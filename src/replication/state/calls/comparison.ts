/** A development-time check that the commands of a replicated state have the same effect on all members. */
import { evictOldest } from '../../../base/collections/evict.ts';
import type { Cancel, Clock } from '../../../base/core/clock.ts';
import { crc32 } from '../../../base/core/crc32.ts';
import { QuorateError } from '../../../base/core/errors.ts';
import type { NodeId } from '../../../base/core/node-id.ts';
import type { MemberProblem } from '../../log/problems.ts';
import { every } from '../every.ts';

/** The effect of a command on one member: its log index, its name, and a checksum of its result and changes. */
export type CommandEffect = readonly [index: number, name: string, checksum: number];

/** How many effects are kept. Members compare them within seconds. */
const MAX_EFFECTS = 1000;

/** The effects of recent commands on this member, for comparison with other members. */
export class CommandEffects {
  readonly #effects = new Map<number, CommandEffect>();

  /** The index of the last recorded command; 0 for none. */
  lastIndex = 0;

  record(index: number, name: string, effect: Uint8Array): void {
    this.#effects.set(index, [index, name, crc32(effect)]);
    this.lastIndex = index;
    evictOldest(this.#effects, MAX_EFFECTS);
  }

  /** All recorded effects as plain data, to send to other members. */
  get all(): CommandEffect[] {
    return [...this.#effects.values()];
  }

  /**
   * Returns the name of the first command that had a different effect on another member. Later commands ran on
   * different states, so their effects may differ even if they are correct.
   *
   * @param others - the effects that another member sent; untrusted
   */
  firstDifferingFrom(others: unknown): string | undefined {
    if (!Array.isArray(others)) return undefined;
    const first = (others as readonly CommandEffect[]).find(([index, name, checksum]) => {
      const own = this.#effects.get(index);
      return own !== undefined && own[1] === name && own[2] !== checksum;
    });
    return first?.[1];
  }
}

/** Options of an {@link EffectComparison}. */
export interface EffectComparisonOptions {
  readonly effects: CommandEffects;
  readonly clock: Clock;
  readonly warn: (warning: QuorateError) => void;
  /** The other members. */
  readonly others: () => readonly NodeId[];
  /** Asks another member for its effects. */
  readonly effectsOf: (member: NodeId) => Promise<unknown>;
}

/** How often members compare, in milliseconds, while commands are checked. */
const COMPARE_EVERY_MS = 2000;

/**
 * Compares the effects of commands across members. Finds commands that depend on process-local data, such as the order
 * of a map outside the state. Used only in development, and only for logs in which every member runs every command.
 */
export class EffectComparison {
  readonly #options: EffectComparisonOptions;
  /** The first difference with each member. */
  readonly #problems = new Map<NodeId, MemberProblem>();
  #lastComparedIndex = 0;
  readonly close: Cancel;

  constructor(options: EffectComparisonOptions) {
    this.#options = options;
    this.close = every(options.clock, COMPARE_EVERY_MS, () => this.#compare());
  }

  /** The differences found since this member started. */
  get problems(): MemberProblem[] {
    return [...this.#problems.values()];
  }

  async #compare(): Promise<void> {
    const { effects, others, effectsOf } = this.#options;
    if (effects.lastIndex === this.#lastComparedIndex) return;
    this.#lastComparedIndex = effects.lastIndex;
    for (const member of others()) {
      const theirs = await effectsOf(member).catch(() => null); // the member may be down, or not in development mode
      const name = effects.firstDifferingFrom(theirs);
      if (name !== undefined) this.#report(name, member);
    }
  }

  #report(name: string, member: NodeId): void {
    if (this.#problems.has(member)) return;
    const message = `${name} had a different effect on member ${member}, so the members differ now`;
    const remedy =
      'run the same program everywhere, and make commands depend only on the state, their arguments and their context';
    this.#problems.set(member, { member, reason: 'state-differs', message, remedy });
    this.#options.warn(new QuorateError('not-deterministic', `${message}; ${remedy}`));
  }
}

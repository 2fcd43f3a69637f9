import type { NodeId } from '../../base/core/node-id.js';
import type { Refusal } from './call-result.js';
import type { StateCall } from './command.js';

/** No function of a user can have this name. */
export const ANNOUNCEMENT = '$program';

/**
 * Announced among the commands by programs that can read batches. When all members have it, the call of it says that the log may hold batches
 * from there on; programs that cannot read them end there, instead of coming to another state.
 */
export const BATCHES = '$batches';

/**
 * Announced by programs that can replicate what commands did. When no program lacks it, the call of it says that the log holds updates from
 * there on, and no calls; programs that cannot read them end there.
 */
export const UPDATES = '$updates';

/** What a member announces besides its commands. */
export interface ProgramFacts {
  /** The version of its state. */
  readonly version: number;
  /** The version that it wants the data to have: its own, unless it has the option `revertTo`. */
  readonly wanted: number;
  /** Whether it can bring the data back to an older version. */
  readonly reverts: boolean;
  /** Why its migration has failed; `null` when it has not. */
  readonly failure: string | null;
  /** See `Chain.origin`. */
  readonly origin: string | null;
}

/** Far more than a cluster has members: whoever can call commands could announce any number. */
const MOST_MEMBERS = 256;

/** Which commands the program of each member has, or `null` to forget a member that was removed. */
export function announcement(member: NodeId, commands: readonly string[] | null, facts?: ProgramFacts): StateCall {
  return { name: ANNOUNCEMENT, args: facts === undefined ? [member, commands] : [member, commands, facts] };
}

/**
 * The program of each member. Part of the replicated state. In a log of calls a command is run once all members have it, also those that
 * are away, so that servers can be upgraded one at a time.
 */
export class Programs {
  readonly #commands = new Map<NodeId, ReadonlySet<string>>();
  /** Commands that were asked for, and that all members have. */
  readonly #available = new Set<string>();
  readonly #facts: Map<NodeId, ProgramFacts>;
  #batches: boolean | undefined;
  /** Counts the announcements that were applied here. */
  announcements = 0;

  /** @param batches - see {@link Programs.batches}; `false` for a new log */
  constructor(
    all: Readonly<Record<NodeId, readonly string[]>>,
    batches: boolean | undefined,
    facts: Readonly<Record<NodeId, ProgramFacts>> = {},
  ) {
    for (const [member, commands] of Object.entries(all)) this.#commands.set(member, new Set(commands));
    this.#batches = batches;
    this.#facts = new Map(Object.entries(facts));
  }

  /**
   * Whether the log may hold batches; `undefined` for never: a program was there that cannot read them, and whoever runs the members may want
   * to go back to it.
   */
  get batches(): boolean | undefined {
    return this.#batches;
  }

  /** Whether it is time to say that the log may hold batches: all members can read them. */
  areReadyForBatches(members: readonly NodeId[]): boolean {
    return this.#batches === false && members.every((id) => this.#commands.get(id)?.has(BATCHES) === true);
  }

  /** From here on the log may hold batches. */
  beginBatches(): void {
    this.#batches = true;
  }

  /** Takes in an {@link announcement}; what is none changes nothing. */
  announce({ args: [member, commands, facts] }: StateCall): void {
    if (typeof member !== 'string') return;
    this.announcements++;
    this.#available.clear();
    this.#facts.delete(member);
    if (commands === null) this.#commands.delete(member);
    if (!Array.isArray(commands)) return;
    if (this.#batches === false && !commands.includes(BATCHES)) this.#batches = undefined;
    if (this.#commands.size >= MOST_MEMBERS && !this.#commands.has(member)) return;
    this.#commands.set(member, new Set(commands));
    if (isFacts(facts)) this.#facts.set(member, facts);
  }

  /** Why a command cannot be run yet; `null` when all members have it. */
  refusalOf(name: string): Refusal | null {
    if (this.#available.has(name)) return null;
    for (const [member, commands] of this.#commands) {
      if (commands.has(name)) continue;
      const remedy = 'upgrade its program, and call again';
      return { code: 'command-unavailable', message: `the program of member ${member} has no ${name}; ${remedy}` };
    }
    this.#available.add(name);
    return null;
  }

  /** The members that have announced something. */
  get members(): NodeId[] {
    return [...this.#commands.keys()];
  }

  /** Whether a member has announced just these commands. */
  has(member: NodeId, commands: readonly string[]): boolean {
    const known = this.#commands.get(member);
    return known?.size === commands.length && commands.every((name) => known.has(name));
  }

  /** Whether a member has announced its commands, and this is none of them. */
  lacks(member: NodeId, name: string): boolean {
    return this.#commands.get(member)?.has(name) === false;
  }

  /** What a member has announced besides its commands; `undefined` when it has not. */
  factsOf(member: NodeId): ProgramFacts | undefined {
    return this.#facts.get(member);
  }

  /** Plain data, for a snapshot. */
  get allFacts(): Record<NodeId, ProgramFacts> {
    return Object.fromEntries(this.#facts);
  }

  /** Plain data, for a snapshot. */
  get all(): Record<NodeId, string[]> {
    return Object.fromEntries(Array.from(this.#commands, ([member, commands]) => [member, [...commands]]));
  }
}

function isFacts(value: unknown): value is ProgramFacts {
  const { version, wanted, reverts, failure, origin } = Object(value) as Partial<Record<keyof ProgramFacts, unknown>>;
  const areTexts = [failure, origin].every((text) => text === null || typeof text === 'string');
  return [version, wanted].every(Number.isSafeInteger) && typeof reverts === 'boolean' && areTexts;
}

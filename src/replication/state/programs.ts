/**
 * During a rolling upgrade, members run different application code ("programs"), so each announces its commands and
 * versions in the log. The log holds either calls, which every member runs, or updates, which are the changes that the
 * primary computed.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { Refusal } from './call-result.ts';
import type { StateCall } from './command.ts';

/** The internal command by which a member announces its program. No user function can have this name. */
export const ANNOUNCEMENT = '$program';

/**
 * Programs that can read batches announce this command. Once all members have it, calling it enables batches in the
 * log. A program that cannot read batches stops at that entry instead of diverging.
 */
export const BATCHES = '$batches';

/**
 * Programs that can replicate updates announce this command. Once no program lacks it, calling it switches the log from
 * calls to updates. A program that cannot read updates stops at that entry.
 */
export const UPDATES = '$updates';

/** The version information that a member announces with its commands. */
export interface ProgramVersionInfo {
  /** The state version of the member's program. */
  readonly version: number;
  /** The data version that the member wants: `revertTo` if set, or else `version`. */
  readonly wanted: number;
  /** Whether the program can revert the data to an older version. */
  readonly reverts: boolean;
  /** Why the member's migration failed; `null` if it has not failed. */
  readonly failure: string | null;
  /** Previous release: 1.1.0 ignores an announcement without this field. Always `null` in ours. */
  readonly origin: string | null;
}

/**
 * The maximum number of members whose programs are stored, far above any real cluster size. A limit is needed because
 * any client that can call commands can also send announcements.
 */
const MAX_MEMBERS = 256;

/** Builds the call that announces a member's commands. `null` forgets a removed member. */
export function announcement(
  member: NodeId,
  commands: readonly string[] | null,
  versionInfo?: ProgramVersionInfo,
): StateCall {
  return { name: ANNOUNCEMENT, args: versionInfo === undefined ? [member, commands] : [member, commands, versionInfo] };
}

/**
 * The program (command names and version information) that each member has announced; part of the replicated state. In
 * a log of calls, a command runs only once all members have it, including unavailable members. That allows rolling
 * upgrades.
 */
export class Programs {
  readonly #commands = new Map<NodeId, ReadonlySet<string>>();
  /** A cache of the commands that all members are known to have. */
  readonly #available = new Set<string>();
  readonly #versionInfo: Map<NodeId, ProgramVersionInfo>;
  #batches: boolean | undefined;
  /** Counts the announcements that were applied here. */
  announcementCount = 0;

  /** @param batches - see {@link Programs.batches}; `false` for a new log */
  constructor(
    all: Readonly<Record<NodeId, readonly string[]>>,
    batches: boolean | undefined,
    versionInfo: Readonly<Record<NodeId, ProgramVersionInfo>> = {},
  ) {
    for (const [member, commands] of Object.entries(all)) this.#commands.set(member, new Set(commands));
    this.#batches = batches;
    this.#versionInfo = new Map(Object.entries(versionInfo));
  }

  /**
   * Whether the log may hold batches. `false` means not yet. `undefined` means that batching stays off permanently,
   * because a program without batch support has run, and the operator may roll back to it.
   */
  get batches(): boolean | undefined {
    return this.#batches;
  }

  /** Whether batches should be enabled now, because all members can read them. */
  areReadyForBatches(members: readonly NodeId[]): boolean {
    return this.#batches === false && members.every((id) => this.#commands.get(id)?.has(BATCHES) === true);
  }

  /** From here on the log may hold batches. */
  beginBatches(): void {
    this.#batches = true;
  }

  /** Applies an {@link announcement}. Ignores invalid arguments. */
  announce({ args: [member, commands, versionInfo] }: StateCall): void {
    if (typeof member !== 'string') return;
    this.announcementCount++;
    this.#available.clear();
    this.#versionInfo.delete(member);
    if (commands === null) this.#commands.delete(member);
    if (!Array.isArray(commands)) return;
    if (this.#batches === false && !commands.includes(BATCHES)) this.#batches = undefined;
    if (this.#commands.size >= MAX_MEMBERS && !this.#commands.has(member)) return;
    this.#commands.set(member, new Set(commands));
    if (isVersionInfo(versionInfo)) this.#versionInfo.set(member, versionInfo);
  }

  /** Returns an error naming a member whose program lacks this command; `null` if all members have it. */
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

  /** Whether every member that has announced its commands has this one. */
  allSupport(name: string): boolean {
    return this.refusalOf(name) === null;
  }

  /** The members that have announced their commands. */
  get members(): NodeId[] {
    return [...this.#commands.keys()];
  }

  /** Whether a member has announced exactly these commands. */
  has(member: NodeId, commands: readonly string[]): boolean {
    const known = this.#commands.get(member);
    return known?.size === commands.length && commands.every((name) => known.has(name));
  }

  /** A member's announced version information; `undefined` if there is none. */
  factsOf(member: NodeId): ProgramVersionInfo | undefined {
    return this.#versionInfo.get(member);
  }

  /** The version information of all members, as plain data for a snapshot. */
  get allVersionInfo(): Record<NodeId, ProgramVersionInfo> {
    return Object.fromEntries(this.#versionInfo);
  }

  /** The commands of all members, as plain data for a snapshot. */
  get all(): Record<NodeId, string[]> {
    return Object.fromEntries(Array.from(this.#commands, ([member, commands]) => [member, [...commands]]));
  }
}

function isVersionInfo(value: unknown): value is ProgramVersionInfo {
  const { version, wanted, reverts, failure, origin } = Object(value) as Partial<
    Record<keyof ProgramVersionInfo, unknown>
  >;
  const areStrings = [failure, origin].every((text) => text === null || typeof text === 'string');
  return [version, wanted].every(Number.isSafeInteger) && typeof reverts === 'boolean' && areStrings;
}

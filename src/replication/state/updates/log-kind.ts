import type { NodeId } from '../../../base/core/node-id.ts';
import type { MemberProblem } from '../../log/problems.ts';
import type { CollectionMachine } from '../machine.ts';
import type { Peers } from '../peers.ts';
import { UPDATES } from '../programs.ts';

/**
 * Decides when a state switches between its two replication modes. In `calls` mode the log contains the commands, and
 * every member runs them. In `updates` mode it contains the changes that the primary computed. `contents.chain` is the
 * position in the sequence of updates, and is `null` in `calls` mode.
 *
 * Also finds members whose data had diverged before the switch to `updates`. For that, each member writes an `origin`
 * to the log: the index of the switch, and a checksum of its data at that index.
 */
export class LogKind {
  /** Whether this member has the option `replicate: 'calls'`. */
  readonly requiresCallsMode: boolean;
  readonly #machine: CollectionMachine;
  readonly #peers: Peers;

  constructor(machine: CollectionMachine, peers: Peers, requiresCallsMode: boolean) {
    this.#machine = machine;
    this.#peers = peers;
    this.requiresCallsMode = requiresCallsMode;
  }

  /** Whether the log is still in `calls` mode, although all members support `updates` and none asks for `calls`. */
  get isChangeoverDue(): boolean {
    const { chain, programs } = this.#machine.contents;
    return (
      chain === null &&
      !this.requiresCallsMode &&
      programs.allSupport(UPDATES) &&
      !this.#peers.anyLacksFeature('state-updates')
    );
  }

  /** The other members that have recorded their supported commands in the log. Empty for a new log. */
  get announcedMembers(): NodeId[] {
    return this.#machine.programs.members.filter((member) => this.#peers.others.includes(member));
  }

  /**
   * Whether the log should switch back to calls. All members must ask for that, since the commands of any other member
   * may be non-deterministic.
   */
  shouldSwitchBack(version: number): boolean {
    const { programs } = this.#machine;
    return (
      this.requiresCallsMode &&
      this.#peers.others.every((member) => programs.isKnownToLack(member, UPDATES)) &&
      this.#obstacleToCalls(version) === null
    );
  }

  /** The reason why the state cannot use `calls` mode; `null` if it can. */
  #obstacleToCalls(version: number): string | null {
    const { scheduler, undeclared } = this.#machine.contents.store;
    if (version > 1) return `the data has version ${version}`;
    if (scheduler.next !== undefined) return 'entries wait to expire, or commands are scheduled';
    return undeclared.length === 0 ? null : `the collection ${undeclared[0]!.name} has data, and is not declared`;
  }

  /**
   * Whether a member's data was in the minority at the switch: more members share another checksum than its own.
   */
  isOutvoted(member: NodeId): boolean {
    const own = this.#checksumAtSwitch(member);
    if (own === null) return false;
    const checksums = this.#peers.all.map((id) => this.#checksumAtSwitch(id));
    const countOf = (origin: string | null): number => checksums.filter((other) => other === origin).length;
    return checksums.some((other) => haveDiverged(own, other) && countOf(other) > countOf(own));
  }

  /** A member's `origin`: the index of the switch, and the checksum of its data there. `null` if unknown. */
  #checksumAtSwitch(member: NodeId): string | null {
    const { chain, programs } = this.#machine.contents;
    return (member === this.#peers.id ? chain?.origin : programs.factsOf(member)?.origin) ?? null;
  }

  get problems(): MemberProblem[] {
    const { id, others } = this.#peers;
    const { chain } = this.#machine.contents;
    const differing = others.filter((member) =>
      haveDiverged(this.#checksumAtSwitch(id), this.#checksumAtSwitch(member)),
    );
    const problems = differing.map((member) => divergedProblem(member, id));
    const obstacle = this.requiresCallsMode && chain !== null ? this.#obstacleToCalls(chain.version) : null;
    if (obstacle === null) return problems;
    const message = `${id} has replicate: 'calls', but the log cannot go back to calls: ${obstacle}`;
    return [
      ...problems,
      {
        member: id,
        reason: 'version-differs',
        message,
        remedy: 'remove that obstacle, or remove the option replicate',
      },
    ];
  }
}

/** The problem of a member whose data has diverged from another member's. */
export function divergedProblem(member: NodeId, other: string): MemberProblem {
  const message = `${member} had different data from ${other} when the log switched from calls to updates`;
  const remedy =
    'a command was changed, or was not deterministic; decide which member is right, and replace the others';
  return { member, reason: 'state-differs', message, remedy };
}

/**
 * Whether two members had different data at the same switch. Each argument has the form `INDEX CHECKSUM`, so
 * `parseInt` reads the index.
 */
function haveDiverged(own: string | null, other: string | null): boolean {
  return own !== null && other !== null && own !== other && parseInt(own) === parseInt(other);
}

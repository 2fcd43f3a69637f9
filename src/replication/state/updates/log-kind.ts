import type { NodeId } from '../../../base/core/node-id.js';
import type { MemberProblem } from '../../log/problems.js';
import type { CollectionMachine } from '../machine.js';
import type { Peers } from '../peers.js';
import { UPDATES } from '../programs.js';

/**
 * Decides which of two formats a state's log has: calls, which every member runs, or updates, which are the changes
 * that the primary computed. `contents.chain` is set while it holds updates. The switch to updates is the "changeover".
 *
 * Also finds members whose data had diverged before the changeover. For that, each member announces an `origin`: the
 * index of the changeover, and a checksum of its data at that index.
 */
export class LogKind {
  /** Whether this member asks for a log of calls. */
  readonly wantsCalls: boolean;
  readonly #machine: CollectionMachine;
  readonly #peers: Peers;

  constructor(machine: CollectionMachine, peers: Peers, wantsCalls: boolean) {
    this.#machine = machine;
    this.#peers = peers;
    this.wantsCalls = wantsCalls;
  }

  /** Whether the log holds calls, though no member needs that. */
  get isChangeoverDue(): boolean {
    const { chain, programs } = this.#machine.contents;
    return (
      chain === null &&
      !this.wantsCalls &&
      programs.refusalOf(UPDATES) === null &&
      !this.#peers.anyLacksFeature('state-updates')
    );
  }

  /** The other members that have announced a program: none in a new log. */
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
      this.wantsCalls &&
      this.#peers.others.every((member) => programs.lacks(member, UPDATES)) &&
      this.#obstacle(version) === null
    );
  }

  /** The reason why the state cannot use a log of calls; `null` if it can. */
  #obstacle(version: number): string | null {
    const { scheduler, undeclared: foreign } = this.#machine.contents.store;
    if (version > 1) return `the data has version ${version}`;
    if (scheduler.next !== undefined) return 'entries wait to expire, or commands are scheduled';
    return foreign.length === 0 ? null : `the collection ${foreign[0]!.name} has data, and is not declared`;
  }

  /**
   * Whether a member's data was in the minority at the changeover: more members share another checksum than its own.
   */
  isOutvoted(member: NodeId): boolean {
    const own = this.#checksumOf(member);
    if (own === null) return false;
    const checksums = this.#peers.all.map((id) => this.#checksumOf(id));
    const countOf = (origin: string | null): number => checksums.filter((other) => other === origin).length;
    return checksums.some((other) => differ(own, other) && countOf(other) > countOf(own));
  }

  #checksumOf(member: NodeId): string | null {
    const { chain, programs } = this.#machine.contents;
    return (member === this.#peers.id ? chain?.origin : programs.factsOf(member)?.origin) ?? null;
  }

  get problems(): MemberProblem[] {
    const { id, others } = this.#peers;
    const { chain } = this.#machine.contents;
    const differing = others.filter((member) => differ(this.#checksumOf(id), this.#checksumOf(member)));
    const problems = differing.map((member) => divergedProblem(member, id));
    const obstacle = this.wantsCalls && chain !== null ? this.#obstacle(chain.version) : null;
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
 * Whether two members had different data at the same changeover. Each argument has the form `INDEX CHECKSUM`, so
 * `parseInt` reads the index.
 */
function differ(own: string | null, other: string | null): boolean {
  return own !== null && other !== null && own !== other && parseInt(own) === parseInt(other);
}

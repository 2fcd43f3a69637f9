import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { checksumOf } from './group.ts';

/** Compares an option that defines the quorums with a checksum on messages and records. */
export interface OptionCheck {
  readonly option: string;
  /** The option's value on this node, for error messages. */
  readonly value?: string;
  /** Returns a copy of a message or record with the checksum. */
  mark<Value>(value: Value): Value;
  /** Whether a message or record has the checksum of a different value. */
  differs(value: unknown): boolean;
}

/** Checks a list of members, in any order, by a checksum in the field `$members`. */
export function memberListCheck(ids: readonly NodeId[], option = 'members'): OptionCheck {
  const list = ids.toSorted().join(', ');
  const checksum = checksumOf(list);
  return {
    option,
    value: list,
    mark: (value) => ({ ...value, $members: checksum }),
    differs: (value) => ((value as Marked).$members ?? checksum) !== checksum,
  };
}

interface Marked {
  readonly $members?: unknown;
  readonly $quorums?: unknown;
}

type GuardedNode = ReportOptions & { readonly transport: { readonly id: NodeId } };

/** The maximum number of remembered peers that differ, which is more than any cluster has members. */
const MAX_REPORTED_PEERS = 256;

/**
 * Keeps a node from using other quorums than its peers or its journal. Such quorums need not intersect, so that two
 * nodes could acknowledge contradictory writes.
 */
export class OptionGuard {
  readonly #id: NodeId;
  readonly #checks: readonly OptionCheck[];
  readonly #report: Report;
  readonly #reportedPeers = new Set<NodeId>();
  #newestStored: Marked = {};

  constructor(node: GuardedNode, ...checks: readonly OptionCheck[]) {
    this.#id = node.transport.id;
    this.#checks = checks;
    this.#report = new Reporter(node).failures('a peer has other options');
  }

  /** Returns a copy of a message or record with the checksums. */
  mark<Value>(value: Value): Value {
    for (const check of this.#checks) value = check.mark(value);
    return value;
  }

  /** Call with each decoded record of the journal, oldest first. */
  replay(record: unknown): void {
    const marked = record as Marked;
    if (marked.$members !== undefined || marked.$quorums !== undefined) this.#newestStored = marked;
  }

  /**
   * Compares the options with the newest record that has their checksums.
   *
   * @throws QuorateError with code `journal-mismatch`
   */
  requireUnchanged(remedy = 'open it with the earlier value, or move the data to a new cluster'): void {
    const check = this.#findDifference(this.#newestStored);
    if (check === undefined) return;
    const problem = `${this.#describe(check)} differs from the value with which its journal was written`;
    throw new QuorateError('journal-mismatch', `${problem}, so acknowledged writes could be lost; ${remedy}`);
  }

  /** Adds the checksums to an outgoing message. `ChannelDriver` calls this through its `gate` option. */
  stamp<Message>(_to: NodeId, message: Message): Message {
    return this.mark(message);
  }

  /**
   * Whether a message has no checksum of other options. Reports each peer that differs once. `ChannelDriver` calls this
   * through its `gate` option.
   */
  admits(from: NodeId, _message: unknown, received: unknown): boolean {
    const check = this.#findDifference(received);
    if (check === undefined) return true;
    if (this.#reportedPeers.has(from) || this.#reportedPeers.size === MAX_REPORTED_PEERS) return false;
    this.#reportedPeers.add(from);
    const problem = `${this.#describe(check)} differs from that of ${from}, whose messages are therefore dropped`;
    const remedy = 'give all nodes the same value, and if the cluster has no data yet, empty journals';
    this.#report(new QuorateError('invalid-option', `${problem}; ${remedy}`));
    return false;
  }

  #findDifference(marked: unknown): OptionCheck | undefined {
    for (const check of this.#checks) if (check.differs(marked)) return check;
    return undefined;
  }

  #describe({ option, value }: OptionCheck): string {
    return `the option ${option} of ${this.#id}${value === undefined ? '' : ` (${value})`}`;
  }
}

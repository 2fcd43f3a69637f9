/**
 * Keeps nodes of different clusters apart. Each message carries a stamp: the sender's cluster id, negated while the id
 * is only proposed, or 0 if it has none yet. An `introduction` is the message that initial members exchange during
 * bootstrap.
 */
import type { Clock } from '../../base/core/clock.ts';
import { QuorateError } from '../../base/core/errors.ts';
import type { NodeId } from '../../base/core/node-id.ts';
import type { Report } from '../../base/core/report.ts';
import { MemberListCheck, type MemberListCheckOptions, type OptionCheck } from '../../io/driver/member-list-check.ts';
import { idsOf, type Member } from '../../io/driver/members.ts';
import { ClusterId, formatClusterId, type ClusterIdOptions, type ClusterStamp } from './cluster-id.ts';
import { seeRecoveryGuide } from './log-errors.ts';
import type { MemberProblem } from './problems.ts';

/** The fields that a {@link ClusterGate} adds to a message. Compatibility: versions up to 0.2.0 ignore them. */
export interface Stamped {
  readonly $clusterId?: ClusterStamp;
  /** Whether the receiver is known to support the cluster id in the binary format of `LogCodec`. */
  readonly $compact?: boolean;
}

/** The protocol-specific predicates with which a {@link ClusterGate} classifies messages. */
export interface SenderChecks<Message> {
  /** Whether the message is from a leader that this member will follow. */
  readonly isLeader: (message: Message) => boolean;
  /** Whether the message is a follower's reply to this member as the current leader. */
  readonly isFollower: (message: Message) => boolean;
  /**
   * Whether the message proves that this member lost its journal: it bootstrapped a single-node cluster, yet another
   * leader replicates to it. The gate lets such a message through, so that the machine can stop the node.
   */
  readonly provesLoss: (message: Message) => boolean;
  /** Checks that the sender has the same value for a protocol option. */
  readonly optionCheck?: OptionCheck;
}

interface GatedNode<Message> extends MemberListCheckOptions {
  readonly clock: Clock;
  readonly identity: string;
  readonly electionTimeoutMs: number;
  readonly machine: { state(): ClusterIdOptions['state'] };
  /** `leaderTerm` returns the term or ballot in which this member leads, or 0. */
  readonly divergenceChecks: Pick<ClusterIdOptions, 'leaderTerm'>;
  readonly senders: SenderChecks<Message>;
  readonly currentMembers: () => readonly Member[];
}

/**
 * The most entries per message to a peer whose library version is unknown. Messages to such a peer use MessagePack,
 * which is larger than the binary format that the leader assumed when it sized the batch. With this few entries, the
 * extra bytes cannot push the message over the size limit.
 */
const MAX_ENTRIES_TO_UNKNOWN = 16;

/** A node of another cluster is listed in `problems` until it has been silent for this many election timeouts. */
const OTHER_CLUSTER_TIMEOUTS = 10;

/** The maximum number of tracked senders, which is more than any cluster has members. */
const MAX_SENDERS = 256;

interface LastContact {
  readonly at: number;
  /** The cluster id on the sender's last message; `undefined` if the sender's library version has no cluster ids. */
  readonly stamp: ClusterStamp | undefined;
}

/** Stamps outgoing messages with the cluster id, and drops incoming messages from other clusters. */
export class ClusterGate<Message> {
  readonly id: ClusterId;
  readonly #node: GatedNode<Message>;
  readonly #report: Report;
  readonly #memberListCheck: MemberListCheck;
  readonly #contacts = new Map<NodeId, LastContact>();

  constructor(node: GatedNode<Message>, report: Report, save: ClusterIdOptions['save']) {
    const { identity, machine, divergenceChecks, currentMembers, transport } = node;
    const others = (): NodeId[] => idsOf(currentMembers()).filter((id) => id !== transport.id);
    this.id = new ClusterId({
      state: machine.state(),
      identity,
      leaderTerm: divergenceChecks.leaderTerm,
      others,
      save,
    });
    this.#node = node;
    this.#report = report;
    this.#memberListCheck = new MemberListCheck(node);
  }

  /** Adds the cluster id to a message, in a format that the receiver's version can read. */
  stamp(to: NodeId, original: Message): Message {
    const message = this.#node.senders.optionCheck?.mark(original) ?? original;
    const $clusterId = this.id.stamp;
    // Omit `$compact`: only the MessagePack encoding preserves the field that the member list check adds.
    if ($clusterId === 0 && (message as { readonly type: string }).type === 'introduction')
      return this.#memberListCheck.mark({ $clusterId, ...message });
    const contact = this.#contactWithin(to, 1);
    if (contact?.stamp !== undefined) return { $clusterId, $compact: true, ...message };
    const { type, entries = [] } = message as { readonly type: string; readonly entries?: readonly unknown[] };
    const isAppend = (type === 'appendEntries' || type === 'accept') && entries.length > 0;
    if (!isAppend) return { $clusterId, ...message };
    // The peer is too old to use cluster ids, so omit the id and keep the binary format.
    if (contact !== undefined) return message;
    return { $clusterId, ...message, entries: entries.slice(0, MAX_ENTRIES_TO_UNKNOWN) };
  }

  /** Whether a message may be passed to the machine. `received` is the unparsed message, which still has its stamp. */
  admits(from: NodeId, message: Message, received: unknown): boolean {
    const { senders } = this.#node;
    const { $clusterId } = received as Stamped;
    const stamp = Number.isSafeInteger($clusterId) ? $clusterId : undefined;
    if (this.#isOtherCluster(stamp)) {
      if (senders.provesLoss(message)) return true;
      this.#refuse(from, stamp!);
      return false;
    }
    senders.optionCheck?.compare(received, from);
    // Compare the initial member lists only during bootstrap. Later they may legitimately differ.
    if (this.id.final === undefined) this.#memberListCheck.compare(received, from);
    // Record whether the sender supports cluster ids. Compatibility: a missing id proves an older version only on a
    // replication message, since even current versions may omit it from an `introduction`.
    if (stamp !== undefined || senders.isFollower(message) || senders.isLeader(message))
      this.#recordContact(from, stamp);
    if (!stamp || this.id.final !== undefined) return true;
    if (senders.isFollower(message)) this.id.recordReply(from, stamp);
    else if (senders.isLeader(message) && !senders.provesLoss(message)) this.id.adopt(stamp);
    return true;
  }

  /** Forgets a peer that has connected or disconnected: it may run another version or journal now. */
  forget(id: NodeId): void {
    this.#contacts.delete(id);
  }

  /** One problem for each node of another cluster that has recently sent a message. */
  get problems(): MemberProblem[] {
    return [...this.#contacts.keys()].flatMap((id) => {
      const stamp = this.#contactWithin(id, OTHER_CLUSTER_TIMEOUTS)?.stamp;
      return this.#isOtherCluster(stamp) ? [this.#problem(id, stamp!)] : [];
    });
  }

  /** Whether the sender and this member both have a final cluster id, and the two ids differ. */
  #isOtherCluster(stamp: ClusterStamp = 0): boolean {
    return stamp > 0 && stamp !== (this.id.final ?? stamp);
  }

  #refuse(from: NodeId, stamp: ClusterStamp): void {
    const isReported = this.#contacts.get(from)?.stamp === stamp;
    this.#recordContact(from, stamp);
    if (isReported) return;
    const { message, remedy } = this.#problem(from, stamp);
    this.#report(new QuorateError('wrong-cluster', `${message}; ${remedy}`));
  }

  #problem(member: NodeId, stamp: ClusterStamp): MemberProblem {
    const ownCluster = `${this.#node.transport.id} to the cluster ${formatClusterId(this.id.stamp)}`;
    const message = `${member} belongs to the cluster ${formatClusterId(stamp)}, and ${ownCluster}, so they ignore each other`;
    const remedy = `check the directories and addresses of both ${seeRecoveryGuide('other-cluster')}`;
    return { member, reason: 'other-cluster', message, remedy };
  }

  #recordContact(from: NodeId, stamp: ClusterStamp | undefined): void {
    if (this.#contacts.size === MAX_SENDERS && !this.#contacts.has(from)) this.#contacts.clear();
    this.#contacts.set(from, { at: this.#node.clock.now(), stamp });
  }

  /** A peer's last contact, unless it is older than this many election timeouts. */
  #contactWithin(id: NodeId, electionTimeouts: number): LastContact | undefined {
    const { clock, electionTimeoutMs } = this.#node;
    const contact = this.#contacts.get(id);
    return contact && clock.now() - contact.at < electionTimeouts * electionTimeoutMs ? contact : undefined;
  }
}

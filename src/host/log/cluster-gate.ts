/**
 * Keeps nodes of different clusters apart. Each message carries a stamp: the sender's cluster id, negated while the id
 * is only proposed, or 0 if it has none yet. An `introduction` is the message that initial members exchange during
 * bootstrap.
 */
import type { Clock } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Report, ReportOptions } from '../../core/report.ts';
import { idsOf, type Member } from '../driver/members.ts';
import { memberListCheck, OptionGuard } from '../driver/option-guard.ts';
import { ClusterId, formatClusterId, type ClusterIdOptions, type ClusterStamp } from './cluster-id.ts';
import { seeRecoveryGuide } from './log-errors.ts';
import type { MemberProblem } from './problems.ts';

/** The field that a {@link ClusterGate} adds to a message. */
export interface Stamped {
  readonly $clusterId?: ClusterStamp;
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
  readonly optionGuard?: {
    stamp(message: Message): Message;
    admits(from: NodeId, message: Message, received: unknown): boolean;
  };
}

interface GatedNode<Message> extends ReportOptions {
  readonly transport: { readonly id: NodeId };
  readonly clock: Clock;
  readonly identity: string;
  readonly electionTimeoutMs: number;
  readonly machine: { state(): ClusterIdOptions['state'] };
  /** `leaderTerm` returns the term or ballot in which this member leads, or 0. */
  readonly divergenceChecks: Pick<ClusterIdOptions, 'leaderTerm'>;
  readonly senders: SenderChecks<Message>;
  readonly currentMembers: () => readonly Member[];
}

/** A node of another cluster is listed in `problems` until it has been silent for this many election timeouts. */
const OTHER_CLUSTER_TIMEOUTS = 10;

/** The maximum number of tracked senders, which is more than any cluster has members. */
const MAX_SENDERS = 256;

interface LastContact {
  readonly at: number;
  /** The cluster id on the sender's last message. */
  readonly stamp: ClusterStamp;
}

/** Stamps outgoing messages with the cluster id, and drops incoming messages from other clusters. */
export class ClusterGate<Message> {
  readonly id: ClusterId;
  readonly #node: GatedNode<Message>;
  readonly #report: Report;
  /** Compares the initial members during bootstrap. Absent on a node that joins. */
  readonly #bootstrapGuard: OptionGuard | undefined;
  /** The nodes of other clusters. */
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
    const members = idsOf(currentMembers());
    this.#bootstrapGuard = members.length > 0 ? new OptionGuard(node, memberListCheck(members)) : undefined;
  }

  /** Adds the cluster id to a message. */
  stamp(_to: NodeId, original: Message): Message {
    const $clusterId = this.id.stamp;
    const message = { $clusterId, ...(this.#node.senders.optionGuard?.stamp(original) ?? original) };
    const isBootstrap = $clusterId === 0 && (original as { readonly type: string }).type === 'introduction';
    return isBootstrap ? (this.#bootstrapGuard?.mark(message) ?? message) : message;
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
    if (this.#contacts.size > 0) this.#contacts.delete(from);
    if (senders.optionGuard?.admits(from, message, received) === false) return false;
    // Once the cluster has had a leader, its members may differ from the initial members.
    if (this.id.stamp === 0 && this.#bootstrapGuard?.admits(from, message, received) === false) return false;
    if (!stamp || this.id.final !== undefined) return true;
    if (senders.isFollower(message)) this.id.recordReply(from, stamp);
    else if (senders.isLeader(message) && !senders.provesLoss(message)) this.id.adopt(stamp);
    return true;
  }

  /** Forgets a peer that has connected or disconnected: it may have another journal now. */
  forget(id: NodeId): void {
    this.#contacts.delete(id);
  }

  /** One problem for each node of another cluster that has recently sent a message. */
  get problems(): MemberProblem[] {
    return [...this.#contacts.keys()].flatMap((id) => {
      const stamp = this.#recentStamp(id);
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

  #recordContact(from: NodeId, stamp: ClusterStamp): void {
    if (this.#contacts.size === MAX_SENDERS && !this.#contacts.has(from)) this.#contacts.clear();
    this.#contacts.set(from, { at: this.#node.clock.now(), stamp });
  }

  /** The cluster id of a node of another cluster, unless it has been silent for long. */
  #recentStamp(id: NodeId): ClusterStamp | undefined {
    const { clock, electionTimeoutMs } = this.#node;
    const { at, stamp } = this.#contacts.get(id)!;
    return clock.now() - at < OTHER_CLUSTER_TIMEOUTS * electionTimeoutMs ? stamp : undefined;
  }
}

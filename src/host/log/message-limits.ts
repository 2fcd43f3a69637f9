/** Keeps a leader's messages within the size that each member's transport can carry. */
import { isBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import type { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Channel } from '../../core/transport.ts';
import { advisedPayloadBytes, maxPayloadBytes, describeSizeLimit } from '../driver/group.ts';
import { idsOf, type Member } from '../driver/members.ts';
import { oversizedError, replacedError } from './log-errors.ts';
import type { LogMachineCommand } from './log-machine.ts';
import type { ProtocolDiagnostics } from './problems.ts';

/**
 * How long to remember that a message was rejected as too large. Then that size is tried again, in case the limit was
 * raised.
 */
const REFUSAL_TTL_MS = 60_000;

/**
 * An oversized command can stall replication until a new leader overwrites it. If an overwritten command has at least
 * this many bytes, its error names the size as a possible cause. Smaller commands are not suspected, since almost every
 * transport can carry them.
 */
const SUSPECT_BYTES = 7000;

type Limit = Extract<LogMachineCommand<never>, { type: 'limit' }>;

interface LimitedNode {
  readonly clock: Clock;
  readonly channel: Channel;
  readonly currentMembers: () => readonly Member[];
  /** Returns the protocol's diagnostics, which include its quorum test. */
  readonly diagnostics: (silentMs: number) => ProtocolDiagnostics;
}

/**
 * Tracks the message size limit of each member. Most limits are declared, but a custom transport may discover a limit
 * only when a message is refused. Such a transport's estimate of the limit is used only to size batches. A command is
 * rejected as too large only after a message with a single command of that size has actually been dropped.
 */
export class MessageLimits {
  readonly #node: LimitedNode;
  readonly #submit: (limit: Limit) => void;
  /** For each member, the size and time of the last refused message that held a single command. */
  readonly #refusals = new Map<NodeId, { readonly bytes: number; readonly at: number }>();

  constructor(node: LimitedNode, submit: (limit: Limit) => void) {
    this.#node = node;
    this.#submit = submit;
  }

  /** Records that the transport dropped a message with these entries as too large. */
  refused(member: NodeId, entries: readonly { readonly data: unknown }[]): void {
    const data = entries.length === 1 && entries[0]!.data;
    if (isBytes(data) && this.#hasUnknownLimit(member))
      this.#refusals.set(member, { bytes: data.length, at: this.#node.clock.now() });
  }

  /** Submits a member's current size limits to the machine. */
  submitLimits(peer: NodeId): void {
    const { channel } = this.#node;
    const maxBytes = Math.min(maxPayloadBytes(channel, [peer]), this.#maxUnrefusedBytes(peer));
    const batchBytes = advisedPayloadBytes(channel, peer);
    this.#submit({ type: 'limit', peer, maxBytes, ...(batchBytes < maxBytes && { batchBytes }) });
  }

  forgetOldRefusals(): void {
    for (const [member, { at }] of this.#refusals) {
      if (this.#node.clock.now() - at < REFUSAL_TTL_MS) continue;
      this.#refusals.delete(member);
      this.submitLimits(member);
    }
  }

  /**
   * The size of the largest command that can be replicated: within every member's declared limit, and below any size
   * that a quorum of members has rejected as too large.
   */
  largestCommand(): number {
    const members = this.#node.currentMembers().map(({ id }) => id);
    const declared = maxPayloadBytes(this.#node.channel, members);
    if (this.#refusals.size === 0) return declared;
    this.forgetOldRefusals();
    const { isQuorum } = this.#node.diagnostics(0);
    const memberLimits = members.map((member) => this.#maxUnrefusedBytes(member));
    const quorumRejectsAbove = (size: number): boolean => isQuorum(members.filter((_, i) => memberLimits[i]! <= size));
    return Math.min(declared, ...memberLimits.filter(quorumRejectsAbove));
  }

  /** Describes the limit that determines {@link largestCommand}, for an error message. */
  describe(): string {
    const { channel, currentMembers } = this.#node;
    const members = idsOf(currentMembers());
    if (this.largestCommand() === maxPayloadBytes(channel, members)) return describeSizeLimit(channel, members);
    return 'a message, and perhaps fewer: other members have refused that size (set maxMessageBytes of the transport)';
  }

  /** The error for a command of this size that a new leader has replaced. */
  replaced(bytes: number): QuorateError {
    const isSuspect = bytes >= SUSPECT_BYTES && this.#node.currentMembers().some(({ id }) => this.#hasUnknownLimit(id));
    return isSuspect ? oversizedError(bytes) : replacedError();
  }

  /** Whether the link to a member may have a lower size limit than the transport declares. */
  #hasUnknownLimit(member: NodeId): boolean {
    return this.#node.channel.advisedBytesTo?.(member) !== undefined;
  }

  #maxUnrefusedBytes(member: NodeId): number {
    return (this.#refusals.get(member)?.bytes ?? Infinity) - 1;
  }
}

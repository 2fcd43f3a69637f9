import type { FixedMembers } from '../../../core/members.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { ReportOptions } from '../../../core/report.ts';
import { setAddresses } from '../../../host/driver/member-addresses.ts';
import { resolveNodeOptions, type NodeOptions } from '../../../host/driver/node-options.ts';
import type { Participant } from './participant.ts';
import type { AnyCommitProtocol } from './protocol.ts';
import { twoPhaseCommit } from './two-phase/protocol.ts';

/** Options of a `CommitNode`. */
export interface CommitNodeOptions extends NodeOptions, ReportOptions {
  /**
   * The resource of this node that takes part in transactions.
   * @defaultValue none: the node only coordinates, and votes no in any transaction that lists it as a participant
   */
  readonly participant?: Participant;
  /**
   * The commit protocol. Use the same protocol on all nodes of a group.
   *
   * @defaultValue `twoPhaseCommit()`
   */
  readonly protocol?: AnyCommitProtocol;
  /**
   * The address of each node by id, including this node; `null` if the transport already knows the address.
   *
   * @defaultValue none: the transport must already know all addresses
   */
  readonly members?: FixedMembers;
  /**
   * How long a call may take before it times out with outcome `unknown`, in milliseconds. The transaction continues.
   *
   * @defaultValue 10000
   */
  readonly callTimeoutMs?: number;
}

/** {@link CommitNodeOptions}, validated and with defaults. */
export type ResolvedCommitNodeOptions = Required<Omit<CommitNodeOptions, 'members' | keyof ReportOptions>> &
  ReportOptions;

const OPTION_KEYS = 'transport journal clock group participant protocol members callTimeoutMs onError log';

/** The default participant, for a node that only coordinates. It has no resource to commit, so it always votes no. */
const NOTHING_TO_COMMIT: Participant = { prepare: () => 'no', commit: () => {}, abort: () => {} };

/**
 * Checks options, fills in the defaults, and registers the nodes' addresses with the transport.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveCommitNodeOptions(options: CommitNodeOptions): ResolvedCommitNodeOptions {
  checkOptionKeys('CommitNode.open', options, OPTION_KEYS);
  const { protocol = twoPhaseCommit(), participant = NOTHING_TO_COMMIT, callTimeoutMs = 10_000 } = options;
  const { members, ...node } = resolveNodeOptions(options, protocol.name);
  checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, integer: false });
  setAddresses(node.transport, members);
  return { ...node, protocol, participant, callTimeoutMs, onError: options.onError, log: options.log };
}

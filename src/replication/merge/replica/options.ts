import type { Clock } from '../../../core/clock.ts';
import type { Journal } from '../../../core/journal.ts';
import type { ListedMember } from '../../../core/members.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { ReportOptions } from '../../../core/report.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import type { Channel, Transport } from '../../../core/transport.ts';
import { checkGroup, maxPayloadBytes } from '../../../host/driver/group.ts';
import { type NodeOptions, resolveReporting, type Reporting } from '../../../host/driver/node-options.ts';
import { checkFixedMembers } from '../../../host/members/member-list.ts';
import { isMemberSource, type Members, type MemberSource } from '../../../host/members/member-source.ts';
import type { MergeShape } from '../state.ts';

/**
 * The addresses of the replicas by id, in the transport's format; `null` if the transport already knows the address.
 */
export type MergePeers = Readonly<Record<NodeId, string | null>>;

/**
 * Options of {@link openMergeReplica}.
 *
 * A transfer that is dropped at `maxIncomingBytes` is reported as `too-large`, and counted in
 * `status().droppedTransfers`. The replica then does not fetch from its sender for a minute. Raise the limit, or
 * restart or remove that peer.
 */
export interface MergeReplicaOptions<Shape extends MergeShape> extends Pick<NodeOptions, 'transport'>, ReportOptions {
  /** The type of each value, by name. A replica whose shape has more values can join running replicas. */
  readonly shape: Shape;
  /**
   * All replicas that share the values, with or without this replica: a list, a record of addresses, or a source such as
   * a registry.
   */
  readonly members: Members;
  /**
   * A journal that stores the values across restarts. It stays open when the replica closes.
   * A restart does not rewrite an idle counter that has only one share for each replica.
   * @defaultValue none: after a restart, the replica gets the values from the other replicas
   */
  readonly journal?: Journal;
  /** The channel of the transport, and the group in the journal. @defaultValue `'merge'` */
  readonly group?: string;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * Random source for the id under which this process writes, and for choosing the peer to compare with. @defaultValue
   * `Math.random`
   */
  readonly random?: () => number;
  /**
   * How often the replica compares its data with a peer, in milliseconds. A lost update may go unnoticed for this long.
   * @defaultValue 2000: each comparison sends about 300 bytes
   */
  readonly compareEveryMs?: number;
  /**
   * The maximum bytes of incomplete transfers that the replica keeps, for all peers together. Replicas catch up through
   * such transfers, so a new replica needs enough capacity for all values in encoded form. Above the limit, the replica
   * drops the largest transfer and emits `problem`.
   * @defaultValue 1 GiB: a million short elements of a set take 8 to 20 MB
   */
  readonly maxIncomingBytes?: number;
}

/** {@link MergeReplicaOptions}, validated and with defaults applied. */
export interface ResolvedMergeOptions<Shape extends MergeShape> extends Reporting {
  readonly shape: Shape;
  readonly transport: Transport;
  readonly channel: Channel;
  readonly peers: readonly ListedMember[] | MemberSource;
  readonly journal: Journal | null;
  readonly group: string;
  readonly clock: Clock;
  readonly random: () => number;
  readonly compareEveryMs: number;
  readonly maxMessageBytes: number;
  readonly maxTransportBytes: number;
  readonly maxIncomingBytes: number;
}

/** The size limit of a message: small enough not to delay other messages on the same connection for long. */
const MAX_MESSAGE_BYTES = 1024 * 1024;

/** The size limit of a message that cannot be split, on a transport without a limit. */
const MAX_TRANSPORT_BYTES = 32 * 1024 * 1024;

const OPTION_KEYS = 'transport shape members journal group clock random compareEveryMs maxIncomingBytes onError log';

/** @throws InvalidOptionError */
export function resolveMergeOptions<Shape extends MergeShape>(
  options: MergeReplicaOptions<Shape>,
): ResolvedMergeOptions<Shape> {
  const { transport, journal, members } = options;
  checkOptionKeys('openMergeReplica', options, OPTION_KEYS);
  const group = checkGroup(options.group ?? 'merge');
  const channel = transport.channel(group);
  return {
    shape: options.shape,
    transport,
    channel,
    peers: isMemberSource(members) ? members : checkFixedMembers(members),
    journal: journal ?? null,
    group,
    clock: options.clock ?? systemClock,
    random: options.random ?? systemRandom,
    compareEveryMs: checkNumber('compareEveryMs', options.compareEveryMs ?? 2000, { min: 1, integer: false }),
    maxMessageBytes: Math.min(maxPayloadBytes(channel), MAX_MESSAGE_BYTES),
    maxTransportBytes: Math.min(maxPayloadBytes(channel), MAX_TRANSPORT_BYTES),
    maxIncomingBytes: checkNumber('maxIncomingBytes', options.maxIncomingBytes ?? 1024 ** 3, { min: 1 }),
    ...resolveReporting(options),
  };
}

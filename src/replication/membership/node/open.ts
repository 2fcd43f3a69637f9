import { isIP } from 'node:net';
import { parseAddress } from '../../../core/address.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../../core/node-id.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { findIp, localGpid } from '../../../id/node.ts';
import { openGossipTransport } from '../../../transport/gossip.ts';
import type { GossipTransportOptions } from '../../../transport/gossip/options.ts';
import { MEMBERSHIP_KEYS, type MembershipOptions } from '../membership.ts';
import { GroupMember } from './group-member.ts';
import { checkSeeds } from './seeds.ts';

/** Options of {@link openMembership}: those of `Membership` and of `openGossipTransport`. */
export interface OpenMembershipOptions
  extends
    Omit<MembershipOptions, 'transport' | 'gpid'>,
    Omit<GossipTransportOptions, 'id' | 'cluster' | 'addresses' | 'codec' | 'codecs'> {
  /** The name of this member, unique among live members. A restarted process may keep its name. */
  readonly name: NodeId;
  /** The name of the group. Messages from other groups are ignored. @defaultValue `'quorate'` */
  readonly cluster?: string;
  /**
   * The addresses of some members, as `host:port`. Give all members the same list. Names are not needed, and those in a
   * record are ignored. One seed that answers is enough. Seeds are retried for as long as this member runs.
   * A member tries a seed about once a second until it first answers. If the seed later fails or leaves, the group
   * backs off to one attempt about every 15 seconds, and a member that is alone finds it within 3 seconds.
   *
   * A DNS name stands for all its addresses. It is looked up again regularly, and unknown members there are joined.
   *
   * @defaultValue none: this member waits for other members to join it
   */
  readonly seeds?: readonly string[] | Readonly<Record<string, string>>;
  /**
   * Whether this member leaves the group before SIGINT and SIGTERM end the process, so that it is not declared failed.
   *
   * @defaultValue `false`: the program handles signals
   */
  readonly stopOnSignals?: boolean;
}

const TRANSPORT_KEYS = `listen secret maxMessageBytes maxConnections idleTimeoutMs handshakeTimeoutMs maxDatagramBytes
  maxLearnedPeers receiveBufferBytes resolveEveryMs heardWithinMs onLookupFailed`;
const OPTION_KEYS = `name cluster seeds stopOnSignals ${MEMBERSHIP_KEYS} ${TRANSPORT_KEYS}` as const;

/**
 * Opens a member of a large group: listens on UDP and TCP, and joins the members at the addresses of `seeds`. Resolves
 * as soon as it listens; `ready()` waits for the group.
 *
 * For a DNS name, a member asks up to 32 of its addresses at a time, and joins the first other member that answers. It
 * keeps looking the name up, so members that started before their records appeared still form one group.
 *
 * @throws InvalidOptionError for an invalid option
 * @throws QuorateError with code `invalid-option` if it listens beyond loopback without `secret`; pass `secret: null` on
 *   a trusted network
 * @throws QuorateError with code `address-in-use` when another program listens at the same address,
 *   `address-unavailable` when this machine cannot listen at that address
 */
export async function openMembership(options: OpenMembershipOptions): Promise<GroupMember> {
  const { name, cluster = 'quorate', stopOnSignals = false } = options;
  const seed: unknown = checkOptionKeys('openMembership', options, OPTION_KEYS).seed;
  if (typeof seed === 'string' || Array.isArray(seed))
    throw new InvalidOptionError('seed', seed, 'a number; for addresses of members use seeds');
  checkNodeId('name', name);
  const seeds = checkSeeds(options.seeds ?? []);
  const transport = await openGossipTransport({
    ...pickOptions(options, `${TRANSPORT_KEYS} onError log`),
    id: name,
    cluster,
    secret: options.secret, // present even if unset, so that the transport refuses to listen beyond loopback without it
  });
  return Lifetime.closeOnFailure(transport, async () => {
    const { host, port } = parseAddress('address', transport.address);
    const isSpecificIp = isIP(host) > 0 && host !== '0.0.0.0' && host !== '::';
    const gpid = localGpid({ ip: isSpecificIp ? host : findIp(), port });
    return new GroupMember({ ...pickOptions(options, MEMBERSHIP_KEYS), transport, gpid }, seeds, stopOnSignals);
  });
}

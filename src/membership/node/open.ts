import { checkNodeId, checkOptions, parseAddress } from '../../core/index.js';
import type { NodeId } from '../../core/index.js';
import { localGpid } from '../../id/node.js';
import { openGossipTransport, type GossipTransportOptions } from '../../transport/gossip.js';
import type { MembershipOptions } from '../membership.js';
import { GroupMember } from './group-member.js';
import { checkMembershipNames } from './option-names.js';
import { ownIp } from './own-address.js';
import { checkSeeds } from './seeds.js';

/** Options of {@link openMembership}: those of `Membership` and of `openGossipTransport`. */
export interface OpenMembershipOptions
  extends
    Omit<MembershipOptions, 'transport' | 'gpid'>,
    Omit<GossipTransportOptions, 'id' | 'cluster' | 'addresses' | 'codec' | 'codecs'> {
  /** What this member is called: a name that no other living member has. It may stay the same when the process is started again. */
  readonly name: NodeId;
  /** The name of the group; members of others are not heard. @defaultValue `'quorate'` */
  readonly cluster?: string;
  /**
   * The addresses of some members, as `host:port`: the same on all. Their names need not be known. One that answers is enough; they are
   * tried for as long as this member is there.
   *
   * @defaultValue none: others join this one
   */
  readonly seeds?: readonly string[];
  /**
   * Whether this member leaves the group before SIGINT and SIGTERM end the process, so that nobody takes it for failed.
   *
   * @defaultValue `false`: the program handles signals
   */
  readonly stopOnSignals?: boolean;
}

/**
 * Opens a member of a large group: listens on UDP and TCP, and joins the members at the addresses of `seeds`. Resolves as soon as it
 * listens; `ready()` waits for the group.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` when another program listens there, `address-unavailable` when this machine cannot
 */
export async function openMembership(options: OpenMembershipOptions): Promise<GroupMember> {
  const {
    name,
    cluster = 'quorate',
    stopOnSignals = false,
    ...others
  } = checkOptions('options', options, 'an object with a name');
  checkMembershipNames(options);
  checkNodeId('name', name);
  const seeds = checkSeeds(options.seeds ?? []);
  const transport = await openGossipTransport({ ...others, id: name, cluster });
  try {
    const { host, port } = parseAddress('address', transport.address);
    const gpid = localGpid({ ip: ownIp({ host, port }), port });
    return new GroupMember({ ...others, transport, gpid }, seeds, stopOnSignals);
  } catch (error) {
    await transport.close();
    throw error;
  }
}

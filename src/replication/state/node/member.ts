import { parseAddress, type HostPort } from '../../../core/address.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import type { Journal } from '../../../core/journal.ts';
import { checkNodeId, type NodeId } from '../../../core/node-id.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { type Report } from '../../../core/report.ts';
import { systemRandomId, systemClock } from '../../../core/system.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { stopOnSignals } from '../../../core/waiting/shutdown.ts';
import { hasHistory, joinAsVoter, readyAsVoter, type JoiningMember } from '../../../host/cluster/joining.ts';
import { setRedirect } from '../../../host/driver/member-addresses.ts';
import { ELECTION_TIMEOUT_MS } from '../../../host/log/log-options.ts';
import { RAFT_TUNING_KEYS } from '../../../raft/node-options.ts';
import { RaftNode } from '../../../raft/node.ts';
import { EncryptedJournal } from '../../../storage/encrypted/encrypted-journal.ts';
import type { EncryptionOptions } from '../../../storage/encrypted/keyring.ts';
import type { FileJournal } from '../../../storage/file/file-journal.ts';
import { openFileJournal } from '../../../storage/file/open.ts';
import { requireProtection } from '../../../transport/secrets.ts';
import { openTcpTransportInDomain, type TcpTransport } from '../../../transport/tcp.ts';
import { checkListen } from '../../../transport/tcp/address.ts';
import { capacityOf } from '../capacity.ts';
import { checkClientSettings } from '../client.ts';
import type { AnyState } from '../define.ts';
import {
  openLogReplica,
  STATE_KEYS,
  type NodeParts,
  type Replica,
  type ReplicaNode,
  type ReplicaOptions,
} from '../replica.ts';
import { openPod } from '../stateful-set/pod.ts';
import type { PodSet } from '../stateful-set/set.ts';
import { VOLUME_ID_LENGTH } from '../stateful-set/volume.ts';
import { BackupServer } from './backup-server.ts';
import { claimDirectory } from './claim-directory.ts';
import { DEFAULT_CLUSTER, connect, CONNECT_KEYS, hostsOf, TRANSPORT_KEYS, type ConnectionOptions } from './connect.ts';
import { addDiskGauge } from './disk-gauge.ts';
import { wasStartedWithoutJoin } from './forgotten-join.ts';
import { watchHeap } from './heap.ts';
import { preferConfigured, refuseCopy, storeNewAddress } from './moved.ts';
import { checkClusterName, discardJournal, removeOldIncarnation } from './rejoin.ts';
import { checkStatefulSetConflicts, findPod, type InStatefulSet } from './stateful-set.ts';
import { reloadingTls } from './tls-files.ts';
import { volumeFile } from './volume-file.ts';

/** The options of `openMember`, without `STATE_KEYS`. */
export const MEMBER_KEYS =
  `${CONNECT_KEYS} ${RAFT_TUNING_KEYS} id listen directory encryption join rejoin moved statefulSet stopOnSignals exitOnFailure` as const;

/**
 * Picks the options of `openMember` from a larger object. The return type has `id` and `members` as required, although
 * they are absent when `statefulSet` is set.
 */
export function pickMemberOptions(options: object): Omit<MemberOptions, 'state'> {
  return pickOptions(options, MEMBER_KEYS) as Omit<MemberOptions, 'state'>;
}

/** Options of {@link openMember}: those of a replica, and where it keeps its journal and listens. */
export interface MemberOptions<State extends AnyState = AnyState>
  extends Omit<ReplicaOptions<State>, 'transport' | 'journal' | 'members' | 'incarnation'>, ConnectionOptions {
  /** The id of this member. It must stay the same for as long as the member uses its directory. */
  readonly id: NodeId;
  /**
   * The addresses of the initial members, by id. Give every initial member the same list, even on later starts. A
   * member that joins a running cluster lists only itself and sets `join: true`.
   */
  readonly members: Readonly<Record<NodeId, string>>;
  /** The directory of the journal. Each member needs its own. Created if missing; its parent must exist. */
  readonly directory: string;
  /**
   * Keys that encrypt the journal on disk. Each member may have different keys, or none.
   *
   * @defaultValue none: the journal is not encrypted
   */
  readonly encryption?: EncryptionOptions;
  /**
   * The address to listen on. Set it if other members reach this member at a different address, for example when it
   * runs in a container.
   *
   * @defaultValue this member's address in `members`
   */
  readonly listen?: HostPort;
  /**
   * Whether this member waits for a running cluster to add it, through `changeMembers` on any member or client. If you
   * forgot the option at first, and the member only waited for the others in `members`, restart it with the option
   * while the cluster runs. With Multi-Paxos, empty its directory first.
   *
   * @defaultValue `false`
   */
  readonly join?: boolean;
  /**
   * Lets a member that lost its journal return under its old id. If the directory is empty, the member asks the others
   * in `members` to remove it and add it again as a voter; they must form a majority without it. It votes once it has
   * caught up. If the directory has the log, the member only completes an unfinished rejoin, so you can leave the
   * option set. `ready()` waits until the member is a voter; if it times out while the member serves as a learner, it
   * only warns.
   *
   * @defaultValue `false`
   */
  readonly rejoin?: boolean;
  /**
   * Set this when the addresses in `members` have changed. They override the addresses in the log, and the cluster
   * stores the new address of this member.
   *
   * @defaultValue `false`: the addresses in the log are used. If none of them is in `members`, the directory may be a
   * copy, and opening fails with `journal-mismatch`
   */
  readonly moved?: boolean;
  /**
   * Whether SIGINT and SIGTERM stop the member gracefully before they end the process.
   *
   * @defaultValue `false`: the program handles signals
   */
  readonly stopOnSignals?: boolean;
  /**
   * Whether the process exits with code 1 when this member fails permanently, as after a disk error, so that a service
   * manager restarts it. `onError` or `log` gets the error first. Running handlers are not awaited, because the member
   * can no longer renew their leases or store their results.
   *
   * @defaultValue `false`: the failure is an uncaught exception, which also ends the process, unless `node` has a `failed`
   * listener or the program catches uncaught exceptions
   */
  readonly exitOnFailure?: boolean;
}

/** A member of a cluster that replicates a state. Made by {@link openMember}. */
export interface Member<State extends AnyState = AnyState> extends Replica<State> {
  /** The member's transport, open until the member closes. */
  readonly transport: TcpTransport;
  /** The member's journal, open until the member closes. */
  readonly journal: FileJournal;
}

/** A {@link Member} that runs a protocol other than Raft. Made by {@link openMemberOn}. */
export type MemberOn<State extends AnyState, Node extends ReplicaNode> = Replica<State, Node> &
  Pick<Member, 'transport' | 'journal'>;

/**
 * Opens a member of a cluster that replicates a state. The member listens on TCP, restores the state from its journal,
 * takes part in the cluster and serves clients. Closing it also closes its transport and journal. In Kubernetes, give
 * `statefulSet` instead of `id` and `members`.
 *
 * Commands issued together are batched into one request and one log entry, which counts once towards
 * `snapshotEveryEntries`.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unknown-option` if an option name is misspelt, or `invalid-option` if an address is
 * not loopback and neither `secret` nor `tls` is given
 * @throws QuorateError if `rejoin` is set: code `timeout` when no leader answers, `member-running` while a member with
 * this id is running
 * @throws JournalError with code `journal-mismatch` if the directory belongs to another part or group, or to a cluster
 * at other addresses
 * @throws whatever `openTcpTransport`, `openFileJournal` and `RaftNode.open` throw
 */
export function openMember<State extends AnyState>(
  options: MemberOptions<State> | InStatefulSet<MemberOptions<State>>,
): Promise<Member<State>> {
  return openMemberWith('openMember', options, (parts) => RaftNode.open(parts));
}

/**
 * Like {@link openMember}, on any replicated log: `openMemberOn(options, (parts) => MultiPaxosNode.open(parts))`.
 *
 * @param openNode - opens the node from the given parts, which include the node's options
 * @throws the same errors as {@link openMember}, and any error of `openNode`
 */
export function openMemberOn<State extends AnyState, Node extends ReplicaNode>(
  options: MemberOptions<State> | InStatefulSet<MemberOptions<State>>,
  openNode: (parts: NodeParts & { readonly members?: Readonly<Record<NodeId, string | null>> }) => Promise<Node>,
): Promise<MemberOn<State, Node>> {
  return openMemberWith('openMemberOn', options, openNode);
}

type OpenNode<Node> = (
  parts: NodeParts & { readonly members?: Readonly<Record<NodeId, string | null>> },
) => Promise<Node>;

/** Opens the journal, the transport and the replica, in that order. Closes them again if a later step fails. */
async function openMemberWith<State extends AnyState, Node extends ReplicaNode>(
  callName: string,
  userOptions: MemberOptions<State> | InStatefulSet<MemberOptions<State>>,
  openNode: OpenNode<Node>,
): Promise<MemberOn<State, Node>> {
  checkOptionKeys(callName, userOptions, `${MEMBER_KEYS} ${STATE_KEYS}`);
  const { options, set: podSet } = await resolvePodOptions(userOptions);
  const { clock, group, reporter, reporting } = checkClientSettings(options);
  const { members, cluster, listen } = checkMemberOptions(options);
  const { id, directory, rejoin = false, encryption } = options;
  const openFile = (): Promise<FileJournal> => openFileJournal({ directory, cluster, node: id });
  const withEncryption = (file: Journal): Journal =>
    encryption === undefined ? file : new EncryptedJournal(file, encryption);
  const lifetime = new Lifetime('the member');
  return lifetime.open(async () => {
    const rejoining = rejoin ? await connectForRejoin(options) : null;
    if (rejoining !== null) lifetime.own(rejoining.cluster);
    if (rejoining !== null) await checkClusterName(rejoining, directory);
    let file = await openFile();
    lifetime.defer(() => file.close());
    await claimDirectory(file, { part: options.state.part ?? 'state', group });
    const isNew = rejoining !== null && !(await hasHistory(file, group));
    if (isNew) file = await removeOldIncarnation(rejoining, file).then(openFile);
    const mayDiscard = options.join === true && file.groupsWithData().length === 0;
    if (mayDiscard && (await wasStartedWithoutJoin(withEncryption(file), { ...options, group })))
      file = await discardJournal(file).then(openFile);
    const backups = lifetime.own(new BackupServer(file, clock, options.maxFrameBytes));
    const journal = withEncryption(file);
    // Open the transport last: requests that arrive before the replica exists get no answer, and would time out.
    const connection = pickOptions(options, TRANSPORT_KEYS);
    const tcpOptions = { ...connection, id, cluster, listen, addresses: members };
    const transport = await openTcpTransportInDomain(podSet?.domain, tcpOptions);
    lifetime.own(reloadingTls(transport, options));
    const pendingAddresses = new Map(Object.entries(members));
    if (podSet === null)
      setRedirect(transport, options.moved === true ? preferConfigured(pendingAddresses) : refuseCopy(options));
    const open = createNodeOpener({ ...options, cluster }, { set: podSet, openNode, lifetime });
    const settings = { ...options, transport, journal };
    const replica = await openLogReplica(settings, open, {
      closeResources: () => lifetime.close(),
      serveBackup: backups.serve,
    });
    lifetime.own(watchHeap(capacityOf(replica)));
    addDiskGauge(replica, directory);
    if (options.exitOnFailure === true)
      exitOnFailure(replica.node, reporter.failures(`${id} failed, so its process exits`));
    if (rejoining !== null) {
      const voterRejoin = lifetime.own(joinAsVoter(rejoining, isNew, reporter.failures(`${id} cannot rejoin yet`)));
      replica.ready = readyAsVoter(replica, { reporter, clock, isNew, regained: voterRejoin.ended });
    }
    if (options.moved === true) {
      const report = reporter.failures(`${id} cannot store its new address yet`);
      lifetime.own(storeNewAddress(pendingAddresses, replica, { clock, report }));
    }
    if (options.stopOnSignals === true) lifetime.defer(stopOnSignals(() => replica.stop(), reporting));
    return replica as MemberOn<State, Node>;
  });
}

/** Returns a function that opens the node as an initial member, a joining member, or a pod of a StatefulSet. */
function createNodeOpener<Node extends ReplicaNode>(
  options: MemberOptions & { readonly cluster: string },
  { set: podSet, openNode, lifetime }: { set: PodSet | null; openNode: OpenNode<Node>; lifetime: Lifetime },
): (parts: NodeParts) => Promise<Node> {
  const { members, directory, cluster, electionTimeoutMs = ELECTION_TIMEOUT_MS } = options;
  const { members: _, ...tuning } = pickOptions(options, RAFT_TUNING_KEYS);
  const join = options.rejoin || options.join === true;
  return async (parts) => {
    if (podSet === null) return openNode({ ...tuning, ...(!join && { members }), ...parts });
    const volume = { store: volumeFile(directory, cluster), newVolumeId: systemRandomId().slice(0, VOLUME_ID_LENGTH) };
    const pod = await openPod({ ...parts, ...volume, set: podSet, electionTimeoutMs }, (gate) =>
      openNode({ ...tuning, ...parts, transport: gate }),
    );
    return lifetime.own(pod).node;
  };
}

function exitOnFailure(node: ReplicaNode, report: Report): void {
  const exit = (error: unknown): void => {
    setImmediate(() => process.exit(1)); // after other listeners have run, and warnings were printed
    report(error);
  };
  const { failed } = node.status();
  if (failed) exit(failed);
  else (node as unknown as Pick<RaftNode, 'on'>).on('failed', exit);
}

/** Completes the options of a pod with the id and addresses derived from its name. @throws InvalidOptionError */
async function resolvePodOptions<State extends AnyState>(
  userOptions: MemberOptions<State> | InStatefulSet<MemberOptions<State>>,
): Promise<{ readonly options: MemberOptions<State>; readonly set: PodSet | null }> {
  const { statefulSet } = userOptions as Partial<InStatefulSet<MemberOptions<State>>>;
  if (statefulSet === undefined) return { options: userOptions as MemberOptions<State>, set: null };
  checkStatefulSetConflicts(userOptions);
  const { set: podSet, id, members, listen } = await findPod(statefulSet);
  return { options: { ...userOptions, id, members, listen: userOptions.listen ?? listen }, set: podSet };
}

/**
 * Connects to the other members as a client, since a rejoining member has no peers until it is added.
 *
 * @throws InvalidOptionError
 */
async function connectForRejoin(options: MemberOptions): Promise<JoiningMember> {
  const { id, state } = options;
  const { [id]: address, ...members } = options.members;
  if (Object.keys(members).length === 0)
    throw new InvalidOptionError('members', id, 'the list of all members when rejoin is set');
  const cluster = await connect({ ...pickOptions(options, CONNECT_KEYS), members, state });
  return { id, address: address!, cluster, clock: options.clock ?? systemClock };
}

/** Validates the options that can be checked before anything is opened. @throws InvalidOptionError */
function checkMemberOptions(options: MemberOptions): Required<Pick<MemberOptions, 'members' | 'cluster' | 'listen'>> {
  const { members, cluster = DEFAULT_CLUSTER } = options;
  const id = checkNodeId('id', options.id);
  const allowed = "a record of addresses by id, such as { a: '10.0.0.1:4100' }";
  if (!Object.hasOwn(members, id)) {
    throw new InvalidOptionError(
      'members',
      Object.keys(members).join(),
      `${allowed}, that includes this member, ${id}. To join a running cluster, also set join`,
    );
  }
  const listen = checkListen(options.listen ?? parseAddress(`members.${id}`, members[id]), '{ host, port }');
  requireProtection(options, [...hostsOf(members), listen.host]);
  return { members, cluster, listen };
}

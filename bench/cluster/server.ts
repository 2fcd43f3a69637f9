/**
 * One server process of the benchmark cluster: a TCP transport, a file journal and a node that replicates a map. It
 * uses default options unless stated otherwise. `cluster.ts` starts it and controls it over IPC.
 */
import { connectStore, openStore } from 'quorate/coordination/node';
import { parseAddress, systemClock, type NodeId } from 'quorate/core';
import { openRequests } from 'quorate/host';
import { serveClients } from 'quorate/host/sessions';
import { MultiPaxosNode } from 'quorate/paxos';
import { AsyncPrimaryBackupNode, PrimaryBackupNode } from 'quorate/primary-backup';
import { RaftNode, type RaftNodeOptions } from 'quorate/raft';
import { openMember } from 'quorate/state/node';
import { openFileJournal, type FileJournal } from 'quorate/storage/file';
import { openTcpTransport, type TcpTransport } from 'quorate/transport/tcp';
import { ZabNode } from 'quorate/zab';
import { PutMachine } from './put-machine.ts';
import { puts } from './put-state.ts';

/** The node options that a benchmark may set. */
export interface ServerOptions extends Pick<
  RaftNodeOptions,
  'snapshotEveryEntries' | 'snapshotEveryBytes' | 'trailingEntries' | 'maxTrailingEntries'
> {
  /**
   * The replication protocol. `typed` is a replicated state on Raft, and `store` is the store from
   * `quorate/coordination`.
   *
   * @defaultValue `'raft'`
   */
  readonly engine?: 'raft' | 'paxos' | 'zab' | 'primary-backup' | 'typed' | 'store';
  /** Used only by the `primary-backup` engine. */
  readonly backups?: Backups;
}

/** How a primary and its backups are set up. */
export interface Backups {
  /** The members of the embedded store that holds the group's configuration record. */
  readonly store: Readonly<Record<NodeId, string>>;
  readonly key: string;
  /** How many backups a put waits for. */
  readonly acks: 'all' | number;
}

/** A message from {@link Cluster} to a server. */
export type ToServer =
  | { readonly type: 'listen'; readonly id: NodeId; readonly address: string | null; readonly directory: string }
  | { readonly type: 'join'; readonly members: Readonly<Record<NodeId, string>>; readonly options: ServerOptions }
  | { readonly type: 'catch-up'; readonly of: NodeId }
  | { readonly type: 'inspect' }
  | { readonly type: 'snapshot' }
  | { readonly type: 'cpu' };

/** How a follower caught up. */
export interface CaughtUp {
  readonly type: 'caught-up';
  readonly of: NodeId;
  /** Whether the follower needed a snapshot, rather than only log entries. */
  readonly snapshot: boolean;
}

/** A message from a server to its parent process. */
export type FromServer =
  | { readonly type: 'listening'; readonly address: string }
  | { readonly type: 'leading' }
  | { readonly type: 'inspected'; readonly url: string }
  | { readonly type: 'snapshot-taken' }
  | CaughtUp
  /** The CPU time since the server started. */
  | { readonly type: 'cpu'; readonly us: number };

/** A follower within this many entries has caught up: a loaded cluster has about this many in flight. */
const CAUGHT_UP_LAG = 1000;
const POLL_MS = 10;

/** The events common to the nodes of all engines. */
interface Node {
  on(event: 'failed', listener: (error: unknown) => void): unknown;
  on(event: 'role', listener: (change: { readonly role: string }) => void): unknown;
}

const protocols = { raft: RaftNode, paxos: MultiPaxosNode, zab: ZabNode };

let transport: TcpTransport;
let node: Node;
let directory: string;
let journal: FileJournal;

async function listen({ id, address, directory: folder }: ToServer & { type: 'listen' }): Promise<void> {
  directory = folder;
  const at = address === null ? { host: '127.0.0.1', port: 0 } : parseAddress('address', address);
  transport = await openTcpTransport({ id, cluster: 'bench', listen: at });
  send({ type: 'listening', address: transport.address! });
}

async function join({ members, options: { engine = 'raft', ...options } }: ToServer & { type: 'join' }): Promise<void> {
  const isMember = engine === 'typed' || engine === 'store';
  node = await (isMember ? openAsMember(engine, members, options) : openNode(engine, members, options));
  const fail = (error: unknown): void => {
    console.error(error);
    process.exit(1);
  };
  const onRole = ({ role }: { readonly role: string }): void => {
    if (role === 'leader') send({ type: 'leading' });
  };
  node.on('failed', fail);
  node.on('role', onRole);
}

type NodeOptions = Omit<ServerOptions, 'engine'>;
type Members = Readonly<Record<NodeId, string>>;

async function openNode(
  engine: keyof typeof protocols | 'primary-backup',
  members: Members,
  { backups, ...options }: NodeOptions,
): Promise<Node> {
  journal = await openFileJournal({ directory, cluster: 'bench', node: transport.id });
  const stateMachine = new PutMachine();
  const nodeOptions = { ...options, transport, journal, stateMachine, members };
  const opened = await (engine === 'primary-backup'
    ? openPrimaryOrBackup(nodeOptions, backups!)
    : protocols[engine].open(nodeOptions));
  const requests = openRequests(transport.channel('put'), { clock: systemClock });
  if (opened instanceof AsyncPrimaryBackupNode) requests.serve((body) => opened.propose(body as Uint8Array));
  else serveClients(requests, opened);
  return opened;
}

async function openPrimaryOrBackup(
  options: Pick<RaftNodeOptions, 'transport' | 'journal' | 'stateMachine' | 'members'>,
  { store: members, key, acks }: Backups,
): Promise<PrimaryBackupNode | AsyncPrimaryBackupNode> {
  const nodeOptions = { ...options, key, store: await connectStore({ cluster: 'bench', members }) };
  // If the primary could drop a slow backup, the benchmark would measure unreplicated writes.
  const withMinInSync = { ...nodeOptions, minInSync: 2 };
  if (acks === 0) return AsyncPrimaryBackupNode.open(withMinInSync);
  return PrimaryBackupNode.open(acks === 'all' ? withMinInSync : { ...nodeOptions, acks });
}

/** A member opens its own transport, so this first closes the transport that reserved the address. */
async function openAsMember(engine: 'typed' | 'store', members: Members, options: NodeOptions): Promise<Node> {
  const { id } = transport;
  const at = parseAddress('address', transport.address!);
  await transport.close();
  const nodeOptions = { ...options, id, cluster: 'bench', members, directory, listen: at };
  return engine === 'typed'
    ? (await openMember({ ...nodeOptions, state: puts })).node
    : (await openStore(nodeOptions)).node;
}

/** Runs on the leader: polls a follower's progress, and reports when it has caught up. */
function watchFollower(followerId: NodeId, snapshot: boolean): void {
  if (!(node instanceof RaftNode)) return;
  const peer = node.status().peers.find(({ id }) => id === followerId);
  const seen = snapshot || peer?.flow === 'snapshot';
  if (peer?.flow === 'replicate' && peer.lag <= CAUGHT_UP_LAG)
    send({ type: 'caught-up', of: followerId, snapshot: seen });
  else setTimeout(watchFollower, POLL_MS, followerId, seen);
}

/** Requires the `raft` engine. The import is lazy so that other benchmarks do not load the code. */
async function inspect(): Promise<void> {
  const { openInspected } = await import('./inspected.ts');
  send({ type: 'inspected', url: await openInspected(node as RaftNode, journal, transport) });
}

async function takeSnapshot(): Promise<void> {
  await (node as RaftNode).snapshot();
  send({ type: 'snapshot-taken' });
}

function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

function send(message: FromServer): void {
  process.send!(message);
}

async function handleMessage(message: ToServer): Promise<void> {
  if (message.type === 'listen') await listen(message);
  else if (message.type === 'join') await join(message);
  else if (message.type === 'cpu') send({ type: 'cpu', us: cpuUs() });
  else if (message.type === 'inspect') await inspect();
  else if (message.type === 'snapshot') await takeSnapshot();
  else watchFollower(message.of, false);
}

process.on('message', (message) => void handleMessage(message as ToServer));
process.on('disconnect', () => process.exit(1));

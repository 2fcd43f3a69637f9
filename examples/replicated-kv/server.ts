/**
 * One server process of the demo: a transport, a journal and a replicated log node that drives a key-value map.
 * `cluster.ts` starts it and controls it over IPC; clients connect over TCP.
 */
import type { NodeId } from 'quorate/core';
import { isQuorateError, MalformedError, systemClock } from 'quorate/core';
import { openRequests, type Requests } from 'quorate/host';
import { formatGpid } from 'quorate/id';
import { localGpid } from 'quorate/id/node';
import { openFileJournal } from 'quorate/storage/file';
import { openTcpTransport, type TcpTransport } from 'quorate/transport/tcp';
import { openLog, type LogNode } from './engine.ts';
import { encodePut, KvStateMachine, type Json, type PutResult } from './kv-state-machine.ts';
import {
  CLUSTER,
  HOST,
  KV_CHANNEL,
  parseRequest,
  throwAsOwn,
  type FromServer,
  type JoinOptions,
  type KvRequest,
  type ListenOptions,
  type PutReply,
  type StatusReply,
  type ToServer,
} from './protocol.ts';

/** Low enough that a run takes several snapshots, and that a restarted server may need one. */
const SNAPSHOT_EVERY_ENTRIES = 20_000;

/** How many bytes of entries a page of a dump holds: far below the largest frame of the transport. */
const PAGE_BYTES = 256 * 1024;

interface ServerContext {
  readonly id: NodeId;
  readonly directory: string;
  readonly transport: TcpTransport;
  /** Rejects client requests immediately until the node is running. */
  readonly requests: Requests;
}

/** The open resources, in opening order. */
const open: AsyncDisposable[] = [];
let context: ServerContext | null = null;

async function listen({ id, directory, port, tls }: ListenOptions): Promise<void> {
  // The gpid distinguishes this incarnation from the previous one, so that peers drop their old connections.
  const incarnation = formatGpid(localGpid({ ip: HOST, port }));
  const transport = await openTcpTransport({
    id,
    cluster: CLUSTER,
    listen: { host: HOST, port },
    incarnation,
    ...(tls === null ? {} : { tls }),
  });
  open.push(transport);
  const requests = openRequests(transport.channel(KV_CHANNEL), { clock: systemClock });
  open.push(requests);
  context = { id, directory, transport, requests };
  sendToParent({ type: 'listening', address: transport.address! });
}

async function join(
  { id, directory, transport, requests }: ServerContext,
  { engine, members }: JoinOptions,
): Promise<void> {
  const journal = await openFileJournal({ directory, cluster: CLUSTER, node: id });
  open.push(journal);
  const map = new KvStateMachine();
  const node = await openLog<PutResult>(
    engine,
    {
      transport,
      journal,
      stateMachine: map,
      members, // used only with an empty journal; afterwards the log defines the members
      snapshotEveryEntries: SNAPSHOT_EVERY_ENTRIES,
    },
    fail,
  );
  open.push(node.log);
  requests.serve((body) => answer(node, map, parseRequest(body)).catch(throwAsOwn));
  sendToParent({ type: 'joined' });
}

/** Handles a client request. Thrown errors are sent to the client, and a `NotLeaderError` names the leader. */
async function answer(node: LogNode<PutResult>, map: KvStateMachine, request: KvRequest): Promise<unknown> {
  switch (request.op) {
    case 'put':
      return put(node, request.key, request.value);
    case 'get': {
      await node.log.read(); // the map now reflects every write acknowledged before this request
      const value = map.get(request.key);
      return { found: value !== undefined, value: value ?? null };
    }
    case 'status':
      return statusOf(node);
    case 'dump':
      return map.page(request.from, PAGE_BYTES);
  }
}

async function put(node: LogNode<PutResult>, key: string, value: Json): Promise<PutReply> {
  const refused = await node.log.propose(encodePut(key, value));
  if (refused !== null) throw new MalformedError(refused.problem);
  return { node: node.log.status().id, term: node.term() };
}

function statusOf(node: LogNode<PutResult>): StatusReply {
  const { id, commitIndex, appliedIndex } = node.log.status();
  return { node: id, role: node.role(), term: node.term(), commitIndex, appliedIndex };
}

function sendToParent(message: FromServer): void {
  if (process.connected) process.send!(message);
}

function fail(error: unknown): void {
  const message = error instanceof Error ? error.message : String(error);
  sendToParent({ type: 'failed', message, code: isQuorateError(error) ? error.code : 'internal' });
  void stop(1);
}

/** Closes all resources in reverse order, and exits. */
async function stop(exitCode: number): Promise<void> {
  process.removeAllListeners('disconnect');
  for (const handle of open.splice(0).reverse()) await handle[Symbol.asyncDispose]();
  process.exit(exitCode);
}

async function handleMessage(message: ToServer): Promise<void> {
  if (message.type === 'listen') await listen(message);
  if (message.type === 'join' && context !== null) await join(context, message);
  if (message.type === 'stop') await stop(0);
}

process.on('message', (message) => void handleMessage(message as ToServer).catch(fail));
process.on('disconnect', () => process.exit(1)); // the demo is gone, perhaps killed: do not outlive it
process.on('SIGINT', () => {}); // Ctrl-C signals the whole process group; let the demo stop this process
if (!process.connected) process.exit(1);

/*
 * A server process of the `npm run attack` cluster: a Raft node with a file journal, and a service that replicates
 * puts. The parent controls it over IPC.
 */
import { systemClock } from '../../../src/entries/core.ts';
import { openRequests } from '../../../src/entries/host.ts';
import { RaftNode, type RaftNodeStatus } from '../../../src/entries/raft.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import type { StreamTransport } from '../../../src/entries/transport/tcp.ts';
import { openTransport, type TransportChoice } from '../../stress/attacks/attacked-transport.ts';
import { Tally } from '../../stress/attacks/tally.ts';

/** A message from the parent to a server. */
export type ToServer =
  | { readonly type: 'listen'; readonly over: TransportChoice }
  | { readonly type: 'join'; readonly members: Readonly<Record<string, string>> }
  | { readonly type: 'sample' };

/** A message from a server to the parent. */
export type FromServer =
  | { readonly type: 'listening'; readonly address: string }
  | { readonly type: 'failed'; readonly message: string }
  | { readonly type: 'sample'; readonly sample: ServerSample };

/** A sample of a server's memory use and status. */
export interface ServerSample {
  readonly residentBytes: number;
  /** Heap memory plus external memory. */
  readonly usedBytes: number;
  readonly peers: number;
  readonly refused: Readonly<Record<string, number>>;
  readonly role: RaftNodeStatus['role'];
  readonly term: number;
  readonly applied: number;
  readonly malformed: number;
}

/** How many bytes of payload a put may have. */
const MAX_PUT_BYTES = 1024;

const [, , id, directory, maxConnections] = process.argv;
let transport: StreamTransport | null = null;
let node: RaftNode<number> | null = null;

function sendToParent(message: FromServer): void {
  process.send?.(message);
}

async function listen(over: TransportChoice): Promise<void> {
  const options = { id: id!, cluster: 'test', maxConnections: Number(maxConnections) };
  transport = await openTransport(over, options, true);
  openRequests(transport.channel('put'), {
    clock: systemClock,
    handler: (body) => {
      if (!(body instanceof Uint8Array) || body.length > MAX_PUT_BYTES) throw new Error('no put');
      return node?.propose(body);
    },
  });
  sendToParent({ type: 'listening', address: transport.address! });
}

async function join(members: Readonly<Record<string, string>>): Promise<void> {
  const stateMachine = new Tally();
  const journal = await openFileJournal({ directory: directory!, cluster: 'test', node: id! });
  const options = { transport: transport!, journal, stateMachine, members, snapshotEveryEntries: 5000 };
  node = await RaftNode.open<number>(options);
  node.on('failed', (error) => sendToParent({ type: 'failed', message: String(error) }));
}

function sample(): ServerSample {
  const { rss, heapUsed, external } = process.memoryUsage();
  const { peers, refused } = transport!.status();
  const { role, term, appliedIndex, malformed } = node!.status();
  const usedBytes = heapUsed + external;
  return { residentBytes: rss, usedBytes, peers: peers.length, refused, role, term, applied: appliedIndex, malformed };
}

process.on('message', (message: ToServer) => {
  if (message.type === 'listen') void listen(message.over);
  else if (message.type === 'join') void join(message.members);
  else sendToParent({ type: 'sample', sample: sample() });
});
process.on('disconnect', () => process.exit());

/**
 * The load generator. Closed-loop clients share a few connections, and each sends its next put when the previous put is
 * acknowledged. Each `run` message starts a run, and the response has the throughput and latencies.
 */
import { Mutex } from 'quorate/coordination';
import { connectStore } from 'quorate/coordination/node';
import type { NodeId } from 'quorate/core';
import { systemClock } from 'quorate/core';
import { openRequests, type Requests } from 'quorate/host';
import { connect } from 'quorate/state/node';
import { openTcpTransport, type TcpTransport } from 'quorate/transport/tcp';
import { connectZooKeeper } from '../peers/zookeeper/connection.ts';
import { put } from './put-machine.ts';
import { puts as state } from './put-state.ts';
import type { ServerOptions } from './server.ts';

/** The parameters of a run, which {@link Cluster} sends to the client process. */
export interface Run {
  readonly leader: NodeId;
  readonly address: string;
  /** The replication engine of the servers. */
  readonly engine?: ServerOptions['engine'] | 'zookeeper';
  /**
   * `put` writes values. `lock` (engine `store` only) makes each client acquire and release its own locks, with one
   * session per connection.
   *
   * @defaultValue `'put'`
   */
  readonly does?: 'put' | 'lock';
  readonly clients: number;
  readonly connections: number;
  readonly valueBytes: number;
  readonly seconds: number;
  /** The maximum number of puts. @defaultValue none */
  readonly puts?: number;
  /** How many keys each client has. @defaultValue as many as in the peer's program */
  readonly keys?: number;
}

/** A message to the client process: `run` starts a run, and `end` stops it early. */
export type ToClient = { readonly type: 'run'; readonly run: Run } | { readonly type: 'end' };

/** The result of a {@link Run}. */
export interface LoadResult {
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The response of the client process. */
export interface ClientLoadResult extends LoadResult {
  readonly puts: number;
  /** The CPU time of the client process. */
  readonly cpuUs: number;
}

const KEYS = 1000;

/** The time at which the current run ends. */
let deadline = 0;

function reply(answer: ClientLoadResult | { readonly error: string }): void {
  process.send!(answer);
}

/** A client connection to any of the engines. */
export interface Connection {
  put(key: string, value: Uint8Array): Promise<unknown>;
  close(): Promise<void>;
}

async function openLink({ leader, address }: Run, i: number): Promise<{ transport: TcpTransport; requests: Requests }> {
  const addresses = { [leader]: address };
  const transport = await openTcpTransport({ id: `client-${i}`, cluster: 'bench', listen: null, addresses });
  await transport.connected(leader);
  return { transport, requests: openRequests(transport.channel('put'), { clock: systemClock }) };
}

async function openRaw(run: Run, i: number): Promise<Connection> {
  const { transport, requests } = await openLink(run, i);
  return { put: (key, value) => requests.request(run.leader, put(key, value)), close: () => transport.close() };
}

async function openTyped({ leader, address }: Run): Promise<Connection> {
  const client = await connect({ cluster: 'bench', members: { [leader]: address }, state });
  await client.state.put('first', new Uint8Array(0)); // opens the session
  return { put: client.state.put, close: () => client.close() };
}

async function openStoreClient({ leader, address, does }: Run): Promise<Connection> {
  const store = await connectStore({ cluster: 'bench', members: { [leader]: address } });
  await store.put('first', ''); // opens the session
  const lock = async (key: string): Promise<void> => (await new Mutex(store, key).lock()).release();
  if (does === 'lock') await lock('first-lock'); // acquires a lease before timing starts, as the peer's client does
  return { put: does === 'lock' ? lock : (key, value) => store.put(key, value), close: () => store.close() };
}

/** How a client connects to each engine. */
const connectors = {
  raft: openRaw,
  paxos: openRaw,
  zab: openRaw,
  'primary-backup': openRaw,
  typed: openTyped,
  store: openStoreClient,
  zookeeper: ({ address }: Run) => connectZooKeeper(address),
};

async function run(options: Run): Promise<ClientLoadResult> {
  const { engine = 'raft', clients, connections: count, valueBytes, seconds, puts = Infinity, keys = KEYS } = options;
  const pool = await Promise.all(Array.from({ length: count }, (_, i) => connectors[engine](options, i)));
  try {
    const value = new Uint8Array(valueBytes).fill(118);
    const latencies: number[][] = [];
    const cpuBefore = process.cpuUsage();
    const start = performance.now();
    deadline = start + seconds * 1000;
    let left = puts;
    const client = async (i: number, connection: Connection): Promise<void> => {
      const clientLatencies: number[] = [];
      latencies.push(clientLatencies);
      for (let n = 0, sent = start; sent < deadline && left-- > 0; n++) {
        sent = performance.now();
        await connection.put(`k/${i}/${n % keys}`, value);
        clientLatencies.push(performance.now() - sent);
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, i) => client(i, pool[i % count]!)));
    const { user, system } = process.cpuUsage(cpuBefore);
    return summarize(latencies, (performance.now() - start) / 1000, user + system);
  } finally {
    await Promise.all(pool.map((connection) => connection.close()));
  }
}

function summarize(latencies: readonly (readonly number[])[], seconds: number, cpuUs: number): ClientLoadResult {
  const all = Float64Array.from(latencies.flat()).sort();
  const at = (quantile: number): number => all[Math.floor(quantile * (all.length - 1))]!;
  return { opsPerSecond: all.length / seconds, p50Ms: at(0.5), p99Ms: at(0.99), puts: all.length, cpuUs };
}

const toErrorResponse = (error: unknown): { readonly error: string } => ({ error: String(error) });

function handleMessage(message: ToClient): void {
  if (message.type === 'end') deadline = 0;
  else void run(message.run).then(reply, (error: unknown) => reply(toErrorResponse(error)));
}

process.on('message', (message) => handleMessage(message as ToClient));
process.on('disconnect', () => process.exit(1));

import { setTimeout as sleep } from 'node:timers/promises';
import { isQuorateError, systemClock, type NodeId } from 'quorate/core';
import { openRequests, type RequestError, type Requests } from 'quorate/host';
import { openTcpTransport, type TcpTransport } from 'quorate/transport/tcp';
import type { Identity } from './certificates.ts';
import { messageOf } from './errors.ts';
import { ExampleError } from '../helpers/errors.ts';
import type { Json } from './kv-state-machine.ts';
import {
  CLUSTER,
  KV_CHANNEL,
  type DumpReply,
  type GetReply,
  type KvRequest,
  type PutReply,
  type StatusReply,
} from './protocol.ts';

/**
 * The timeout before a request is retried elsewhere. It matters only for a hung server: a crash closes the connection.
 */
const REQUEST_TIMEOUT_MS = 2000;

/** The timeout for one page of a dump. It is longer, because no other server can answer instead. */
const DUMP_TIMEOUT_MS = 10_000;

/** The timeout of a leader probe, and the delay between rounds of probes. */
const PROBE_TIMEOUT_MS = 250;
const PROBE_PAUSE_MS = 10;

/** The exponential backoff between attempts. */
const MIN_BACKOFF_MS = 4;
const MAX_BACKOFF_MS = 100;

/** The overall timeout of a call. */
const GIVE_UP_MS = 30_000;

/** A low cap on the reconnect backoff, so that the client quickly reaches a restarted server. */
const RECONNECT_MAX_MS = 200;

/** A client id that is unique on this machine. */
export const CLIENT_ID: NodeId = `client-${process.pid}`;

/**
 * A client of the store. It finds and tracks the leader and retries failed requests, so a call waits out an election,
 * and fails only after 30 seconds without a leader.
 *
 * Retries are safe here even when an attempt's outcome is unknown: a put writes the same value again, and nobody else
 * writes that key. For commands that are not idempotent (such as an increment), each command needs an id so that the
 * state machine can detect duplicates.
 */
export class KvClient implements AsyncDisposable {
  readonly #ids: readonly NodeId[];
  readonly #transport: TcpTransport;
  readonly #requests: Requests;
  #leader: NodeId | null = null;
  /** The highest term reported by any server. */
  #term = 0;
  #search: Promise<NodeId> | null = null;
  #closed = false;

  private constructor(transport: TcpTransport, ids: readonly NodeId[]) {
    this.#ids = ids;
    this.#transport = transport;
    this.#requests = openRequests(transport.channel(KV_CHANNEL), {
      clock: systemClock,
      timeoutMs: REQUEST_TIMEOUT_MS,
    });
  }

  /**
   * Connects to the servers that are up.
   *
   * @param tls - a certificate for {@link CLIENT_ID}, if the servers require TLS
   */
  static async open(addresses: Readonly<Record<NodeId, string>>, tls: Identity | null = null): Promise<KvClient> {
    const transport = await openTcpTransport({
      id: CLIENT_ID,
      cluster: CLUSTER,
      listen: null,
      addresses,
      reconnectMaxMs: RECONNECT_MAX_MS,
      ...(tls === null ? {} : { tls }),
    });
    return new KvClient(transport, Object.keys(addresses));
  }

  /** The last known leader; `null` while searching for one. */
  get leader(): NodeId | null {
    return this.#leader;
  }

  /** The term of the last leader. */
  get term(): number {
    return this.#term;
  }

  /** Stores a value; resolves when a majority of the servers has it on disk. */
  async put(key: string, value: Json): Promise<PutReply> {
    const reply = (await this.#askLeader({ op: 'put', key, value })) as PutReply;
    this.#term = Math.max(this.#term, reply.term);
    return reply;
  }

  /**
   * Stores a value without retrying. Use it for shared keys, where a retry could overwrite a newer value.
   *
   * @throws QuorateError whose `outcome` says whether the value may still have been stored
   */
  async putOnce(key: string, value: Json): Promise<PutReply> {
    const leader = await this.findLeader();
    try {
      return (await this.#requests.request(leader, { op: 'put', key, value })) as PutReply;
    } catch (error) {
      if (!this.#closed && isRetryable(error)) this.#updateLeader(leader, error);
      throw error;
    }
  }

  /** Reads a key linearizably, through the leader. */
  async get(key: string): Promise<GetReply> {
    return (await this.#askLeader({ op: 'get', key })) as GetReply;
  }

  /** Returns a server's status. Not retried. */
  async status(id: NodeId): Promise<StatusReply> {
    return (await this.#requests.request(id, { op: 'status' }, { timeoutMs: PROBE_TIMEOUT_MS })) as StatusReply;
  }

  /** Returns a page of a server's local data. Not retried. */
  async dump(id: NodeId, from: number): Promise<DumpReply> {
    return (await this.#requests.request(id, { op: 'dump', from }, { timeoutMs: DUMP_TIMEOUT_MS })) as DumpReply;
  }

  /** Probes the servers until one reports that it is the leader. Concurrent callers share one search. */
  findLeader(): Promise<NodeId> {
    if (this.#leader !== null) return Promise.resolve(this.#leader);
    this.#search ??= this.#searchLeader().finally(() => (this.#search = null));
    return this.#search;
  }

  /** Aborts all pending calls and disconnects. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#requests.close();
    await this.#transport.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #searchLeader(): Promise<NodeId> {
    const giveUpAt = performance.now() + GIVE_UP_MS;
    while (performance.now() < giveUpAt && !this.#closed) {
      const leader = await Promise.any(this.#ids.map((id) => this.#probeLeader(id))).catch(() => null);
      if (leader !== null) {
        this.#leader = leader.node;
        this.#term = leader.term;
        return leader.node;
      }
      await sleep(PROBE_PAUSE_MS);
    }
    throw new ExampleError(this.#closed ? 'the client is closed' : `no leader was found in ${GIVE_UP_MS / 1000} s`);
  }

  /** Rejects unless the server is the leader. A leader with an older term is stale, and is rejected too. */
  async #probeLeader(id: NodeId): Promise<StatusReply> {
    const status = await this.status(id);
    if (status.role === 'leader' && status.term >= this.#term) return status;
    throw new ExampleError(`${id} does not lead`);
  }

  async #askLeader(request: KvRequest): Promise<unknown> {
    const giveUpAt = performance.now() + GIVE_UP_MS;
    for (let attempt = 0; ; attempt++) {
      const leader = await this.findLeader();
      try {
        return await this.#requests.request(leader, request);
      } catch (error) {
        if (this.#closed || !isRetryable(error)) throw error;
        if (performance.now() > giveUpAt) throw timeoutError(request, error);
        this.#updateLeader(leader, error);
      }
      await sleep(backoffMs(attempt));
    }
  }

  /** Updates the known leader after an error from `server`, unless another call already has. */
  #updateLeader(server: NodeId, error: unknown): void {
    if (this.#leader !== server || isQuorateError(error, 'overloaded')) return;
    const hint = isQuorateError(error, 'not-leader') ? leaderHintOf((error as RequestError).details) : null;
    this.#leader = hint !== null && hint !== server && this.#ids.includes(hint) ? hint : null;
  }
}

/** Error codes that a later attempt or another server may resolve. */
const RETRYABLE = new Set([
  'not-leader',
  'unreachable',
  'connection-lost',
  'timeout',
  'overloaded',
  'replaced', // a new leader overwrote the entry
  'proposal-lost',
  'not-served', // the server is starting
  'closed', // the server is stopping
]);

function isRetryable(error: unknown): boolean {
  return isQuorateError(error) && RETRYABLE.has(error.code);
}

/** Extracts the leader hint from a `not-leader` error. The details come from the network, so they are validated. */
function leaderHintOf(details: unknown): NodeId | null {
  const { leader } = (typeof details === 'object' && details !== null ? details : {}) as { leader?: unknown };
  return typeof leader === 'string' ? leader : null;
}

/** Capped exponential backoff with jitter, so that callers that failed together do not retry together. */
function backoffMs(attempt: number): number {
  return Math.min(MAX_BACKOFF_MS, MIN_BACKOFF_MS * 2 ** attempt) * (0.5 + Math.random() / 2);
}

function timeoutError(request: KvRequest, error: unknown): ExampleError {
  return new ExampleError(`a ${request.op} did not succeed within ${GIVE_UP_MS / 1000} s: ${messageOf(error)}`);
}

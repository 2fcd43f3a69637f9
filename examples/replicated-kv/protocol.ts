import type { NodeId } from 'quorate/core';
import { isQuorateError, MalformedError } from 'quorate/core';
import { RequestError } from 'quorate/host';
import type { Identity } from './certificates.ts';
import type { Json, Page } from './kv-state-machine.ts';

/** The name that all processes of the demo give their cluster. */
export const CLUSTER = 'replicated-kv';

/** Where all servers listen: the demo stays within this machine. */
export const HOST = '127.0.0.1';

/** The protocols that can replicate the log, with their display names. */
export const ENGINES = { raft: 'Raft', paxos: 'Multi-Paxos', zab: 'Zab' } as const;

/** Which protocol replicates the log. */
export type Engine = keyof typeof ENGINES;

/** The channel on which clients talk to servers; the log has its own on the same connections. */
export const KV_CHANNEL = 'kv';

/** A request from a client to a server. */
export type KvRequest =
  /** Stores a value. Leader only. */
  | { readonly op: 'put'; readonly key: string; readonly value: Json }
  /** Reads a value linearizably. Leader only. */
  | { readonly op: 'get'; readonly key: string }
  /** Returns this server's status. */
  | { readonly op: 'status' }
  /** Returns a page of this server's local data, whatever its role. */
  | { readonly op: 'dump'; readonly from: number };

/** The reply to `put`: the leader that committed it. */
export interface PutReply {
  readonly node: NodeId;
  readonly term: number;
}

/** Answer to `get`. */
export interface GetReply {
  readonly found: boolean;
  readonly value: Json;
}

/** Answer to `status`. */
export interface StatusReply {
  readonly node: NodeId;
  readonly role: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

/** Answer to `dump`. */
export type DumpReply = Page;

/** An IPC message from the demo to a server process. */
export type ToServer =
  /** Listen on this port of 127.0.0.1 (0 for any free port), optionally with TLS, and reply with the address. */
  | ({ readonly type: 'listen' } & ListenOptions)
  /** Open the journal and join the cluster. */
  | ({ readonly type: 'join' } & JoinOptions)
  /** Shut down gracefully. */
  | { readonly type: 'stop' };

/** The cluster that a server should join. */
export interface JoinOptions {
  readonly engine: Engine;
  /** The servers with their addresses. */
  readonly members: Readonly<Record<NodeId, string>>;
}

/** A server's identity, storage and port. */
export interface ListenOptions {
  readonly id: NodeId;
  /** The folder for the journal. */
  readonly directory: string;
  readonly port: number;
  readonly tls: Identity | null;
}

/** An IPC message from a server process to the demo. */
export type FromServer =
  | { readonly type: 'listening'; readonly address: string }
  /** The server has replayed its journal and joined the cluster. */
  | { readonly type: 'joined' }
  /** The server is exiting because of an error. `code` is the `QuorateError` code, or `internal`. */
  | { readonly type: 'failed'; readonly message: string; readonly code: string };

/** How long a follower waits for a leader before it campaigns: at least this long, at most twice. */
export const ELECTION_TIMEOUT_MS = 300;

/** The interval between the leader's heartbeats. */
export const HEARTBEAT_INTERVAL_MS = 50;

/** Validates a request from the network. @throws MalformedError if it is invalid */
export function parseRequest(body: unknown): KvRequest {
  const { op, key, value, from } = (typeof body === 'object' && body !== null ? body : {}) as Record<string, unknown>;
  if (op === 'put' && typeof key === 'string' && value !== undefined) return { op, key, value: value as Json };
  if (op === 'get' && typeof key === 'string') return { op, key };
  if (op === 'status') return { op };
  if (op === 'dump' && typeof from === 'number' && Number.isSafeInteger(from) && from >= 0) return { op, from };
  throw new MalformedError('the request is none that this server knows');
}

/**
 * Throws the error of a handler's only effect as the handler's own, so that a refusal keeps the outcome `failed`. An
 * error that a handler merely passes on arrives as `unknown`.
 */
export function throwAsOwn(error: unknown): never {
  if (!isQuorateError(error) || error.outcome !== 'failed') throw error;
  const { details } = error as Partial<RequestError>;
  throw new RequestError(error.code, error.message, { outcome: 'failed', details, cause: error });
}

import type { Buffer } from 'node:buffer';
import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { requireInstalled, missingPackageError } from '../../../core/optional-package.ts';

/** Types for the parts of `node-zookeeper-client` that are used. The package ships none. */
export interface ZooKeeperPackage {
  createClient(servers: string, options: { readonly sessionTimeout: number; readonly spinDelay: number }): Client;
  readonly ACL: { readonly OPEN_ACL_UNSAFE: AccessList; readonly CREATOR_ALL_ACL: AccessList };
  readonly CreateMode: { readonly PERSISTENT: number; readonly EPHEMERAL: number };
  readonly State: { readonly SYNC_CONNECTED: object; readonly EXPIRED: object; readonly AUTH_FAILED: object };
}

/** The ACL of a znode. */
export type AccessList = readonly object[];

/** The metadata of a znode. 64-bit numbers are buffers. */
export interface Stat {
  readonly mzxid: Buffer;
  /** When the data was last written, by the leader's clock. */
  readonly mtime: Buffer;
  /** The zxid (transaction id) of the znode's creation. */
  readonly czxid: Buffer;
  /** The zxid of the last change to the znode's children. */
  readonly pzxid: Buffer;
  readonly ctime: Buffer;
  readonly version: number;
  readonly dataLength: number;
  readonly numChildren: number;
  /** The session that owns an ephemeral znode, or 0. */
  readonly ephemeralOwner: Buffer;
}

/** An error from the package, with a ZooKeeper error code. */
export type Failure = Error & { readonly code?: number };

/** The callback of a request. */
export type Done<Results extends unknown[]> = (error: Failure | null | undefined, ...results: Results) => void;

/** Called once when a znode changes. */
export type Watcher = (event: { readonly path: string }) => void;

/** A ZooKeeper session. Emits `state`. */
export interface Client extends EventEmitter {
  readonly connectionManager: ConnectionManager;
  connect(): void;
  close(): void;
  getState(): object;
  getSessionId(): Buffer;
  getSessionTimeout(): number;
  addAuthInfo(scheme: 'digest', credentials: Buffer): void;
  exists(path: string, watcher: Watcher | undefined, done: Done<[Stat | null]>): void;
  getData(path: string, watcher: Watcher | undefined, done: Done<[Buffer | undefined, Stat]>): void;
  getChildren(path: string, watcher: Watcher | undefined, done: Done<[string[], Stat]>): void;
  setData(path: string, data: Buffer, version: number, done: Done<[Stat]>): void;
  create(path: string, data: Buffer, access: AccessList, mode: number, done: Done<[string]>): void;
  remove(path: string, version: number, done: Done<[]>): void;
  transaction(): Transaction;
}

/** An atomic group of writes. The package does not distinguish version 0 from an omitted version. */
export interface Transaction {
  check(path: string, version: number): this;
  create(path: string, data: Buffer, access: AccessList, mode: number): this;
  setData(path: string, data: Buffer, version: number): this;
  remove(path: string, version: number): this;
  commit(done: Done<[{ readonly stat?: Stat }[]]>): void;
}

export interface Address {
  readonly host: string;
  readonly port: string | number;
}

/** A request that is queued inside the package. */
export interface Packet {
  readonly callback: (error: Failure) => void;
}

/** An internal object of the package. The adapter patches it because no public API offers what it needs. */
export interface ConnectionManager {
  readonly state: number;
  socket?: Socket;
  pendingBuffer: Buffer | null;
  /** The requests that have not been sent yet. */
  readonly packetQueue: { shift(): Packet | undefined };
  /** The requests that await a response. */
  readonly pendingQueue: readonly Packet[];
  readonly watcherManager: { isEmpty: () => boolean };
  connect: () => void;
  setState(state: number): void;
  /** Picks the next server, with a delay after each full round. */
  findNextServer(found: (address: Address) => void): void;
  onSocketConnected(): void;
  onSocketClosed(): void;
  onPacketQueueReadable(): void;
  /** Sends a ping. */
  onSocketTimeout: () => void;
  onSocketData: (data: Buffer) => void;
}

/**
 * Loads the package `node-zookeeper-client`, an optional peer dependency.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadZooKeeper(): Promise<ZooKeeperPackage> {
  try {
    // @ts-expect-error The package has no types.
    return requireInstalled((await import('node-zookeeper-client')) as { readonly default: ZooKeeperPackage }).default;
  } catch (cause) {
    throw missingPackageError('node-zookeeper-client', 'coordination on ZooKeeper', cause);
  }
}

import type { Buffer } from 'node:buffer';
import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { notLoaded } from '../../../base/core/optional-package.js';

/** The package `node-zookeeper-client`, as far as it is used: it brings no types. */
export interface ZooKeeperPackage {
  createClient(servers: string, options: { readonly sessionTimeout: number; readonly spinDelay: number }): Client;
  readonly ACL: { readonly OPEN_ACL_UNSAFE: AccessList; readonly CREATOR_ALL_ACL: AccessList };
  readonly CreateMode: { readonly PERSISTENT: number; readonly EPHEMERAL: number };
  readonly State: { readonly SYNC_CONNECTED: object; readonly EXPIRED: object; readonly AUTH_FAILED: object };
}

/** Who may use a node. */
export type AccessList = readonly object[];

/** What ZooKeeper says of a node. Numbers of 64 bits are buffers. */
export interface Stat {
  readonly mzxid: Buffer;
  /** When its data was last written, by the clock of the leader. */
  readonly mtime: Buffer;
  /** The revision of its creation, and of the last change of its children. */
  readonly czxid: Buffer;
  readonly pzxid: Buffer;
  readonly ctime: Buffer;
  readonly version: number;
  readonly dataLength: number;
  readonly numChildren: number;
  /** The session that the node lives with; 0 for none. */
  readonly ephemeralOwner: Buffer;
}

/** An error of the package, with a code of ZooKeeper. */
export type Failure = Error & { readonly code?: number };

/** Gets the answer to a request. */
export type Done<Results extends unknown[]> = (error: Failure | null | undefined, ...results: Results) => void;

/** Is called once when a node changes. */
export type Watcher = (event: { readonly path: string }) => void;

/** A session at ZooKeeper: emits `state`. */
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

/** Several writes, of which all happen or none. Takes version 0 for none given. */
export interface Transaction {
  check(path: string, version: number): this;
  create(path: string, data: Buffer, access: AccessList, mode: number): this;
  setData(path: string, data: Buffer, version: number): this;
  remove(path: string, version: number): this;
  commit(done: Done<[{ readonly stat?: Stat }[]]>): void;
}

/** Where a server is. */
export interface Address {
  readonly host: string;
  readonly port: string | number;
}

/** A request that waits in the package. */
export interface Packet {
  readonly callback: (error: Failure) => void;
}

/** An inner part of the package, which has no other way to what is needed of it. */
export interface ConnectionManager {
  readonly state: number;
  socket?: Socket;
  pendingBuffer: Buffer | null;
  /** Those that are not sent yet. */
  readonly packetQueue: { shift(): Packet | undefined };
  /** Those that are not answered yet. */
  readonly pendingQueue: readonly Packet[];
  readonly watcherManager: { isEmpty: () => boolean };
  connect: () => void;
  setState(state: number): void;
  /** Pauses when it has given each server once. */
  findNextServer(found: (address: Address) => void): void;
  onSocketConnected(): void;
  onSocketClosed(): void;
  onPacketQueueReadable(): void;
  /** Sends a ping. */
  onSocketTimeout: () => void;
  onSocketData: (data: Buffer) => void;
}

/**
 * Loads the package `node-zookeeper-client`, an optional peer: only those who use ZooKeeper install it.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadZooKeeper(): Promise<ZooKeeperPackage> {
  try {
    // @ts-expect-error The package has no types.
    return ((await import('node-zookeeper-client')) as { readonly default: ZooKeeperPackage }).default;
  } catch (cause) {
    throw notLoaded('node-zookeeper-client', 'coordination on ZooKeeper', cause);
  }
}

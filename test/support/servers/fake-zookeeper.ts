import { EventEmitter } from 'node:events';
import type { Cancel, Clock } from '../../../src/entries/core.ts';
import type {
  AccessList,
  Client,
  ConnectionManager,
  Done,
  Failure,
  Stat,
  Transaction,
  Watcher,
  ZooKeeperPackage,
} from '../../../src/services/coordination/zookeeper/load.ts';

interface Znode extends Omit<Stat, 'dataLength' | 'numChildren'> {
  readonly data: Buffer;
  readonly access: AccessList;
}

const NO_NODE = -101;
const BAD_VERSION = -103;
const NODE_EXISTS = -110;
const NOT_EMPTY = -111;

const failure = (code: number): Failure => Object.assign(new Error(`error ${code}`), { code });
const long = (value: number): Buffer => Buffer.from(Math.floor(value).toString(16).padStart(16, '0'), 'hex');
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

/** The znode tree of one server. */
class Tree {
  nodes = new Map<string, Znode>();
  readonly #clock: Clock;
  readonly #watchers = new Map<string, Set<Watcher>>();
  #changed: (readonly [kind: 'data' | 'children', path: string])[] = [];
  #zxid = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.nodes.set('', this.#newNode(Buffer.alloc(0), [], long(0)));
  }

  /** Applies the changes atomically under one zxid, and then fires watches. */
  change<Result>(operation: () => Result): Result {
    const before = new Map(this.nodes);
    this.#zxid++;
    this.#changed = [];
    try {
      const result = operation();
      for (const [kind, path] of this.#changed) {
        for (const watcher of this.#watchers.get(kind + path) ?? []) queueMicrotask(() => watcher({ path }));
        this.#watchers.delete(kind + path);
      }
      return result;
    } catch (error) {
      this.nodes = before;
      throw error;
    }
  }

  watch(kind: 'data' | 'children', path: string, watcher: Watcher | undefined): void {
    if (watcher !== undefined) this.#watchers.set(kind + path, new Set(this.#watchers.get(kind + path)).add(watcher));
  }

  get(path: string, version = -1): Znode & Stat {
    const node = this.nodes.get(path);
    if (node === undefined) throw failure(NO_NODE);
    if (version !== -1 && version !== node.version) throw failure(BAD_VERSION);
    return { ...node, dataLength: node.data.length, numChildren: this.children(path).length };
  }

  children(path: string): string[] {
    const below = [...this.nodes.keys()].filter((each) => each !== '' && parentOf(each) === path);
    return below.map((each) => each.slice(path.length + 1));
  }

  create(path: string, data: Buffer, access: AccessList, owner: Buffer): void {
    if (this.nodes.has(path)) throw failure(NODE_EXISTS);
    this.#changeParent(path);
    this.nodes.set(path, this.#newNode(data, access, owner));
  }

  set(path: string, data: Buffer, version: number): Stat {
    const node = this.get(path, version);
    const mtime = long(this.#clock.wall());
    this.nodes.set(path, { ...node, data, mtime, mzxid: long(this.#zxid), version: node.version + 1 });
    this.#changed.push(['data', path]);
    return this.get(path);
  }

  remove(path: string, version: number): void {
    if (this.get(path, version).numChildren > 0) throw failure(NOT_EMPTY);
    this.#changeParent(path);
    this.nodes.delete(path);
  }

  #changeParent(path: string): void {
    const parent = parentOf(path);
    this.nodes.set(parent, { ...this.get(parent), pzxid: long(this.#zxid) });
    this.#changed.push(['data', path], ['children', path], ['children', parent]);
  }

  #newNode(data: Buffer, access: AccessList, ephemeralOwner: Buffer): Znode {
    const zxid = long(this.#zxid);
    const now = long(this.#clock.wall());
    return { data, access, ephemeralOwner, version: 0, czxid: zxid, mzxid: zxid, pzxid: zxid, ctime: now, mtime: now };
  }
}

/** An in-memory, single-server mock of node-zookeeper-client. It does not enforce ACLs. */
export class FakeZooKeeper implements ZooKeeperPackage {
  readonly ACL = { OPEN_ACL_UNSAFE: [{ scheme: 'world' }], CREATOR_ALL_ACL: [{ scheme: 'auth' }] };
  readonly CreateMode = { PERSISTENT: 0, EPHEMERAL: 1 };
  readonly State = { SYNC_CONNECTED: {}, EXPIRED: {}, AUTH_FAILED: {} };
  readonly clients: FakeClient[] = [];
  readonly clock: Clock;
  readonly tree: Tree;
  maxSessionTimeoutMs = Infinity;
  /** A queue of hooks. Each transaction awaits the next hook before it commits. */
  readonly beforeCommit: (() => Promise<unknown>)[] = [];

  constructor(clock: Clock) {
    this.clock = clock;
    this.tree = new Tree(clock);
  }

  createClient(_: string, { sessionTimeout }: { readonly sessionTimeout: number }): Client {
    const timeoutMs = Math.min(sessionTimeout, this.maxSessionTimeoutMs);
    this.clients.push(new FakeClient(this, long(this.clients.length + 1), timeoutMs));
    return this.clients.at(-1)!;
  }

  deleteAll(): void {
    const paths = [...this.tree.nodes.keys()].slice(1).reverse();
    this.tree.change(() => paths.forEach((path) => this.tree.remove(path, -1)));
  }
}

class FakeClient extends EventEmitter implements Client {
  readonly connectionManager = { watcherManager: {} } as ConnectionManager;
  credentials = '';
  readonly #server: FakeZooKeeper;
  readonly #id: Buffer;
  readonly #timeoutMs: number;
  #state = {};
  #cancelExpiry: Cancel = () => {};
  #stale: Tree | null = null;

  constructor(server: FakeZooKeeper, id: Buffer, timeoutMs: number) {
    super();
    this.#server = server;
    this.#id = id;
    this.#timeoutMs = timeoutMs;
  }

  getState = (): object => this.#state;
  getSessionId = (): Buffer => this.#id;
  getSessionTimeout = (): number => this.#timeoutMs;
  addAuthInfo = (_: 'digest', credentials: Buffer): void => void (this.credentials = credentials.toString());
  connect = (): void => void (this.#state = this.#server.State.SYNC_CONNECTED);
  close = (): void => this.#end({});
  expire = (): void => this.#end(this.#server.State.EXPIRED);

  /** Freezes this client's view until its next write, like a lagging follower. */
  lag(): void {
    this.#stale = new Tree(this.#server.clock);
    this.#stale.nodes = new Map(this.#server.tree.nodes);
  }

  exists(path: string, watcher: Watcher | undefined, done: Done<[Stat | null]>): void {
    this.#answer(done, (tree) => {
      tree.watch('data', path, watcher);
      return [tree.nodes.has(path) ? tree.get(path) : null];
    });
  }

  getData(path: string, watcher: Watcher | undefined, done: Done<[Buffer | undefined, Stat]>): void {
    this.#answer(done, (tree) => {
      const node = tree.get(path);
      tree.watch('data', path, watcher);
      return [node.data, node];
    });
  }

  getChildren(path: string, watcher: Watcher | undefined, done: Done<[string[], Stat]>): void {
    this.#answer(done, (tree) => {
      const node = tree.get(path);
      tree.watch('children', path, watcher);
      return [tree.children(path), node];
    });
  }

  setData(path: string, data: Buffer, version: number, done: Done<[Stat]>): void {
    this.#write(done, (tree) => [tree.set(path, data, version)]);
  }

  create(path: string, data: Buffer, access: AccessList, mode: number, done: Done<[string]>): void {
    this.#write(done, (tree) => (tree.create(path, data, access, this.#ownerOf(mode)), [path]));
  }

  remove(path: string, version: number, done: Done<[]>): void {
    this.#write(done, (tree) => (tree.remove(path, version), []));
  }

  transaction(): Transaction {
    const steps: ((tree: Tree) => { stat: Stat } | undefined)[] = [];
    const add = (step: (typeof steps)[number]): Transaction => (steps.push(step), transaction);
    const transaction: Transaction = {
      check: (path, version) => add((tree) => void tree.get(path, version)),
      create: (path, data, access, mode) => add((tree) => void tree.create(path, data, access, this.#ownerOf(mode))),
      setData: (path, data, version) => add((tree) => ({ stat: tree.set(path, data, version) })),
      remove: (path, version) => add((tree) => void tree.remove(path, version)),
      commit: (done) => {
        const commit = (): void => this.#write(done, (tree) => [steps.map((step) => step(tree) ?? {})]);
        void Promise.resolve(this.#server.beforeCommit.shift()?.()).then(commit);
      },
    };
    return transaction;
  }

  #ownerOf(mode: number): Buffer {
    return mode === this.#server.CreateMode.EPHEMERAL ? this.#id : long(0);
  }

  #write<Results extends [] | unknown[]>(done: Done<Results>, operation: (tree: Tree) => Results): void {
    this.#stale = null;
    this.#answer(done, (tree) => tree.change(() => operation(tree)));
  }

  #answer<Results extends [] | unknown[]>(done: Done<Results>, operation: (tree: Tree) => Results): void {
    const sendsPings = !Object.hasOwn(this.connectionManager, 'onSocketTimeout');
    this.#cancelExpiry();
    if (!sendsPings) this.#cancelExpiry = this.#server.clock.after(this.#timeoutMs, this.expire);
    try {
      done(null, ...operation(this.#stale ?? this.#server.tree));
    } catch (error) {
      Reflect.apply(done, undefined, [error]);
    }
  }

  #end(state: object): void {
    const { tree, State } = this.#server;
    if (this.#state !== State.SYNC_CONNECTED) return;
    this.#cancelExpiry();
    this.#state = state;
    const ephemerals = [...tree.nodes].filter(([, { ephemeralOwner }]) => ephemeralOwner.equals(this.#id));
    tree.change(() => ephemerals.forEach(([path]) => tree.remove(path, -1)));
    this.emit('state', state);
  }
}

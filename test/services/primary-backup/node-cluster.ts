import { expect, onTestFinished } from 'vitest';
import { memoryStore, type CoordinationStore } from '../../../src/entries/coordination.js';
import type { NodeId } from '../../../src/entries/core.js';
import {
  AsyncPrimaryBackupNode,
  PrimaryBackupNode,
  type EpochRecord,
  type PrimaryBackupNodeOptions,
} from '../../../src/entries/primary-backup.js';
import { SessionReplica } from '../../../src/entries/session-token.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { line, startLogCluster, type LogCluster, type MemberOptions } from '../../replication/log/log-cluster.js';
import { StoreLink } from './node-store.js';

export const KEY = 'orders/primary';

type Options = PrimaryBackupNodeOptions<string>;
type AnyKind = PrimaryBackupNode<string> | AsyncPrimaryBackupNode<string>;

/** What a test may choose. */
export type Setup = MemberOptions<Options> & { readonly ids?: readonly NodeId[] };

/** Members on a virtual clock, each with its own way to one store. `a` is the first primary. */
class Scene<Node extends AnyKind> {
  cluster!: LogCluster<Node, Options>;
  /** What members have reported. */
  readonly errors: unknown[] = [];
  readonly store: CoordinationStore;
  readonly #links = new Map<NodeId, StoreLink>();

  constructor(store: CoordinationStore) {
    this.store = store;
  }

  link(id: NodeId): StoreLink {
    if (!this.#links.has(id)) this.#links.set(id, new StoreLink(this.store));
    return this.#links.get(id)!;
  }

  node(id: NodeId): Node {
    return this.cluster.get(id).node;
  }

  lines(id: NodeId): string[] {
    return this.cluster.get(id).notebook.lines;
  }

  async record(): Promise<EpochRecord> {
    return JSON.parse((await this.store.get(KEY))!.text) as EpochRecord;
  }

  async write(id: NodeId, ...texts: readonly string[]): Promise<void> {
    for (const text of texts) await this.cluster.settled(this.node(id).propose(line(text)));
  }

  /** Lets time pass until a member is the primary of this in-sync set, and takes commands. */
  async untilLeads(id: NodeId, inSync: readonly NodeId[]): Promise<void> {
    await this.cluster.until(`${id} leads ${inSync.join()}`, () => {
      const status = this.node(id).status();
      const isSettled = status.role === 'leader' && status.appliedIndex === status.lastIndex;
      return isSettled && status.inSync.join() === inSync.join();
    });
  }

  async untilHas(id: NodeId, lines: readonly string[]): Promise<void> {
    await this.cluster.until(`${id} has ${lines.join()}`, () => this.lines(id).join() === lines.join());
  }

  /** Cuts a member off from the others and from the store. */
  cut(id: NodeId): void {
    this.cluster.isolate(id);
    this.link(id).fault = 'silent';
  }

  heal(id: NodeId): void {
    this.cluster.rejoin(id);
    this.link(id).fault = null;
  }

  /** Starts a blank member that waits to be added. */
  async startBlank(id: NodeId): Promise<void> {
    this.cluster.wipe(id);
    await this.cluster.start(id, { members: undefined as never });
  }

  /** A copy of the journal of a member, as it is now. */
  async copyOf(id: NodeId): Promise<MemoryJournal> {
    const copy = new MemoryJournal();
    for (const records of this.cluster.get(id).journal.appended) await copy.append(records);
    return copy;
  }

  /** The server's end of sessions on a member. */
  sessions(id: NodeId): SessionReplica {
    return new SessionReplica({ ...this.node(id).positions(), clock: this.cluster.clock });
  }

  /** The arguments of each event of one name on a member, from now on. */
  heard(id: NodeId, event: 'inSync' | 'promoted' | 'lost' | 'failed' | 'tooLarge' | 'installed'): unknown[] {
    const heard: unknown[] = [];
    (this.node(id) as AsyncPrimaryBackupNode).on(event, (value: unknown) => heard.push(value));
    return heard;
  }
}

async function start<Node extends AnyKind>(open: (options: Options) => Promise<Node>, setup: Setup) {
  const { ids = ['a', 'b'], store = memoryStore() } = setup;
  const scene = new Scene<Node>(store);
  onTestFinished(() => store.close());
  const onError = (error: unknown): void => void scene.errors.push(error);
  const openLinked = (options: Options): Promise<Node> =>
    open({ ...options, key: KEY, onError, store: scene.link(options.transport.id).store });
  for (const id of ids.slice(1)) scene.link(id).fault = 'silent';
  const cluster = await startLogCluster<Node, Options>(openLinked, { ...setup, ids });
  scene.cluster = cluster;
  await scene.untilLeads(ids[0]!, ids);
  for (const id of ids) scene.link(id).fault = null;
  await cluster.run(400); // all have read the record
  scene.errors.length = 0;
  return { scene, cluster };
}

/** Two members, or others, that are in sync. */
export function startSynchronous(setup: Setup = {}) {
  return start((options) => PrimaryBackupNode.open(options), setup);
}

/** The same in asynchronous mode. */
export function startAsynchronous(setup: Setup = {}) {
  return start((options) => AsyncPrimaryBackupNode.open(options), setup);
}

/** Matches an error by its code, and a part of its message. */
export function errorLike(code: string, message: string | RegExp = ''): object {
  return { code, message: expect.stringMatching(message) as unknown };
}

/** `a` went on alone, and died. `b` runs, and lacks `two`. */
export async function onlyStaleLeft() {
  const { scene, cluster } = await startSynchronous();
  await scene.write('a', 'one');
  await cluster.stop('b');
  await scene.write('a', 'two');
  await cluster.stop('a');
  await cluster.start('b');
  await cluster.run(400);
  return { scene, cluster };
}

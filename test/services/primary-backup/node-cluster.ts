import { expect, onTestFinished } from 'vitest';
import { memoryStore, type CoordinationStore } from '../../../src/entries/coordination.ts';
import type { NodeId } from '../../../src/entries/core.ts';
import {
  AsyncPrimaryBackupNode,
  PrimaryBackupNode,
  type EpochRecord,
  type PrimaryBackupNodeOptions,
} from '../../../src/entries/primary-backup.ts';
import { SessionReplica } from '../../../src/entries/session-token.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { line, startLogCluster, type LogCluster, type MemberOptions } from '../../support/log-cluster.ts';
import { StoreLink } from './node-store.ts';

export const KEY = 'orders/primary';

type Options = PrimaryBackupNodeOptions<string>;
type AnyNode = PrimaryBackupNode<string> | AsyncPrimaryBackupNode<string>;

/** Options of a test cluster. */
export type Setup = MemberOptions<Options> & { readonly ids?: readonly NodeId[] };

/** Members on a virtual clock, each with its own link to a shared store. `a` is the first primary. */
class PrimaryBackupFixture<Node extends AnyNode> {
  cluster!: LogCluster<Node, Options>;
  /** The errors that members passed to `onError`, and their failures. */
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

  /** Advances time until the member is the primary of this in-sync set and accepts commands. */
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

  /** Copies the member's current journal. */
  async copyOf(id: NodeId): Promise<MemoryJournal> {
    const copy = new MemoryJournal();
    for (const records of this.cluster.get(id).journal.appended) await copy.append(records);
    return copy;
  }

  /** Creates a `SessionReplica` for the member. */
  sessions(id: NodeId): SessionReplica {
    return new SessionReplica({ ...this.node(id).positions(), clock: this.cluster.clock });
  }

  /** Returns an array that collects the argument of every later `event` on the member. */
  collectEvents(id: NodeId, event: 'inSync' | 'promoted' | 'lost' | 'failed' | 'tooLarge' | 'installed'): unknown[] {
    const events: unknown[] = [];
    (this.node(id) as AsyncPrimaryBackupNode).on(event, (value: unknown) => events.push(value));
    return events;
  }
}

async function start<Node extends AnyNode>(open: (options: Options) => Promise<Node>, setup: Setup) {
  const { ids = ['a', 'b'], store = memoryStore() } = setup;
  const scene = new PrimaryBackupFixture<Node>(store);
  onTestFinished(() => store.close());
  const onError = (error: unknown): void => void scene.errors.push(error);
  const openLinked = async (options: Options): Promise<Node> => {
    const node = await open({ ...options, key: KEY, onError, store: scene.link(options.transport.id).store });
    (node as unknown as AsyncPrimaryBackupNode).on('failed', onError);
    return node;
  };
  for (const id of ids.slice(1)) scene.link(id).fault = 'silent';
  const cluster = await startLogCluster<Node, Options>(openLinked, { ...setup, ids });
  scene.cluster = cluster;
  await scene.untilLeads(ids[0]!, ids);
  for (const id of ids) scene.link(id).fault = null;
  await cluster.run(400); // until every member has read the record
  scene.errors.length = 0;
  return { scene, cluster };
}

/** Starts a synchronous cluster (two members by default) and waits until all members are in sync. */
export function startSynchronous(setup: Setup = {}) {
  return start((options) => PrimaryBackupNode.open(options), setup);
}

/** Like `startSynchronous`, but with asynchronous replication. */
export function startAsynchronous(setup: Setup = {}) {
  return start((options) => AsyncPrimaryBackupNode.open(options), setup);
}

/** Matches an error by its code, and a part of its message. */
export function errorLike(code: string, message: string | RegExp = ''): object {
  return { code, message: expect.stringMatching(message) as unknown };
}

/** Starts a cluster in which `a` wrote `two` alone and then stopped. Only `b` is running, and it lacks `two`. */
export async function startWithStaleSurvivor() {
  const { scene, cluster } = await startSynchronous();
  await scene.write('a', 'one');
  await cluster.stop('b');
  await scene.write('a', 'two');
  await cluster.stop('a');
  await cluster.start('b');
  await cluster.run(400);
  return { scene, cluster };
}

import type { CoordinationStore } from '../../../../src/entries/coordination.ts';
import {
  openStoreClient,
  openStoreReplica,
  type StoreMember,
  type StoreReplicaOptions,
} from '../../../../src/entries/coordination/embedded.ts';
import { seededRandom, type NodeId, type Transport } from '../../../../src/entries/core.ts';
import { seedNewCluster } from '../../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { SilentNetwork } from '../../../replication/state/silent-network.ts';
import { copyOf } from '../../../storage/copy.ts';
import { ids, MemberCluster } from '../../../support/member-cluster.ts';

export { ids };

/** A cluster of store members and clients that share a virtual clock. */
export class StoreCluster extends MemberCluster {
  override readonly network = new SilentNetwork({ clock: this.clock });
  readonly members = new Map<NodeId, StoreMember>();
  readonly random: () => number;
  readonly #transports = new Map<NodeId, Transport>();

  /** Extra options for members that are opened from now on. */
  optionsOf: (id: NodeId) => Partial<StoreReplicaOptions> = () => ({});

  constructor(seed = 1) {
    super();
    this.random = seededRandom(seed);
  }

  /** Starts three members. */
  static async start(seed?: number, optionsOf?: StoreCluster['optionsOf']): Promise<StoreCluster> {
    const cluster = new StoreCluster(seed);
    cluster.optionsOf = optionsOf ?? cluster.optionsOf;
    for (const id of ids) await cluster.open(id);
    await cluster.until(() => cluster.leader !== undefined);
    return cluster;
  }

  /**
   * Opens a member, reusing its journal if it has one.
   *
   * @param openingMs - how long the member is reachable before it handles messages, as happens in older versions
   */
  async open(id: NodeId, openingMs = 0): Promise<void> {
    const { random, onError } = this;
    const seed = Math.floor(random() * 2 ** 32);
    const parts = this.memberParts(id);
    this.#transports.set(id, parts.transport);
    if (openingMs > 0) await this.clock.run(openingMs);
    const given = { ...parts, random, seed, onError, ...this.optionsOf(id) };
    this.members.set(id, await this.settled(openStoreReplica(given)));
  }

  /** Kills a member, and starts it again on its journal. */
  async restart(id: NodeId): Promise<void> {
    await this.kill(id);
    await this.open(id);
  }

  /** Kills all members and replaces them with a new, empty cluster. */
  async replace(): Promise<void> {
    for (const id of ids) await this.kill(id);
    this.journals.clear();
    for (const id of ids) await this.open(id);
    await this.until(() => this.leader !== undefined);
  }

  /** Returns a copy of a member's current journal. */
  backUp(id: NodeId): Promise<MemoryJournal> {
    return copyOf(this.journals.get(id)!);
  }

  /** Kills all members and replaces them with a new cluster restored from `backup`. */
  async restore(backup: MemoryJournal): Promise<void> {
    for (const id of ids) await this.kill(id);
    for (const node of ids) {
      this.journals.set(node, new MemoryJournal());
      await seedNewCluster(backup, this.journals.get(node)!, { node, members: this.initialMembers });
      await this.open(node);
    }
    await this.until(() => this.leader !== undefined);
  }

  /** Stops a member without transferring leadership. */
  async kill(id: NodeId): Promise<void> {
    const member = this.members.get(id)!;
    await this.settled(member.node.close());
    await this.settled(member.close());
    await this.#transports.get(id)!.close();
  }

  /** The leader's id, or `undefined` unless exactly one member considers itself the leader. */
  get leader(): NodeId | undefined {
    const leaders = [...this.members].filter(([, { node }]) => node.status().role === 'leader');
    return leaders.length === 1 ? leaders[0]![0] : undefined;
  }

  /** The keys in a member's local state, read without contacting the leader. */
  async keysOf(id: NodeId): Promise<readonly string[]> {
    const { rows } = await accessOf(this.members.get(id)!).with({ reads: 'local' }).range({ from: '' });
    return rows.map(([key]) => key);
  }

  client(): { readonly id: NodeId; readonly store: CoordinationStore } {
    const parts = this.clientParts();
    return { id: parts.transport.id, store: openStoreClient({ ...parts, random: this.random, onError: this.onError }) };
  }

  /** Disconnects a member or client from all members, or reconnects it if `isCut` is false. */
  cut(id: NodeId, isCut = true): void {
    for (const other of ids) {
      if (other === id) continue;
      if (isCut) this.network.disconnect(id, other);
      else this.network.connect(id, other);
    }
  }
}

import type { Journal, NodeId, Transport } from '../../../src/entries/core.ts';
import { RegisterNode, type RegisterNodeOptions } from '../../../src/entries/paxos.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { NodeCluster } from '../../support/log-cluster.ts';

/** The change functions used by the tests. */
export const changes = {
  add: (sum: number | null, by: number): number => (sum ?? 0) + by,
  /** Mutates the current value, which is allowed. */
  push(list: string[] | null, item: string): string[] {
    if (list === null) return [item];
    list.push(item);
    return list;
  },
  set: (_: unknown, value: unknown): unknown => value,
  refuse: (): never => {
    throw new Error('no');
  },
};

type Node = RegisterNode<typeof changes>;

/** The node options that a test may set. */
export type MemberOptions = Partial<Omit<RegisterNodeOptions<typeof changes>, 'transport' | 'clock'>>;

/** Three register nodes. */
class RegisterNodes extends NodeCluster<{ readonly node: Node; readonly transport: Transport }> {
  /** Per-node overrides: the maximum message size (`takes`) and node options. */
  readonly small = new Map<NodeId, { readonly takes: number; readonly options: MemberOptions }>();
  readonly #options: MemberOptions;

  constructor(options: MemberOptions) {
    super(['a', 'b', 'c'], 60_000);
    this.#options = options;
  }

  /** Opens a journal on the node's store. */
  journal(id: NodeId): MemoryJournal {
    return new MemoryJournal({ store: this.store(id) });
  }

  /** Starts or restarts a node. */
  async start(id: NodeId, journal: Journal = this.journal(id)): Promise<Node> {
    const small = this.small.get(id);
    if (small !== undefined) this.maxMessageBytes.set(id, small.takes);
    const options = { changes, ...this.connect(id), ...this.#options, ...small?.options, journal };
    const node = await RegisterNode.open<typeof changes>(options);
    this.running.set(id, { node, transport: options.transport });
    return node;
  }

  async startAll(): Promise<[Node, Node, Node]> {
    const nodes = await Promise.all(this.ids.map((id) => this.start(id)));
    await this.until('all take part', () => nodes.every((node) => node.status().admitted));
    return nodes as [Node, Node, Node];
  }
}

/** Creates a cluster that is closed when the test ends. A leaked timer fails the test. */
export function newCluster(options: MemberOptions = {}): RegisterNodes {
  return new RegisterNodes(options).stopAfterTest();
}

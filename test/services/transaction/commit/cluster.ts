import { messagePackCodec } from '../../../../src/entries/codec.ts';
import type { NodeId, Transport } from '../../../../src/entries/core.ts';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  CommitNode,
  type AnyCommitProtocol,
  type CommitNodeOptions,
  type Ending,
  type Participant,
  type Vote,
} from '../../../../src/entries/transaction/commit.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';

/** An in-memory participant that survives crashes of its node and records all calls. */
class Ledger implements Participant {
  readonly calls: string[] = [];
  readonly #prepared = new Set<string>();
  readonly committed = new Set<string>();
  vote: Vote = 'yes';
  /** The return value of `commit` and `abort`. */
  ending: Ending = undefined;

  prepare(transaction: string): Vote {
    this.calls.push(`prepare ${transaction}`);
    if (this.committed.has(transaction)) return 'no';
    if (this.vote === 'yes') this.#prepared.add(transaction);
    return this.vote;
  }

  commit(transaction: string): Ending {
    this.calls.push(`commit ${transaction}`);
    this.#prepared.delete(transaction);
    this.committed.add(transaction);
    return this.ending;
  }

  abort(transaction: string): Ending {
    this.calls.push(`abort ${transaction}`);
    this.#prepared.delete(transaction);
    return this.ending;
  }

  prepared(): string[] {
    return [...this.#prepared];
  }
}

/** Commit nodes that share a virtual clock. Their stored data survives crashes. */
export class Cluster {
  readonly clock = new VirtualClock();
  readonly network = new MemoryNetwork({ latencyMs: 1, clock: this.clock, codec: messagePackCodec() });
  readonly ledgers: Record<NodeId, Ledger> = {};
  readonly journals: Record<NodeId, MemoryJournal> = {};
  readonly #stores: Record<NodeId, MemoryStore> = {};
  readonly #transports = new Map<NodeId, Transport>();

  /** Opens a node, for the first time or again after {@link Cluster.crash}. */
  async open(id: NodeId, options: Partial<CommitNodeOptions> = {}): Promise<CommitNode> {
    const transport = this.network.transport(id);
    this.#transports.set(id, transport);
    const journal = (this.journals[id] = new MemoryJournal({ store: (this.#stores[id] ??= new MemoryStore()) }));
    const participant = (this.ledgers[id] ??= new Ledger());
    return CommitNode.open({ participant, ...options, transport, journal, clock: this.clock });
  }

  /** Stops a node, discarding its in-memory state. */
  async crash(node: CommitNode): Promise<void> {
    const { id } = node.status();
    await node.close();
    await this.disconnect(id);
  }

  /** Closes the transport of a node. */
  async disconnect(id: NodeId): Promise<void> {
    await this.#transports.get(id)!.close();
  }

  /** Empties the journal of a node that has crashed. */
  wipe(id: NodeId): void {
    delete this.#stores[id];
  }

  /** Advances the clock by `ms`, and returns the call's result, or `'open'` if it is still pending. */
  async within<Result>(ms: number, call: Promise<Result>): Promise<Result | 'open'> {
    let result: Result | 'open' = 'open';
    const settled = call.then((value) => (result = value));
    settled.catch(() => {});
    await this.clock.run(ms);
    if (result === 'open') return Promise.race([settled, Promise.resolve().then(() => 'open' as const)]);
    return result;
  }
}

/** Opens four nodes, and waits until they are connected. */
export async function openAll(protocol: AnyCommitProtocol) {
  const cluster = new Cluster();
  const open = (id: string) => cluster.open(id, { protocol });
  const [a, b, c, d] = await Promise.all([open('a'), open('b'), open('c'), open('d')]);
  await cluster.clock.run(100);
  return { cluster, open, a, b, c, d };
}

/**
 * Symmetry reduction for the model checker. A state is encoded as words: an interned id for each node, then the
 * network, the history and the counters.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Envelope, MachineModel } from './machine-model.ts';
import { createRename, type Rename } from './machine-symmetry.ts';
import type { Networks } from './network.ts';
import { normalizeEffects, type DeferredEffect } from './node-run.ts';
import type { NodeTable } from './node-table.ts';

/**
 * The maximum number of node id permutations (7!). With more, symmetry reduction would cost more time than it saves.
 */
const MAX_PERMUTATIONS = 5040;

/** One permutation of node ids, with its cached results by interned id. */
interface Permutation {
  readonly rename: Rename;
  /** For each node index, the index of the node that moves there. */
  readonly sources: readonly number[];
  readonly nodes: number[];
  readonly networks: number[];
  readonly histories: number[];
}

/**
 * Symmetry reduction: applies every permutation of the interchangeable node ids to an encoded state, so that states
 * that differ only in those ids can be merged. The renamed form of each node, network and history is cached per
 * permutation.
 */
export class NodePermutations<Message, Command, Output, Write, State, History> {
  readonly #model: MachineModel<Message, Command, Output, Write, State, History>;
  readonly #nodes: NodeTable<Message, Command, Output, Write, State, History>;
  readonly #networks: Networks;
  /** All permutations except the identity. */
  readonly #permutations: readonly Permutation[];
  readonly #nodeCount: number;
  #best: Uint32Array<ArrayBuffer>;
  #candidate: Uint32Array<ArrayBuffer>;

  constructor(
    model: MachineModel<Message, Command, Output, Write, State, History>,
    nodes: NodeTable<Message, Command, Output, Write, State, History>,
    networks: Networks,
    width: number,
  ) {
    this.#model = model;
    this.#nodes = nodes;
    this.#networks = networks;
    this.#nodeCount = model.nodes.length;
    this.#best = new Uint32Array(width);
    this.#candidate = new Uint32Array(width);
    const groups = model.symmetry!.groups.map((group) => group.map((id) => model.nodes.indexOf(id)));
    const orders = arrangements(groups, [model.nodes.map((_, nodeIndex) => nodeIndex)]);
    this.#permutations = orders.slice(1).map((sources) => ({
      rename: createRename(
        new Map(sources.map((source, nodeIndex) => [model.nodes[source]!, model.nodes[nodeIndex]!])),
      ),
      sources,
      nodes: [],
      networks: [],
      histories: [],
    }));
  }

  /** The number of permutations, excluding the identity. */
  get count(): number {
    return this.#permutations.length;
  }

  /**
   * Replaces a state with the representative of its symmetry class: its lexicographically smallest permutation.
   * Interned ids never change, so the result does not depend on the order of discovery.
   */
  canonicalize(words: Uint32Array): void {
    this.#best.set(words);
    for (let permutation = 0; permutation < this.#permutations.length; permutation++) {
      if (this.#permuteIntoCandidate(permutation, words, this.#best))
        [this.#best, this.#candidate] = [this.#candidate, this.#best];
    }
    words.set(this.#best);
  }

  /** Returns a copy of a state with one permutation applied. */
  permute(index: number, words: Uint32Array): Uint32Array<ArrayBuffer> {
    this.#permuteIntoCandidate(index, words, null);
    return this.#candidate.slice();
  }

  /** Writes the renamed state into `#candidate`. Returns false as soon as the result cannot be smaller than `bound`. */
  #permuteIntoCandidate(index: number, words: Uint32Array, bound: Uint32Array | null): boolean {
    const permutation = this.#permutations[index]!;
    let isLess = bound === null;
    for (let i = 0; i < words.length; i++) {
      const word = this.#permuteWord(permutation, words, i);
      if (!isLess && word > bound![i]!) return false;
      isLess ||= word < bound![i]!;
      this.#candidate[i] = word;
    }
    return isLess;
  }

  #permuteWord(permutation: Permutation, words: Uint32Array, i: number): number {
    const pastNodes = i - this.#nodeCount;
    if (pastNodes < 0) return this.#permuteNode(permutation, words[permutation.sources[i]!]!, permutation.sources[i]!);
    if (pastNodes === 0) return (permutation.networks[words[i]!] ??= this.#renameNetwork(permutation, words[i]!));
    if (pastNodes === 1) return (permutation.histories[words[i]!] ??= this.#renameHistory(permutation, words[i]!));
    return words[i]!;
  }

  #permuteNode(permutation: Permutation, node: number, nodeIndex: number): number {
    const key = node * this.#nodeCount + nodeIndex;
    return (permutation.nodes[key] ??= this.#renameNode(permutation, node, this.#model.nodes[nodeIndex]!));
  }

  /** Renames the ids in a node's state, its pending writes, and the effects that wait for those writes (`held`). */
  #renameNode({ rename }: Permutation, internedId: number, id: NodeId): number {
    const symmetry = this.#model.symmetry!;
    const rewrite = (state: State): State => symmetry.state?.(state, rename, id) ?? rename(state);
    const { state, durable, pending, held, ...counts } = this.#nodes.node(internedId);
    const writes = pending as readonly (readonly Write[])[];
    return this.#nodes.interner.id({
      ...counts,
      state: rewrite(state),
      durable: durable === null ? null : rewrite(durable),
      pending: writes.map((batch) => batch.map((write) => symmetry.write?.(write, rename, id) ?? rename(write))),
      held: normalizeEffects(
        this.#model,
        (held as readonly DeferredEffect<Message, Output>[]).map((effect) => this.#renameDeferred(effect, id, rename)),
      ),
    });
  }

  #renameDeferred(
    { after, event }: DeferredEffect<Message, Output>,
    id: NodeId,
    rename: Rename,
  ): DeferredEffect<Message, Output> {
    if (event.type === 'sent') {
      return { after, event: { ...event, envelope: this.#renameEnvelope(event.envelope, rename) } };
    }
    const output = this.#model.symmetry!.output?.(event.output, rename, id) ?? rename(event.output);
    return { after, event: { ...event, output } };
  }

  #renameEnvelope(envelope: Envelope<Message>, rename: Rename): Envelope<Message> {
    const { from, to, message } = envelope;
    const permuted = this.#model.symmetry!.message?.(message, rename, envelope) ?? rename(message);
    return { from: rename(from), to: rename(to), message: permuted };
  }

  #renameNetwork({ rename }: Permutation, network: number): number {
    let permuted = this.#networks.empty();
    for (const envelope of this.#networks.envelopes(network)) {
      const other = this.#renameEnvelope(this.#nodes.envelope(envelope), rename);
      permuted = this.#networks.with(permuted, this.#nodes.envelopeId(other));
    }
    return permuted;
  }

  #renameHistory({ rename }: Permutation, internedId: number): number {
    const { interner } = this.#nodes;
    const history = interner.value(internedId) as History;
    return interner.id(this.#model.symmetry!.history?.(history, rename) ?? rename(history));
  }
}

/** All combinations of the permutations of each group, with the identity first. */
function arrangements(
  groups: readonly (readonly number[])[],
  orders: readonly (readonly number[])[],
): readonly (readonly number[])[] {
  const [group, ...others] = groups;
  if (group === undefined) return orders;
  const all = permutations(group);
  if (all.length * orders.length > MAX_PERMUTATIONS) {
    throw new InvalidOptionError('symmetry.groups', groups, `groups with at most ${MAX_PERMUTATIONS} permutations`);
  }
  const arranged = orders.flatMap((order) => {
    return all.map((permuted) => order.map((source, nodeIndex) => permuted[group.indexOf(nodeIndex)] ?? source));
  });
  return arrangements(others, arranged);
}

function permutations(items: readonly number[]): readonly (readonly number[])[] {
  if (items.length > 7) throw new InvalidOptionError('symmetry.groups', items, 'groups of 7 nodes at most');
  if (items.length === 0) return [[]];
  return items.flatMap((item, i) => permutations(items.toSpliced(i, 1)).map((rest) => [item, ...rest]));
}

/**
 * Validates the groups of interchangeable nodes.
 *
 * @throws InvalidOptionError if a node is unknown or listed twice
 */
export function checkGroups(groups: readonly (readonly NodeId[])[], nodes: readonly NodeId[]): void {
  const members = groups.flat();
  if (new Set(members).size === members.length && members.every((id) => nodes.includes(id))) return;
  throw new InvalidOptionError(
    'symmetry.groups',
    members,
    'lists of ids from the option nodes, with no id listed twice',
  );
}

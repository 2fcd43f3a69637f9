/**
 * The model checker's representation of the messages in flight. Messages and whole network states are referred to by
 * numeric ids.
 */
import type { NetworkModel } from './machine-model.ts';
import { TupleTable } from './tuple-table.ts';

/**
 * Assigns an id to each distinct network state, which is the list of the ids of the messages in flight (envelopes). For
 * an unordered network the list is sorted, so that the send order does not create distinct states; with unlimited
 * duplication it also has no repeats. For an ordered network it is grouped by sender and receiver, in send order within
 * each group.
 */
export class Networks {
  readonly #ordered: boolean;
  /**
   * Whether duplication is unlimited. A per-run limit is tracked by the caller, since it is not part of a network
   * state.
   */
  readonly #isDuplicationUnlimited: boolean;
  /** Returns a number that identifies an envelope's sender and receiver. */
  readonly #pairOf: (envelope: number) => number;
  readonly #lists = new TupleTable();
  #scratch = new Uint32Array(64);

  constructor(options: NetworkModel, pairOf: (envelope: number) => number) {
    this.#ordered = options.ordered ?? false;
    this.#isDuplicationUnlimited = options.duplicating === true;
    this.#pairOf = pairOf;
  }

  /** The network without messages. */
  empty(): number {
    return this.#lists.add(this.#scratch, 0);
  }

  /** The number of messages in flight. */
  size(network: number): number {
    return this.#lists.length(network);
  }

  /** The envelopes in flight, including duplicates. */
  envelopes(network: number): Uint32Array {
    return this.#lists.get(network);
  }

  /** The distinct envelopes that may be delivered next. */
  deliverable(network: number): readonly number[] {
    const list = this.#lists.get(network);
    const differs = (envelope: number, i: number): boolean => {
      if (i === 0) return true;
      const before = list[i - 1]!;
      return this.#ordered ? this.#pairOf(before) !== this.#pairOf(envelope) : before !== envelope;
    };
    return Array.from(list).filter(differs);
  }

  /** Whether delivery is FIFO, in which case an ignored message is removed so that the next can arrive. */
  get ordered(): boolean {
    return this.#ordered;
  }

  /** The possible networks after an envelope is delivered. */
  afterDelivery(network: number, envelope: number): readonly number[] {
    if (!this.#isDuplicationUnlimited) return [this.without(network, envelope)];
    return this.#ordered ? [this.without(network, envelope), network] : [network];
  }

  /** Returns the network with one copy of an envelope removed. */
  without(network: number, envelope: number): number {
    const list = this.#lists.get(network);
    const index = list.indexOf(envelope);
    list.copyWithin(index, index + 1);
    return this.#lists.add(list, list.length - 1);
  }

  /** Returns the network with an envelope added. */
  with(network: number, envelope: number): number {
    const start = this.#lists.start(network);
    const length = this.#lists.length(network);
    if (this.#scratch.length < length + 1) this.#scratch = new Uint32Array(2 * length + 2);
    const { words } = this.#lists;
    let index = length;
    while (index > 0 && this.#goesBefore(envelope, words[start + index - 1]!)) index--;
    if (this.#isDuplicationUnlimited && !this.#ordered && index > 0 && words[start + index - 1] === envelope)
      return network;
    for (let i = 0; i < index; i++) this.#scratch[i] = words[start + i]!;
    this.#scratch[index] = envelope;
    for (let i = index; i < length; i++) this.#scratch[i + 1] = words[start + i]!;
    return this.#lists.add(this.#scratch, length + 1);
  }

  #goesBefore(added: number, existing: number): boolean {
    return this.#ordered ? this.#pairOf(added) < this.#pairOf(existing) : added < existing;
  }
}

import {
  addDots,
  copyContext,
  emptyContext,
  encodeContext,
  newestCount,
  type CausalContext,
} from '../../../base/clock/context.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { encodeDelta } from '../delta-codec.js';
import { common, isEmpty, without } from '../events.js';
import { RETIREMENTS } from '../retired.js';
import type { MergeStatement } from './messages.js';
import type { MergeNode } from './protocol.js';

/** Sends deltas to peers, each with the events that it comes after. */
export class OutgoingDeltas {
  readonly #node: MergeNode;
  /** The events that a peer has if it has the last published one of this run, and the number of that. */
  #published: { readonly causes: CausalContext; readonly count: number };

  constructor(node: MergeNode) {
    this.#node = node;
    this.#published = { causes: emptyContext(), count: newestCount(node.store.context, node.state.run) };
  }

  /** Tells all peers of the events that the program has just made. */
  publish(events: CausalContext): void {
    const message = this.messageOf(events, this.#takeCauses());
    for (const peer of this.#node.state.peers) this.#node.say(peer, message);
  }

  /** Says what became of events, as far as this replica has seen them. */
  tell(to: NodeId, events: CausalContext): void {
    const { context } = this.#node.store;
    if (!isEmpty(common(events, context))) this.#node.say(to, this.messageOf(events, context));
  }

  /** If not all fits, the message comes after its own events, so that the peer fetches them. */
  messageOf(events: CausalContext, causes: CausalContext): MergeStatement {
    const after = encodeContext(causes);
    const { delta, rest } = this.#node.store.pieceOf(events, this.#node.maxMessageBytes - after.length);
    if (isEmpty(rest)) return { type: 'delta', delta: encodeDelta(delta), rest: null, after };
    const all = encodeContext(this.#node.store.context);
    return { type: 'delta', delta: encodeDelta(delta), rest: encodeContext(rest), after: all };
  }

  /** What the changes of the program come after: its change before them, and what was merged since. */
  #takeCauses(): CausalContext {
    const { context } = this.#node.store;
    const { run } = this.#node.state;
    const before = this.#published;
    const after = without(context, before.causes);
    for (const own of [run, RETIREMENTS]) {
      delete after.vector[own];
      delete after.beyond[own];
    }
    addDots(after, run, 1, before.count);
    const count = newestCount(context, run);
    if (count > before.count) this.#published = { causes: copyContext(context), count };
    return after;
  }
}

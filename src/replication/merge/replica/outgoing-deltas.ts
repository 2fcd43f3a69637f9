import {
  addDots,
  copyContext,
  emptyContext,
  encodeContext,
  mergeContext,
  newestCount,
  type CausalContext,
} from '../../../clock/context.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { encodeDelta } from '../delta-codec.ts';
import { intersection, isEmpty } from '../events.ts';
import { RETIREMENTS } from '../retired.ts';
import type { MergeStatement } from './messages.ts';
import type { MergeNode } from './protocol.ts';

/**
 * Sends CRDT deltas to peers. Each message lists in `after` its causal dependencies: the writes (events) that the
 * receiver must merge first.
 */
export class OutgoingDeltas {
  readonly #node: MergeNode;
  /**
   * The sequence number of the last event that this process published, and the remote events that were merged since.
   * `state.run` is this process's actor id.
   */
  #lastPublished: { readonly causes: CausalContext; readonly count: number };

  constructor(node: MergeNode) {
    this.#node = node;
    this.#lastPublished = {
      causes: copyContext(node.store.context),
      count: newestCount(node.store.context, node.state.run),
    };
  }

  /** Records merged remote events as dependencies of the next local change. */
  recordMerged(events: CausalContext): void {
    mergeContext(this.#lastPublished.causes, events);
  }

  /** Sends new local events to all peers. */
  publish(events: CausalContext): void {
    const message = this.createMessage(events, this.#takeDependencies());
    for (const peer of this.#node.state.peers) this.#node.send(peer, message);
  }

  /** Answers an `ask` with a delta for the requested events that this replica has seen. */
  answer(to: NodeId, events: CausalContext): void {
    const { context } = this.#node.store;
    if (!isEmpty(intersection(events, context))) this.#node.send(to, this.createMessage(events, context));
  }

  /**
   * Builds a delta message. If the events do not all fit, the message depends on the whole local context, so that the
   * peer fetches them.
   */
  createMessage(events: CausalContext, dependencies: CausalContext): MergeStatement {
    const after = encodeContext(dependencies);
    const { store, maxMessageBytes, maxTransportBytes = maxMessageBytes } = this.#node;
    const { delta, rest } = store.pieceOf(events, Math.min(maxMessageBytes, maxTransportBytes - after.length));
    return {
      type: 'delta',
      delta: encodeDelta(delta),
      rest: null,
      after: isEmpty(rest) ? after : store.encodedContext,
    };
  }

  /**
   * The dependencies of a local change: the previous local change, and the events merged since. `RETIREMENTS` is a
   * reserved actor that counts garbage collections, and is left out.
   */
  #takeDependencies(): CausalContext {
    const { context } = this.#node.store;
    const { run } = this.#node.state;
    const previous = this.#lastPublished;
    const after = intersection(previous.causes, context);
    for (const actor of [run, RETIREMENTS]) {
      delete after.vector[actor];
      delete after.beyond[actor];
    }
    addDots(after, run, 1, previous.count);
    const count = newestCount(context, run);
    if (count > previous.count) this.#lastPublished = { causes: emptyContext(), count };
    return after;
  }
}

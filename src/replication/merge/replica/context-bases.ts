/*
 * A causal context names every run that has ever written, so it grows with each restart of a replica. To keep messages
 * small, a replica offers a large context to a peer as a base. Once the peer has confirmed that it holds the base, later
 * contexts travel as their difference from it.
 */
import { decodeContext, encodeContext, mergeContext } from '../../../clock/context.ts';
import { copyBytes, equalBytes } from '../../../core/bytes.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { isEmpty, without } from '../events.ts';
import { contextFieldOf, type MergeMessage } from './messages.ts';

/** Smaller contexts are always sent whole. */
const MIN_BASE_BYTES = 2048;

/** A base is replaced once its differences have cost this many times its own size. */
const MAX_COST_FACTOR = 4;

interface Base {
  readonly id: string;
  readonly bytes: Uint8Array;
  /** The last context that was converted, since an idle replica keeps sending the same one. */
  last?: { readonly whole: Uint8Array; readonly difference: Uint8Array };
}

interface OwnBase extends Base {
  isConfirmed: boolean;
  costBytes: number;
}

/** Shortens the contexts in outgoing messages, and restores those in incoming messages. */
export class ContextBases {
  readonly #run: NodeId;
  readonly #offered = new Map<NodeId, OwnBase>();
  readonly #held = new Map<NodeId, Base>();
  #offerCount = 0;

  constructor(run: NodeId) {
    this.#run = run;
  }

  /** Forgets the bases of all other replicas. */
  keepOnly(peers: readonly NodeId[]): void {
    for (const bases of [this.#offered, this.#held])
      for (const peer of bases.keys()) if (!peers.includes(peer)) bases.delete(peer);
  }

  /** Returns the message to send to a listed peer. */
  shorten(to: NodeId, original: MergeMessage): MergeMessage {
    const holdsBase = this.#held.get(to)?.id;
    const message = holdsBase === undefined ? original : { ...original, holdsBase };
    const field = contextFieldOf(message.type);
    const whole = field && (message as Partial<Record<typeof field, Uint8Array>>)[field];
    if (whole === undefined || whole.length < MIN_BASE_BYTES) return message;
    const base = this.#offered.get(to);
    const isWorn = base !== undefined && message.type === 'compare' && base.costBytes > MAX_COST_FACTOR * whole.length;
    const difference = base?.isConfirmed && !isWorn ? differenceFrom(base, whole) : undefined;
    if (difference !== undefined) {
      if (!equalBytes(whole, base!.bytes)) base!.costBytes += difference.length;
      return { ...message, [field!]: null, relative: { base: base!.id, difference } };
    }
    if (message.type !== 'compare') return message;
    const id = base?.bytes === whole ? base.id : `${this.#run} ${++this.#offerCount}`;
    this.#offered.set(to, { id, bytes: whole, isConfirmed: false, costBytes: 0 });
    return { ...message, offersBase: id };
  }

  /** Notes which base a peer holds. Returns `true` if it has lost a base, so that it may have dropped messages. */
  noteConfirmation(from: NodeId, { holdsBase }: MergeMessage): boolean {
    const base = this.#offered.get(from);
    if (base === undefined) return false;
    const wasConfirmed = base.isConfirmed;
    base.isConfirmed = holdsBase === base.id;
    return wasConfirmed && !base.isConfirmed;
  }

  /** Keeps the base that a listed peer offers, if any. Returns whether it did. */
  acceptOffer(from: NodeId, message: MergeMessage): boolean {
    if (message.type !== 'compare' || message.offersBase === undefined || message.relative !== undefined) return false;
    this.#held.set(from, { id: message.offersBase, bytes: copyBytes(message.context) });
    return true;
  }

  /** Returns the message with its whole context; `undefined` if its base is not here. @throws MalformedError */
  restore(from: NodeId, message: MergeMessage): MergeMessage | undefined {
    const { relative } = message;
    if (relative === undefined) return message;
    const base = this.#held.get(from);
    if (base?.id !== relative.base) return undefined;
    if (base.last === undefined || !equalBytes(base.last.difference, relative.difference)) {
      const context = decodeContext(base.bytes);
      mergeContext(context, decodeContext(relative.difference));
      base.last = { whole: encodeContext(context), difference: copyBytes(relative.difference) };
    }
    return { ...message, [contextFieldOf(message.type)!]: base.last.whole };
  }
}

/** `undefined` unless the context includes the base. */
function differenceFrom(base: Base, whole: Uint8Array): Uint8Array | undefined {
  if (base.last !== undefined && equalBytes(base.last.whole, whole)) return base.last.difference;
  const [context, baseContext] = [decodeContext(whole), decodeContext(base.bytes)];
  if (!isEmpty(without(baseContext, context))) return undefined;
  base.last = { whole, difference: encodeContext(without(context, baseContext)) };
  return base.last.difference;
}

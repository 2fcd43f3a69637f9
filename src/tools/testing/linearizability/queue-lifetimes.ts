/**
 * Derives from a queue's history when each value can have been enqueued and dequeued. The linearizability search uses
 * these bounds for pruning.
 */
import { NONE } from './candidates.ts';
import { canonicalText } from './canonical.ts';
import type { HindsightOperation } from './model.ts';

/** An operation on a queue. */
export type QueueInput = { readonly op: 'enqueue'; readonly value: unknown } | { readonly op: 'dequeue' };

/** What a `dequeue` took: `null` when the queue was empty. An `enqueue` returns nothing. */
export type QueueOutput = { readonly value: unknown } | null | undefined;

/** A queue operation to be linearized. */
export type QueueOperation = HindsightOperation<QueueInput, QueueOutput>;

/** The earliest and the latest time of an event. Both are `Infinity` if the event never happens. */
export interface Span {
  from: number;
  until: number;
}

/**
 * The time ranges in which a value can have entered and left the queue. Only for a value that is enqueued exactly once
 * and dequeued at most once.
 */
export interface ValueLifetime {
  /** When the value can be enqueued. The span ends at `Infinity` if the enqueue need not happen. */
  readonly enqueueSpan: Span;
  /** When the value can be dequeued. The span ends at `Infinity` if the dequeue need not happen. */
  readonly dequeueSpan: Span;
  /** The index of the enqueue operation. */
  readonly enqueueIndex: number;
  /** The index of the dequeue operation; {@link NONE} if it is unknown or absent. */
  readonly dequeueIndex: number;
  /** Whether some dequeue has this value as its output, even if that dequeue need not have happened. */
  readonly isSeen: boolean;
}

/** The indexes of the operations that enqueue and dequeue one value. */
export interface ValueOperations {
  readonly enqueues: number[];
  readonly dequeues: number[];
}

/** Groups enqueues and dequeues by the canonical string of their value. */
export function groupByValue(operations: readonly QueueOperation[]): Map<string, ValueOperations> {
  const byValue = new Map<string, ValueOperations>();
  const entryOf = (value: unknown): ValueOperations => {
    const text = canonicalText(value);
    return byValue.getOrInsertComputed(text, () => ({ enqueues: [], dequeues: [] }));
  };
  for (const [i, { input, output }] of operations.entries()) {
    if (input.op === 'enqueue') entryOf(input.value).enqueues.push(i);
    else if (output !== undefined && output !== null) entryOf(output.value).dequeues.push(i);
  }
  return byValue;
}

/**
 * Derives a value's lifetime from its own enqueue and its dequeue, if any.
 *
 * @param firstBlindCall - the call time of the first dequeue with an unknown result. That dequeue may have removed this
 *   value, unless another one certainly did
 */
export function lifetimeOf(
  { enqueues, dequeues }: ValueOperations,
  operations: readonly QueueOperation[],
  firstBlindCall: number,
): ValueLifetime {
  const enqueueSpan = spanOf(operations[enqueues[0]!]!);
  const dequeueSpan = dequeues.length === 0 ? { from: Infinity, until: Infinity } : spanOf(operations[dequeues[0]!]!);
  const isBlind = dequeueSpan.until === Infinity && firstBlindCall !== Infinity;
  if (isBlind) dequeueSpan.from = Math.min(dequeueSpan.from, firstBlindCall);
  return {
    enqueueSpan,
    dequeueSpan,
    enqueueIndex: enqueues[0]!,
    dequeueIndex: isBlind ? NONE : (dequeues[0] ?? NONE),
    isSeen: dequeues.length > 0,
  };
}

/** Models a dequeue that found the queue empty as a value that is enqueued and dequeued at the same instant. */
export function emptyDequeueLifetime(operation: number, operations: readonly QueueOperation[]): ValueLifetime {
  const span = spanOf(operations[operation]!);
  return { enqueueSpan: span, dequeueSpan: span, enqueueIndex: operation, dequeueIndex: operation, isSeen: true };
}

function spanOf({ calledAt, returnedAt }: QueueOperation): Span {
  return { from: calledAt, until: returnedAt };
}

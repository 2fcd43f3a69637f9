import { NONE } from './candidates.ts';
import { canonicalText } from './canonical.ts';
import type { Hindsight, SequentialModel } from './model.ts';
import {
  emptyDequeueLifetime,
  lifetimeOf,
  groupByValue,
  type ValueLifetime,
  type QueueInput,
  type QueueOperation,
  type QueueOutput,
} from './queue-lifetimes.ts';
import { sortLifetimes, mayBeEmptyBetween, narrowSpans, enqueueConstraints } from './queue-order.ts';
import type { QueueState } from './queue.ts';

type QueueModel = SequentialModel<QueueState, QueueInput, QueueOutput>;

/**
 * Builds the pruning hints ("hindsight") for the linearizability search of a FIFO queue, from the order in which values
 * were dequeued. Returns `null` if the history is certainly not linearizable.
 *
 * A dequeue whose result is unknown is called blind. It can only have removed a value that no other dequeue is known to
 * have removed. Values that no dequeue returned are interchangeable.
 *
 * A value's lifetime holds the time spans in which it can be enqueued and dequeued, and the index of
 * its dequeue.
 */
export function queueHindsight(
  operations: readonly QueueOperation[],
  step: QueueModel['step'],
): Hindsight<QueueState, QueueInput, QueueOutput> | null {
  const blindDequeues = operations.filter(isBlind);
  const firstBlindCall = blindDequeues.reduce((first, { calledAt }) => Math.min(first, calledAt), Infinity);
  const lifetimes = new Map<string, ValueLifetime>();
  const byValue = groupByValue(operations);
  for (const [text, { enqueues, dequeues }] of byValue) {
    const required = dequeues.filter((index) => operations[index]!.returnedAt !== Infinity);
    if (required.length > enqueues.length) return null;
    if (enqueues.length === 1 && dequeues.length <= 1)
      lifetimes.set(text, lifetimeOf({ enqueues, dequeues }, operations, firstBlindCall));
  }
  const values = [...lifetimes.values()];
  const emptyDequeues = emptyDequeuesOf(operations);
  if (!narrowSpans([...values, ...emptyDequeues])) return null;
  const ordered = sortLifetimes(values);
  const isAllKnown = blindDequeues.length === 0 && lifetimes.size === byValue.size;
  const mayOvertake = (later: ValueLifetime, earlier: ValueLifetime): boolean =>
    !isAllKnown || mayBeEmptyBetween(later, earlier, emptyDequeues);
  const valueInfos = describeValues(operations, lifetimes);
  return {
    step: pruningStep(step, (value) => valueInfos.get(value)!.lifetime, ordered, blindDequeues.length),
    key: (state) => state.map((value) => valueInfos.get(value)!.name).join(' '),
    windows: windowsOf([...values, ...emptyDequeues], operations),
    pairs: enqueueConstraints(ordered, mayOvertake),
    eager: new Set(
      values.flatMap(({ dequeueSpan, dequeueIndex }) =>
        dequeueSpan.until !== Infinity && dequeueIndex !== NONE ? [dequeueIndex] : [],
      ),
    ),
  };
}

function isBlind({ input, output }: Pick<QueueOperation, 'input' | 'output'>): boolean {
  return input.op === 'dequeue' && output === undefined;
}

function emptyDequeuesOf(operations: readonly QueueOperation[]): ValueLifetime[] {
  return operations.flatMap(({ input, output, returnedAt }, i) =>
    input.op === 'dequeue' && output === null && returnedAt !== Infinity ? [emptyDequeueLifetime(i, operations)] : [],
  );
}

function windowsOf(lifetimes: readonly ValueLifetime[], operations: readonly QueueOperation[]) {
  const windows = operations.map(({ calledAt, returnedAt }) => ({ calledAt, returnedAt }));
  for (const { enqueueSpan, enqueueIndex, dequeueSpan, dequeueIndex } of lifetimes) {
    windows[enqueueIndex] = { calledAt: enqueueSpan.from, returnedAt: enqueueSpan.until };
    if (dequeueIndex !== NONE) windows[dequeueIndex] = { calledAt: dequeueSpan.from, returnedAt: dequeueSpan.until };
  }
  return windows;
}

/** A value's name in state keys, and its lifetime, if known. */
interface ValueInfo {
  readonly name: string | number;
  readonly lifetime: ValueLifetime | undefined;
}

/**
 * Describes every value that may be in the queue. Equal values share a name, and so do all values that no dequeue
 * returned.
 */
function describeValues(
  operations: readonly QueueOperation[],
  lifetimes: ReadonlyMap<string, ValueLifetime>,
): ReadonlyMap<unknown, ValueInfo> {
  const valueInfos = new Map<unknown, ValueInfo>();
  const names = new Map<string, number>();
  for (const { input } of operations) {
    if (input.op !== 'enqueue' || valueInfos.has(input.value)) continue;
    const text = canonicalText(input.value);
    const lifetime = lifetimes.get(text);
    if (!names.has(text)) names.set(text, names.size);
    valueInfos.set(input.value, { name: lifetime?.isSeen === false ? '*' : names.get(text)!, lifetime });
  }
  return valueInfos;
}

/**
 * Wraps `step` so that it also rejects:
 *
 * - an enqueue that need not have happened;
 * - an enqueue behind a value that comes later in `ordered`;
 * - an enqueue of a value that must be dequeued, behind more unobserved values than there are blind dequeues;
 * - a blind dequeue of a value that another dequeue returned.
 *
 * No rule may distinguish interchangeable values, because one state represents them all.
 */
function pruningStep(
  step: QueueModel['step'],
  lifetimeOfValue: (value: unknown) => ValueLifetime | undefined,
  ordered: readonly ValueLifetime[],
  blindCount: number,
): Hindsight<QueueState, QueueInput, QueueOutput>['step'] {
  const ranks = new Map(ordered.map((lifetime, rank) => [lifetime, rank]));
  const isOutOfOrder = (tail: ValueLifetime | undefined, lifetime: ValueLifetime): boolean =>
    tail !== undefined &&
    tail.dequeueIndex !== NONE &&
    lifetime.dequeueIndex !== NONE &&
    ranks.get(tail)! > ranks.get(lifetime)!;
  const mayEnqueue = (state: QueueState, lifetime: ValueLifetime): boolean => {
    if (lifetime.enqueueSpan.until === Infinity) return false; // omitting this enqueue is equally valid
    if (state.length > 0 && isOutOfOrder(lifetimeOfValue(state.at(-1)), lifetime)) return false;
    return (
      lifetime.dequeueSpan.until === Infinity ||
      state.filter((value) => lifetimeOfValue(value)?.isSeen === false).length <= blindCount
    );
  };
  return (state, operation) => {
    const { input, output } = operation;
    if (input.op === 'enqueue') {
      const lifetime = lifetimeOfValue(input.value);
      if (lifetime !== undefined && !mayEnqueue(state, lifetime)) return null;
    } else if (isBlind(operation) && state.length > 0) {
      const lifetime = lifetimeOfValue(state[0]);
      if (lifetime !== undefined && lifetime.dequeueIndex !== NONE) return null;
    }
    return step(state, input, output);
  };
}

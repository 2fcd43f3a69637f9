import { canonicalText, isSame } from './canonical.ts';
import { acceptAny, hasField, validateByOp, expectOutput } from './validation.ts';
import type { SequentialModel } from './model.ts';
import type { QueueInput, QueueOutput } from './queue-lifetimes.ts';
import { queueHindsight } from './queue-hindsight.ts';

/** The values in a queue, oldest first. */
export type QueueState = readonly unknown[];

/**
 * The model of a FIFO queue. A `dequeue` with an unknown outcome may have removed the head. The check is fast if no
 * value is enqueued twice. Long queues with equal values are the slowest case of the built-in models.
 *
 * Queues that repeatedly receive the same few values are hard to check. With four values and five callers, about one
 * history in three ends as `unknown`.
 */
export function queueModel(): SequentialModel<QueueState, QueueInput, QueueOutput> {
  return {
    init: () => [],
    step,
    key: canonicalText,
    isRead: ({ op }, output) => op === 'dequeue' && output === null,
    mistake: validateOperation,
    hindsight: (operations) => queueHindsight(operations, step),
  };
}

/** Checks the shape of an operation's input and output. The model exposes it as `mistake`. */
const validateOperation = validateByOp("'enqueue' or 'dequeue'", {
  enqueue: acceptAny,
  dequeue: expectOutput('{ value }, or null when the queue was empty', (output) => {
    return output === null || hasField(output, 'value');
  }),
});

function step(state: QueueState, input: QueueInput, output: QueueOutput): QueueState | null {
  if (input.op === 'enqueue') return [...state, input.value];
  if (state.length === 0) return output === undefined || output === null ? state : null;
  if (output === null || (output !== undefined && !isSame(output.value, state[0]))) return null;
  return state.slice(1);
}

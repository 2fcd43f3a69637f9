import { NONE, type Interval } from './candidates.ts';
import { canonicalText } from './canonical.ts';
import type { Step } from './states.ts';

/**
 * Finds identical operations, so that the linearizability search need not try them in every order. Maps each operation
 * to its twin, or to {@link NONE}. The twin is the previous operation with the same input and output, by return time
 * (or by call time, if both outcomes are unknown).
 *
 * When either could come next, the search tries only the twin, since swapping the two keeps an order valid. So n
 * identical operations have one order instead of n!, and n with unknown outcomes have n + 1 options instead of 2^n.
 */
export function findTwins(
  operations: readonly Step<unknown, unknown>[],
  windows: readonly Interval[],
): Int32Array<ArrayBuffer> {
  const twins = new Int32Array(operations.length).fill(NONE);
  const latestByKey = new Map<unknown, number>();
  for (const operation of inOrderOfReturn(windows)) {
    const key = keyOf(operations[operation]!);
    twins[operation] = latestByKey.get(key) ?? NONE;
    latestByKey.set(key, operation);
  }
  return twins;
}

function inOrderOfReturn(windows: readonly Interval[]): number[] {
  const compare = (a: number, b: number): number => {
    const [one, other] = [windows[a]!, windows[b]!];
    // Test for equality first, because Infinity - Infinity is NaN.
    const byReturn = one.returnedAt === other.returnedAt ? 0 : one.returnedAt - other.returnedAt;
    return byReturn || one.calledAt - other.calledAt || a - b;
  };
  return Array.from(windows.keys()).sort(compare);
}

/** A key that is equal for identical operations. Values that are not plain data are compared by identity. */
function keyOf(operation: Step<unknown, unknown>): unknown {
  const { input, output } = operation;
  try {
    return canonicalText([input, output]);
  } catch {
    return output === undefined ? input : operation;
  }
}

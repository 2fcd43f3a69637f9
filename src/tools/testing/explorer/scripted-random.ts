import type { RandomState } from '../../../base/core/random.js';

/** The inverse of 9 modulo 2^32. */
const INVERSE_OF_9 = 0x38e3_8e39;

/** The normalized generator state of an idle machine, which retains nothing of earlier draws. */
export const IDLE_RANDOM: Readonly<RandomState> = { a: 0, b: 0, c: 0, d: 0 };

/**
 * Builds an sfc32 state whose first two draws are `first` and `second`, both in [0, 1). sfc32 returns a + b + d. With b
 * = 0, it then sets a = 0, b = 9c and d = d + 1. So a is the first draw, and c follows from the second.
 */
export function scriptedRandom(first: number, second: number): RandomState {
  const [one, two] = [toUint32(first), toUint32(second)];
  return { a: one, b: 0, c: Math.imul(two - 1, INVERSE_OF_9) >>> 0, d: 0 };
}

/** How many numbers were drawn from a {@link scriptedRandom}. */
export function drawsTaken(state: RandomState): number {
  return state.d;
}

function toUint32(value: number): number {
  return Math.floor(value * 0x1_0000_0000) >>> 0;
}

import type { RandomState } from '../../../core/random.ts';

/** The inverse of 9 modulo 2^32. */
const INVERSE_OF_9 = 0x38e3_8e39;

/**
 * The constant generator state that machines get between steps, so that past random draws do not make otherwise equal
 * states differ.
 */
export const IDLE_RANDOM: Readonly<RandomState> = { a: 0, b: 0, c: 0, d: 0 };

/**
 * Builds a state of the sfc32 random generator whose first two outputs are `first` and `second`, both in [0, 1). This
 * lets the explorer choose a machine's random numbers.
 *
 * sfc32 returns a + b + d, so with b = d = 0 the first output is a. It then sets a = 0, b = 9c and d = 1, so the second
 * output is 9c + 1, which is solved for c.
 */
export function scriptedRandom(first: number, second: number): RandomState {
  const [firstOutput, secondOutput] = [toUint32(first), toUint32(second)];
  return { a: firstOutput, b: 0, c: Math.imul(secondOutput - 1, INVERSE_OF_9) >>> 0, d: 0 };
}

/** How many numbers were drawn from a {@link scriptedRandom}. */
export function drawsTaken(state: RandomState): number {
  return state.d;
}

function toUint32(value: number): number {
  return Math.floor(value * 0x1_0000_0000) >>> 0;
}

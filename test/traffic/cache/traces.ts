import { seededRandom } from 'quorate/core';

/** Draws of keys by Zipf's law with exponent 1: key k comes 1 / (k + 1) times as often as key 0. */
export function zipfTrace(length = 200_000, keys = 10_000): readonly number[] {
  const sums: number[] = [];
  for (let k = 0, sum = 0; k < keys; k++) sums.push((sum += 1 / (k + 1)));
  const random = seededRandom(1);
  return Array.from({ length }, () => {
    const target = random() * sums[keys - 1]!;
    let [low, high] = [0, keys - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sums[middle]! > target) high = middle;
      else low = middle + 1;
    }
    return low;
  });
}

/** The same, where every second request is for a key that never comes again. */
export function oneTimersTrace(): readonly number[] {
  return zipfTrace(100_000).flatMap((key, i) => [key, 10_000 + i]);
}

/** Keys that come one after the other, again and again. */
export function loopTrace(length = 200_000, keys = 101): readonly number[] {
  return Array.from({ length }, (_, i) => i % keys);
}

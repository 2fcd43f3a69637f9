import { seededRandom } from 'quorate/core';

/** Generates Zipf-distributed keys with exponent 1: key k occurs 1 / (k + 1) times as often as key 0. */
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

/** A Zipf trace in which every second request is for a one-off key. */
export function oneTimersTrace(): readonly number[] {
  return zipfTrace(100_000).flatMap((key, i) => [key, 10_000 + i]);
}

/** A trace that cycles through the keys in order. */
export function loopTrace(length = 200_000, keys = 101): readonly number[] {
  return Array.from({ length }, (_, i) => i % keys);
}

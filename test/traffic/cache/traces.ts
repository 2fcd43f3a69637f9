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

/** `online` clients poll in nearly fixed turns. Each leaves after `polls` requests, and a new client takes its place. */
export function sessionsTrace(length = 200_000, online = 900, polls = 5): readonly number[] {
  const random = seededRandom(1);
  const counts = Array.from({ length: online }, (_, slot) => slot % polls);
  return Array.from({ length }, (_, i) => {
    const slot = (i + Math.floor((random() * online) / 5)) % online;
    return slot + online * Math.floor(counts[slot]!++ / polls);
  });
}

/** A Zipf trace in which the newest keys are the most popular. A new key appears every `period` requests. */
export function latestTrace(length = 200_000, keys = 10_000, period = 20): readonly number[] {
  return zipfTrace(length, keys).map((age, i) => Math.floor(i / period) - age);
}

/** Uniform requests for `width` consecutive keys, which advance by one every `period` requests. */
export function windowTrace(length = 200_000, width = 800, period = 10): readonly number[] {
  const random = seededRandom(1);
  return Array.from({ length }, (_, i) => Math.floor(i / period + random() * width));
}

/** Each key is requested twice, with `distance` new keys in between. */
export function twiceTrace(length: number, distance: number): readonly number[] {
  return Array.from({ length }, (_, i) => (i >> 1) - (i % 2) * distance);
}

import type { ConsistentHash } from 'quorate/hashing';

/** Zero-padded node names, which sort in numeric order. */
export const names = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `node-${String(i).padStart(4, '0')}`);

/**
 * Returns the fractions of keys that two hashes place differently. `needed` keys move from a removed node or to an
 * added node; `extra` keys move between nodes that are in both hashes.
 */
export function movedKeys(
  first: ConsistentHash,
  second: ConsistentHash,
  count = 20_000,
): { readonly needed: number; readonly extra: number } {
  const [before, after] = [new Set(first.nodes), new Set(second.nodes)];
  let needed = 0;
  let extra = 0;
  for (let i = 0; i < count; i++) {
    const [from, to] = [first.get(`key-${i}`)!, second.get(`key-${i}`)!];
    if (from === to) continue;
    if (after.has(from) && before.has(to)) extra++;
    else needed++;
  }
  return { needed: needed / count, extra: extra / count };
}

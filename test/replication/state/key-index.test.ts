import { expect, it, vi } from 'vitest';
import { KeyIndex } from '../../../src/replication/state/collections/key-index.ts';

/** Returns every `Map` created during `run`. */
function mapsOf(run: () => void): Map<unknown, unknown>[] {
  const maps: Map<unknown, unknown>[] = [];
  vi.stubGlobal(
    'Map',
    class extends Map<unknown, unknown> {
      constructor() {
        super();
        maps.push(this);
      }
    },
  );
  try {
    run();
  } finally {
    vi.unstubAllGlobals();
  }
  return maps;
}

it.each<[string, (i: number) => string | number]>([
  ['texts', (i) => `user/${i}`],
  ['numbers', (i) => i],
])('`KeyIndex` shards have staggered sizes, so that few resize at once: %s', (_, keyOf) => {
  const index = new KeyIndex<string | number, object>();
  const parts = mapsOf(() => {
    for (let i = 0; i < 100_000; i++) index.set(keyOf(i), {});
  });
  const alike = parts.map(({ size }) => parts.filter((other) => other.size >= size && other.size < 1.05 * size).length);
  expect(parts).toHaveLength(256);
  expect(Math.max(...alike)).toBeLessThan(parts.length / 4);
});

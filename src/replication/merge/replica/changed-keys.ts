import type { Key } from '../../../core/key.ts';
import type { MergeShape } from '../state.ts';
import { pathOf, type Entry } from '../store.ts';

/** The values that another replica changed, as a listener of `onRemoteChange` gets them. */
export interface MergeChange {
  /**
   * The values that were written or deleted, each once. A value is named by its name in the shape, followed by its keys
   * in maps and its element in a set: `['prices', 'apple']`. A listed value may be the same as before.
   */
  readonly keys: readonly (readonly Key[])[];
}

/** Describes the entries that a merge has added or removed. The keys are computed when they are first read. */
export function changeOf(shape: MergeShape, entries: readonly Entry[]): MergeChange {
  let keys: MergeChange['keys'] | undefined;
  return {
    get keys() {
      return (keys ??= keysOf(shape, entries));
    },
  };
}

function keysOf(shape: MergeShape, entries: readonly Entry[]): Key[][] {
  const found = new Map<string, Key[]>();
  for (const { place } of entries) {
    const path = pathOf(place);
    if (typeof path[0] !== 'string' || !Object.hasOwn(shape, path[0])) continue;
    const keys = path.slice(0, 1 + (shape[path[0]]!.keyDepth ?? 0));
    found.set(JSON.stringify(keys), keys);
  }
  return [...found.values()];
}

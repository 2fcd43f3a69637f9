/** Deletes the entries that were inserted first, until at most `maxSize` are left. */
export function evictOldest<Key>(map: Map<Key, unknown> | Set<Key>, maxSize: number): void {
  while (map.size > maxSize) map.delete(map.keys().next().value!);
}

/**
 * Returns a lower bound on a value's encoded size: the total length of its strings, plus `bytesPerField` for each
 * primitive value. Stops counting above `maxBytes`.
 */
export function minBytesOf(value: unknown, maxBytes: number, bytesPerField = 0): number {
  if (typeof value === 'string') return bytesPerField + value.length;
  if (typeof value !== 'object' || value === null) return bytesPerField;
  let bytes = 0;
  for (const part of Array.isArray(value) ? value : Object.values(value)) {
    bytes += minBytesOf(part, maxBytes, bytesPerField);
    if (bytes > maxBytes) break;
  }
  return bytes;
}

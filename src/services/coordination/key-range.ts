/** A range of keys: from the first key, inclusive, to the second key, exclusive. */
export type KeyRange = readonly [string, string];

/** After all keys: none has so many bytes. */
const END = '\u{10ffff}'.repeat(257);

/** The keys that begin with a prefix, in the order of code points. */
export function rangeOf(prefix: string): KeyRange {
  const points = Array.from(prefix);
  while (points.length > 0) {
    const last = points.pop()!.codePointAt(0)!;
    if (last === 0xd7ff) return [prefix, `${points.join('')}\ue000`]; // halves of pairs are no characters
    if (last < 0x10ffff) return [prefix, points.join('') + String.fromCodePoint(last + 1)];
  }
  return [prefix, END];
}

/** A range of keys: from the first key, inclusive, to the second key, exclusive. */
export type KeyRange = readonly [string, string];

/** An upper bound for all keys: the highest code point, repeated beyond the maximum key length. */
const END = /* @__PURE__ */ '\u{10ffff}'.repeat(257);

/** Returns the range of keys with a prefix, in code point order. */
export function rangeOf(prefix: string): KeyRange {
  const codePoints = Array.from(prefix);
  while (codePoints.length > 0) {
    const last = codePoints.pop()!.codePointAt(0)!;
    if (last === 0xd7ff) return [prefix, `${codePoints.join('')}\ue000`]; // skip the surrogate range
    if (last < 0x10ffff) return [prefix, codePoints.join('') + String.fromCodePoint(last + 1)];
  }
  return [prefix, END];
}

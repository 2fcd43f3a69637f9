import * as fc from 'fast-check';

/**
 * A unit for `fc.string`: any code point except surrogates. Equivalent to the `binary` unit, for which fast-check takes
 * over a second to build a table.
 */
export const codePoint = fc.nat(0x10ffff - 0x800).map((n) => String.fromCodePoint(n < 0xd800 ? n : n + 0x800));

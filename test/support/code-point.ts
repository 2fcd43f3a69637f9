import fc from 'fast-check';

/**
 * A unit for `fc.string`: any code point but surrogates, as `binary` has them. For that name fast-check makes a table of all of
 * them first, which takes more than a second.
 */
export const codePoint = fc.nat(0x10ffff - 0x800).map((n) => String.fromCodePoint(n < 0xd800 ? n : n + 0x800));

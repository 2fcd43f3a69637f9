/**
 * Detects lone surrogates (unpaired halves of UTF-16 pairs) in the values of RPC calls. UTF-8 cannot represent them, so
 * MessagePack may silently replace them.
 */
import { pathTo } from '../../base/codec/encode-error.ts';
import { messagePackCodec } from '../../base/codec/messagepack.ts';
import { losesSurrogate } from '../../base/codec/utf8.ts';
import type { Codec } from '../../base/core/codec.ts';
import { warnOnce } from '../../base/core/report.ts';

/** The message for a string that cannot be encoded as UTF-8. */
export const LONE_SURROGATE = 'has a lone surrogate; cut strings between characters, or use toWellFormed()';

/** MessagePack's default nesting limit. */
const MAX_DEPTH = 64;

/** Warns if a value contains a lone surrogate that MessagePack would replace, and returns the value. */
export function checkSurrogates(value: unknown): unknown {
  const keys = findSurrogate(value, MAX_DEPTH);
  if (keys === undefined || keys.length === MAX_DEPTH) return value; // leave excessive nesting for the codec to reject
  warnOnce(
    LONE_SURROGATE,
    'not-encodable',
    () => `${keys.reduce<string>(pathTo, '') || 'the value'} ${LONE_SURROGATE}`,
  );
  return value;
}

/**
 * Returns the key path to the first string with a lone surrogate, or to the depth limit. Allocates nothing for a valid
 * value.
 */
function findSurrogate(value: unknown, depthLeft: number): (string | number)[] | undefined {
  if (typeof value === 'string') return losesSurrogate(value) ? [] : undefined;
  if (typeof value !== 'object' || value === null) return undefined;
  if (depthLeft === 0) return [];
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const keys = findSurrogate(value[i], depthLeft - 1);
      if (keys !== undefined) return [i, ...keys];
    }
  } else if (!ArrayBuffer.isView(value)) {
    for (const key in value) {
      if (losesSurrogate(key)) return [];
      const keys = findSurrogate((value as Record<string, unknown>)[key], depthLeft - 1);
      if (keys !== undefined) return [key, ...keys];
    }
  }
  return undefined;
}

const plain = /* @__PURE__ */ messagePackCodec();

/** MessagePack for the values of calls. */
export const messagePack: Codec = {
  encode: (value) => plain.encode(checkSurrogates(value)),
  decode: (bytes) => plain.decode(bytes),
};

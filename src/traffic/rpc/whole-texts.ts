import { pathTo } from '../../base/codec/encode-error.js';
import { messagePackCodec } from '../../base/codec/messagepack.js';
import { losesSurrogate } from '../../base/codec/utf8.js';
import type { Codec } from '../../base/core/codec.js';
import { warnOnce } from '../../base/core/report.js';

/** What is wrong with a text that UTF-8 cannot hold. */
export const LONE_SURROGATE = 'has a lone surrogate; cut strings between characters, or use toWellFormed()';

/** As deep as MessagePack goes by default. */
const MAX_DEPTH = 64;

/**
 * Warns of a text that MessagePack changes, and returns the value.
 */
export function checkTexts(value: unknown): unknown {
  const keys = search(value, MAX_DEPTH);
  if (keys === undefined || keys.length === MAX_DEPTH) return value; // the codec judges what is too deep
  warnOnce(
    LONE_SURROGATE,
    'not-encodable',
    () => `${keys.reduce<string>(pathTo, '') || 'the value'} ${LONE_SURROGATE}`,
  );
  return value;
}

/** The keys that lead to the first such text, or to the limit of depth. Allocates nothing for a good value. */
function search(value: unknown, depthLeft: number): (string | number)[] | undefined {
  if (typeof value === 'string') return losesSurrogate(value) ? [] : undefined;
  if (typeof value !== 'object' || value === null) return undefined;
  if (depthLeft === 0) return [];
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const keys = search(value[i], depthLeft - 1);
      if (keys !== undefined) return [i, ...keys];
    }
  } else if (!ArrayBuffer.isView(value)) {
    for (const key in value) {
      if (losesSurrogate(key)) return [];
      const keys = search((value as Record<string, unknown>)[key], depthLeft - 1);
      if (keys !== undefined) return [key, ...keys];
    }
  }
  return undefined;
}

const plain = /* @__PURE__ */ messagePackCodec();

/** MessagePack for the values of calls. */
export const messagePack: Codec = {
  encode: (value) => plain.encode(checkTexts(value)),
  decode: (bytes) => plain.decode(bytes),
};

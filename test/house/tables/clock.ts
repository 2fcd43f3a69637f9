import type { Tables } from '../table.js';

export default {
  'quorate/clock': {
    plain: `addDots compareHybridTimestamps compareLamportTimestamps compareVectors copyContext decodeContext
      decodeHybridTimestamp decodeVector dottedValues dottedVector emptyContext encodeContext encodeHybridTimestamp
      encodeVector hasDot incrementVector isCausalContext isDottedVersions isHybridTimestamp isVersionVector
      mergeContext mergeDotted mergeVectors newestCount pruneVector writeDotted`,
    rows: {},
  },
  'quorate/clock/broadcast': {
    plain: `initialState parseMessage`,
    rows: {},
  },
} satisfies Tables;

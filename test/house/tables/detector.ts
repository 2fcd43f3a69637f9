import type { Tables } from '../table.js';

export default {
  'quorate/detector': {
    plain: `UnattainableQualityError configureNfdE configureNfdS empiricalDelay exponentialDelay`,
    rows: {},
  },
  'quorate/detector/heartbeats': {
    plain: `MAX_METADATA_CHARACTERS MAX_METADATA_ENTRIES parseMessage`,
    rows: {},
  },
} satisfies Tables;

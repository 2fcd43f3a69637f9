import type { Tables } from '../table.js';

export default {
  'quorate/membership': {
    plain: `MAX_METADATA_BYTES MAX_METADATA_ENTRIES memberHealth packMessage parseMessage presets`,
    rows: {},
  },
  'quorate/membership/node': {
    plain: ``,
    rows: {},
  },
} satisfies Tables;

import type { Tables } from '../table.js';

export default {
  'quorate/state': {
    plain: `counter defineState map orderedMap queue`,
    rows: {},
  },
  'quorate/state/node': {
    plain: ``,
    rows: {},
  },
} satisfies Tables;

import type { Tables } from '../table.js';

export default {
  'quorate/merge/replica': {
    plain: ``,
    rows: {},
  },
  'quorate/merge/ranges': {
    plain: `RangeSet`,
    rows: {},
  },
  'quorate/merge': {
    plain: `counter document growingCounter map multiRegister register set`,
    rows: {},
  },
} satisfies Tables;

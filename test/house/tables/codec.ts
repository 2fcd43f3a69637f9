import type { Tables } from '../table.js';

export default {
  'quorate/codec': {
    plain: `ByteReader ByteWriter NotEncodableError`,
    rows: {},
  },
} satisfies Tables;

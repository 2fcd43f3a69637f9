import { messagePackCodec } from '../../../src/codec/index.js';
import type { Tables } from '../table.js';

export default {
  'quorate/codec': {
    plain: `ByteReader ByteWriter NotEncodableError`,
    rows: { messagePackCodec: { make: (more) => messagePackCodec(more) } },
  },
} satisfies Tables;

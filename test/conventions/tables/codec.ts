import { messagePackCodec } from '../../../src/entries/codec.js';
import type { Tables } from '../table.js';

export default {
  'quorate/codec': {
    plain: `ByteReader ByteWriter NotEncodableError`,
    rows: { messagePackCodec: { make: (more) => messagePackCodec(more) } },
  },
} satisfies Tables;

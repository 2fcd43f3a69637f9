import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/codec': {
    plain: `ByteReader ByteWriter NotEncodableError`,
    rows: { messagePackCodec: { make: (more) => messagePackCodec(more) } },
  },
} satisfies Tables;

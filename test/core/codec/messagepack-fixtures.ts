import { messagePackCodec } from '../../../src/entries/codec.ts';

export const codec = messagePackCodec();

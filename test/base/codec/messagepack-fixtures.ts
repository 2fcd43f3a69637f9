import { messagePackCodec } from '../../../src/entries/codec.js';

export const codec = messagePackCodec();

import { messagePackCodec } from 'quorate/codec';
import type { Mistakes } from '../mistake.js';

const cut = (length: number): string => '😀'.repeat(length).slice(0, length);
const codec = messagePackCodec();

export default {
  'a string that is cut inside a character': [
    ['is short', () => codec.decode(codec.encode(cut(49))), { gives: cut(49) }],
    ['is long', () => codec.encode(cut(51)), { warns: 'lone surrogate' }],
  ],
} satisfies Mistakes;

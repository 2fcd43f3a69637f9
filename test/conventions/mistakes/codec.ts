import { messagePackCodec } from 'quorate/codec';
import type { Mistakes } from '../mistake.ts';

const truncatedEmoji = (length: number): string => '😀'.repeat(length).slice(0, length);
const codec = messagePackCodec();

export default {
  'a string that is cut inside a character': [
    ['is short', () => codec.decode(codec.encode(truncatedEmoji(49))), { gives: truncatedEmoji(49) }],
    ['is long', () => codec.encode(truncatedEmoji(51)), { refused: 'lone surrogate' }],
  ],
} satisfies Mistakes;

import { expect, it } from 'vitest';
import { checkLabel, encode } from '../../../src/services/engine-client/strings.ts';

it.each([
  ['a', 255],
  ['é', 127],
  ['€', 85],
  ['😀', 63],
])('size limits count UTF-8 bytes: the character %s may repeat %i times in a 255-byte key', (char, count) => {
  const text = char.repeat(count);
  expect(checkLabel('key', text)).toBe(text);
  expect(() => checkLabel('key', text + char)).toThrow('255 bytes');
  expect(encode('the input', text, 257)).toBe(`"${text}"`);
  expect(() => encode('the input', text + char, 257)).toThrow('the limit is 257');
});

import { expect, it } from 'vitest';
import { checksumOf } from '../../../src/services/transaction/checksum.ts';

it('a stored checksum is the length in characters and the CRC-32 of the UTF-8 bytes', () => {
  expect(['123456789', 'café'].map(checksumOf)).toEqual(['9:3421780262', '4:2561491637']);
});

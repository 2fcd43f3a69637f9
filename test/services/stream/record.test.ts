import { expect, it } from 'vitest';
import { unescapeValues } from '../../../src/services/stream/bytes.ts';
import { checkHeaders, toNewRecord, toRecord } from '../../../src/services/stream/record.ts';
import { recordOf } from './samples.ts';

it('record validation treats a `null` key as no key', () => {
  expect(toNewRecord({ key: null, data: 1 }, () => 'id').key).toBeNull();
});

it.each(['a\0b', '\ud800'])('record validation refuses the header value %j', (value) => {
  expect(() => checkHeaders({ h: value })).toThrow('headers.h');
});

it('record validation accepts headers up to 8 KiB, including overhead', () => {
  const h = 'x'.repeat(8192 - 41);
  expect(checkHeaders({ h })).toEqual({ h });
  expect(() => checkHeaders({ h: `${h}x` })).toThrow('8193 bytes');
});

it('the error for a record with invalid JSON includes the position to resume from', () => {
  const stored = { ...recordOf('1'), data: '{', offset: 6, time: 0, version: null };
  expect(() => toRecord(stored, 2, 'i:2.')).toThrow('read from position i:2.7');
});

it('a header value that only looks like escaped bytes is read as text', () => {
  expect(unescapeValues('base64:not valid!')).toEqual(['base64:not valid!']);
});

import { beforeEach, expect, it } from 'vitest';
import { resetByteCount, warnOnToString } from '../../../src/base/codec/not-a-buffer.ts';
import { resetWarnings } from '../../../src/base/core/report.ts';
import { catchWarnings } from '../../support/warnings.ts';

beforeEach(() => {
  resetByteCount();
  resetWarnings();
});

it('bytes equal plain bytes, and their `toString` returns the same text with one warning', () => {
  const warnings = catchWarnings();
  const bytes = warnOnToString(Uint8Array.of(104, 105));
  expect(bytes).toStrictEqual(Uint8Array.of(104, 105));
  expect([JSON.stringify(bytes), warnings]).toEqual(['{"0":104,"1":105}', []]);
  expect([bytes.toString(), String(bytes)]).toEqual(['104,105', '104,105']);
  expect(warnings).toMatchObject([{ code: 'not-encodable' }]);
});

it('marks the first 10,000 arrays, and then one in 101', () => {
  const countMarked = (length: number): number =>
    Array.from({ length }, () => warnOnToString(new Uint8Array(0))).filter((bytes) => Object.hasOwn(bytes, 'toString'))
      .length;
  expect([countMarked(10_000), countMarked(303)]).toEqual([10_000, 3]);
});

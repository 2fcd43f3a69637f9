import { expect, it } from 'vitest';
import {
  formatDuration,
  formatMask,
  formatTimestamp,
  parseDuration,
  parseInteger,
  parseMask,
  parseTimestamp,
} from '../../../../src/traffic/rpc/protobuf/json/string-formats.ts';

it('timestamps agree with Date around the ends of months, in leap years and centuries', () => {
  const times = [1900, 1969, 2000, 2024, 2100].flatMap((year) =>
    Array.from({ length: 24 }, (_, i) => Date.UTC(year, i >> 1) - (i % 2) * 1000),
  );
  const texts = times.map((ms) => new Date(ms + 50).toISOString());
  const values = times.map((ms) => ({ seconds: BigInt(ms / 1000), nanos: 50_000_000 }));
  expect(values.map(formatTimestamp)).toEqual(texts);
  expect(texts.map(parseTimestamp)).toEqual(values);
});

it('the sign of a UTC offset also applies to its minutes', () => {
  expect(['+05:45', '-03:30'].map((zone) => parseTimestamp(`1970-01-01T00:00:00${zone}`)?.seconds)).toEqual([
    -20_700n,
    12_600n,
  ]);
});

it.each([
  ['-0.000001s', 0n, -1000],
  ['-3s', -3n, 0],
  ['3.100000007s', 3n, 100_000_007],
])('`formatDuration` and `parseDuration` round-trip %s', (text, seconds, nanos) => {
  expect(formatDuration({ seconds, nanos })).toBe(text);
  expect(parseDuration(text)).toEqual({ seconds, nanos });
});

it('`formatMask` and `parseMask` convert every path between snake_case and camelCase', () => {
  const paths = ['a_b_c', 'd.e_f'];
  expect([formatMask(paths), parseMask('aBC,d.eF')]).toEqual(['aBC,d.eF', { paths }]);
});

it('a ProtoJSON integer may be written with a fraction or exponent if its value is whole', () => {
  expect(['-1.50e1', '1200.0e-2', '1.55e1', '15e-1'].map(parseInteger)).toEqual(['-15', '12', undefined, undefined]);
});

it.each(['2030-01-00T00:00:00Z', '2030-01-01', '9999-12-31T23:59:00-00:01'])('%s is not a timestamp', (text) => {
  expect(parseTimestamp(text)).toBeUndefined();
});

it.each([
  [formatTimestamp, -62_135_596_801n, 0],
  [formatTimestamp, 0n, 1e9],
  [formatDuration, -315_576_000_001n, 0],
  [formatDuration, 0n, -1e9],
])(
  'the formatter %o returns undefined for an invalid time of %s seconds and %i nanoseconds',
  (format, seconds, nanos) => {
    expect(format({ seconds, nanos })).toBeUndefined();
  },
);

it('an empty field mask has no paths', () => {
  expect(parseMask('')).toEqual({ paths: [] });
});

import { expect, it } from 'vitest';
import { encodeRecords } from '../../../../src/services/stream/embedded/frames.ts';
import { decodeStored, encodeStored, parseRequest } from '../../../../src/services/stream/embedded/protocol.ts';
import { recordOf } from '../samples.ts';
import { LAYOUT } from './bare-member.ts';

it.each([{ name: 1 }, { partitions: 0 }, { partitions: 1.5 }, { versioned: 1 }, { maxBytes: '1' }, { maxAgeMs: NaN }])(
  'refuses to open a stream with %o',
  (wrong) => {
    expect(() => parseRequest({ $stream: 'open', ...LAYOUT, ...wrong })).toThrow(
      `${Object.keys(wrong).join()} of a request`,
    );
  },
);

it.each([
  [-1, -1, 1],
  [0, NaN, 1],
  [0, -1, 0, 0, -1, 1],
  [0, -1, 0.5, 0, -1, 0.5],
])('rejects a malformed append (partition %d, expected version %d, %d records)', (...appends) => {
  const records = encodeRecords([recordOf('1')]);
  expect(() => parseRequest({ $stream: 'append', ...LAYOUT, appends, records })).toThrow('count is wrong');
});

it.each([0, 1])('rejects stored data with an unknown format marker at byte %i', (at) => {
  expect(() => decodeStored(encodeStored({}).fill(9, at, at + 1))).toThrow('format 1');
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { toBytes } from '../../../../src/services/coordination/etcd-server/protobuf.ts';
import { messageCodec } from '../../../../src/traffic/rpc/protobuf/messages.ts';
import { budget } from '../../../support/budget.ts';
import { codec, fields, Message, values, written } from './messages-fixtures.ts';

const RUNS = { numRuns: budget(40, 300) };

describe('messageCodec', () => {
  it('reads what protobufjs writes', async () => {
    await fc.assert(
      fc.property(values, (value) => void expect(codec.decode(written(value))).toEqual(value)),
      RUNS,
    );
  });

  it('writes what protobufjs reads', async () => {
    const through = (value: object) => Message.toObject(Message.decode(codec.encode(value)), { longs: BigInt });
    await fc.assert(
      fc.property(values, (value) => void expect(through(value)).toEqual(value)),
      RUNS,
    );
  });

  it('encodes bytes and 64-bit integers that are given as strings', () => {
    const pair = messageCodec<object>({ data: [1, 'bytes'], id: [2, 'int64'] });
    const found = pair.decode(pair.encode({ data: '\0\xFFa', id: '-9223372036854775807' }));
    expect(found).toEqual({ data: Uint8Array.of(0, 255, 97), id: -9223372036854775807n });
  });

  it('skips the fields that it does not know', async () => {
    const few = messageCodec<{ text?: string }>({ text: fields['text']! });
    await fc.assert(
      fc.property(values, (value) => few.decode(written(value)).text === value.text),
      RUNS,
    );
  });

  it('reads a message that is nested 100 levels, and none deeper', () => {
    const deepest = Array.from({ length: 100 }).reduce<object>((inner) => ({ inner }), {});
    expect(codec.decode(codec.encode(deepest))).toEqual(deepest);
    expect(() => codec.decode(codec.encode({ inner: deepest }))).toThrow('nested more than 100 levels');
  });

  it.each([
    ['an integer of 65 bits', '20ffffffffffffffffff02', 'more than 64 bits'],
    ['the field number 0', '0001', 'out of range'],
    ['the wrong wire type', '0a00', 'wrong wire type for flag'],
    ['a string that is not UTF-8', '820101ff', 'not UTF-8'],
    ['a length beyond its end', '4205', 'cut short'],
    ['the end of a group that has not begun', '4c', 'wire type 4'],
  ])('refuses %s', (_, bytes, problem) => {
    expect(() => codec.decode(Buffer.from(bytes, 'hex'))).toThrow(problem);
  });
});

it.each([3, 300])('`messageCodec` encodes a %i-character string in a bytes field as Latin-1', (length) => {
  const codec = messageCodec({ data: [1, 'bytes'] }, toBytes);
  const data = Buffer.from(Array.from({ length }, (_, index) => 255 - (index % 256)));
  expect(codec.encode({ data: data.toString('latin1') })).toEqual(codec.encode({ data }));
});

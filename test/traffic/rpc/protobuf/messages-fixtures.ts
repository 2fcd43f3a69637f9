import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { codePoint } from '../../../support/code-point.ts';
import { messageCodec, type Fields } from '../../../../src/traffic/rpc/protobuf/messages.ts';

export const fields: Fields = {
  flag: [1, 'bool'],
  small: [2, 'int32'],
  signed: [3, 'int64'],
  unsigned: [4, 'uint64'],
  text: [16, 'string'],
  data: [2048, 'bytes'],
  numbers: [7, 'int64', 'repeated'],
  inner: [8, () => fields],
  parts: [536_870_911, () => fields, 'repeated'],
};

export const codec = messageCodec<object>(fields);

export const Message = protobuf
  .parse(
    `syntax = "proto2"; message M {
      optional bool flag = 1; optional int32 small = 2; optional int64 signed = 3; optional uint64 unsigned = 4;
      optional string text = 16; optional bytes data = 2048; repeated int64 numbers = 7 [packed = true];
      optional M inner = 8; repeated M parts = 536870911; }`,
  )
  .root.lookupType('M');

const int64 = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);

const scalars = {
  flag: fc.boolean(),
  small: fc.integer(),
  signed: int64,
  unsigned: fc.bigInt(0n, 2n ** 64n - 1n),
  text: fc.string({ unit: codePoint }),
  data: fc.uint8Array({ maxLength: 200, size: 'max' }),
  numbers: fc.array(int64, { minLength: 1 }),
};

const some = { requiredKeys: [], noNullPrototype: true };

const flat = fc.record(scalars, some);

export const values = fc.record(
  { ...scalars, inner: flat, parts: fc.array(flat, { minLength: 1, maxLength: 2 }) },
  some,
);

export const written = (value: object): Uint8Array =>
  new Uint8Array(Message.encode(Message.fromObject(value)).finish());

// Well-known types that are given by their fields, in objects that have other keys too.
import assert from 'node:assert/strict';
import protobuf from 'protobufjs';
import { protobufCodec } from 'quorate/rpc';
import { done } from '../../../program-support/tools.js';

const root = protobuf.loadSync(['google/protobuf/duration.proto', 'google/protobuf/struct.proto']);
const file = `syntax = "proto3"; service Settings { rpc Put(Setting) returns (Setting); }
  message Setting { google.protobuf.Duration delay = 1; google.protobuf.Value value = 2; google.protobuf.Struct all = 3; }`;
const { input } = protobufCodec(protobuf.parse(file, root).root).of('settings', 'put');
const row = { id: 7, stringValue: 'dark' };
const given = { delay: { nanos: 5e8, label: 'short' }, value: row, all: { id: 3, fields: { theme: row } } };

assert.deepEqual(input.decode(input.encode(given)), {
  delay: { seconds: 0, nanos: 5e8 },
  value: { stringValue: 'dark' },
  all: { fields: { theme: { stringValue: 'dark' } } },
});
done();

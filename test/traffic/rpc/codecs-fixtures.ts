import protobuf from 'protobufjs';
import { protobufCodec } from '../../../src/entries/rpc.ts';

export const { root } = protobuf.parse(`
  syntax = "proto3";
  package shop;
  enum Color { RED = 0; BLUE = 1; }
  message Item {
    string name = 1; int64 count = 2; Color color = 3; bytes data = 4; repeated Item parts = 5; Item box = 6;
  }
  message Left { int32 left = 1; }
  message Nothing {}
  service Stock {
    rpc Reserve(Item) returns (Left);
    rpc Echo(Item) returns (Item);
    rpc Pass(stream Item) returns (stream Item);
    rpc Stop(Nothing) returns (Nothing);
  }
`);

export const codecs = protobufCodec(root).of('stock', 'echo')!.output;

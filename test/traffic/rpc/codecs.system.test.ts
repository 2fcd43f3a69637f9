import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { codecs } from './codecs-fixtures.ts';

describe('protobufCodec', () => {
  it('refuses invalid bytes and messages that are nested too deeply', () => {
    expect(() => codecs.decode(new Uint8Array([10, 200]))).toThrow('does not match its Protobuf type');
    let nested = new Uint8Array(0);
    for (let i = 0; i < 10_000; i++) nested = protobuf.Writer.create().uint32(50).bytes(nested).finish().slice();
    expect(() => codecs.decode(nested)).toThrow('does not match its Protobuf type');
  });
});

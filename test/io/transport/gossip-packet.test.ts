import { describe, expect, it } from 'vitest';
import { encodePacket, parsePacket } from '../../../src/io/transport/gossip/packet.js';

const header = { kind: 'message', cluster: 'zwölf', from: 'ann', to: 'bob', channel: 'chat' } as const;
const packet = encodePacket(header, new Uint8Array([1, 2]));

describe('a gossip packet', () => {
  it('is the same after its way', () => {
    expect(parsePacket(packet)).toEqual({ ...header, body: new Uint8Array([1, 2]) });
  });

  it('is refused when it ends within its names', () => {
    for (let length = 0; length < packet.length - 2; length++)
      expect(parsePacket(packet.subarray(0, length))).toBeNull();
  });

  it('has a receiver, unless it asks who receives it', () => {
    expect(parsePacket(encodePacket({ ...header, to: '' }, new Uint8Array()))).toBeNull();
    const question = { ...header, kind: 'question', to: '', channel: '' } as const;
    expect(parsePacket(encodePacket(question, new Uint8Array()))).toMatchObject(question);
    expect(parsePacket(encodePacket({ ...question, to: 'b' }, new Uint8Array()))).toBeNull();
  });

  it('names its cluster in UTF-8', () => {
    const damaged = Buffer.from(packet);
    damaged[5] = 0xff;
    expect(parsePacket(damaged)).toBeNull();
  });
});

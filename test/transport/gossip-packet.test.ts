import { describe, expect, it } from 'vitest';
import { encodePacket, parsePacket } from '../../src/transport/gossip/packet.ts';

const header = { kind: 'message', cluster: 'zwölf', from: 'ann', to: 'bob', channel: 'chat' } as const;
const packet = encodePacket(header, new Uint8Array([1, 2]));

describe('a gossip packet', () => {
  it('round-trips through encodePacket and parsePacket', () => {
    expect(parsePacket(packet)).toEqual({ ...header, body: new Uint8Array([1, 2]) });
  });

  it('is rejected when truncated inside its header', () => {
    for (let length = 0; length < packet.length - 2; length++)
      expect(parsePacket(packet.subarray(0, length))).toBeNull();
  });

  it('has a recipient if and only if it is not an identity probe', () => {
    expect(parsePacket(encodePacket({ ...header, to: '' }, new Uint8Array()))).toBeNull();
    const question = { ...header, kind: 'question', to: '', channel: '' } as const;
    expect(parsePacket(encodePacket(question, new Uint8Array()))).toMatchObject(question);
    expect(parsePacket(encodePacket({ ...question, to: 'b' }, new Uint8Array()))).toBeNull();
  });

  it('is rejected if its cluster name is not valid UTF-8', () => {
    const damaged = Buffer.from(packet);
    damaged[5] = 0xff;
    expect(parsePacket(damaged)).toBeNull();
  });
});

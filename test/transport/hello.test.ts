import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { parseHandshakeFrame } from '../../src/transport/stream/hello.ts';
import { parseHello } from '../../src/transport/worker/hello.ts';

const codec = messagePackCodec();
const malformed = expect.objectContaining({ code: 'malformed' });

describe.each([
  ['a stream', parseHandshakeFrame, 'maxFrameBytes', { type: 'hello', incarnation: 'i' }],
  ['a message port', parseHello, 'maxMessageBytes', { answer: false }],
])('a hello on %s', (_, parse, limit, own) => {
  const hello = { version: 1, cluster: 'test', id: 'b', to: 'a', [limit]: 100, features: [], ...own };

  it('may name unknown features', () => {
    expect(() => parse(codec.encode({ ...hello, features: ['x'.repeat(256)] }))).not.toThrow();
  });

  it.each([
    ['version', '1'],
    ['cluster', 7],
    ['cluster', ''],
    ['cluster', 'x'.repeat(257)],
    ['to', 'not an id'],
    [limit, 0],
    [limit, 1.5],
    ['features', 'ping'],
    ['features', ['ping', 7]],
  ])('is rejected as malformed with an invalid %s (%#)', (field, value) => {
    expect(() => parse(codec.encode({ ...hello, [field]: value }))).toThrow(malformed);
  });

  it.each([null, 7, { type: 'other' }, { type: 'proof', proof: new Uint8Array(31) }])(
    'rejects a value that is not a valid handshake frame (%#)',
    (value) => {
      expect(() => parse(codec.encode(value))).toThrow(malformed);
    },
  );
});

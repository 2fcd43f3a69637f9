import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isNodeId } from '../../src/entries/core.ts';
import { isClusterName } from '../../src/transport/cluster-name.ts';
import { isChannelName } from '../../src/transport/port.ts';
import { Authenticator } from '../../src/transport/udp/authenticator.ts';
import { encodeDatagram, overhead, parseDatagram, TAG_BYTES } from '../../src/transport/udp/datagram.ts';
import { budget } from '../support/budget.ts';
import { codePoint } from '../support/code-point.ts';

const header = { cluster: 'test', from: 'a', to: 'b', channel: 'c', tagged: false };
const body = Uint8Array.of(7, 8, 9);
const printable = (maxLength: number): fc.Arbitrary<string> =>
  fc.string({
    unit: fc.integer({ min: 0x21, max: 0x7e }).map((code) => String.fromCharCode(code)),
    minLength: 1,
    maxLength,
  });
const headers = fc.record({
  cluster: fc.string({ unit: codePoint, minLength: 1, maxLength: 63 }).filter(isClusterName),
  from: printable(128).filter(isNodeId),
  to: printable(128).filter(isNodeId),
  channel: printable(64),
  tagged: fc.boolean(),
});

/** A good datagram with one byte changed. */
function altered(at: number, byte: number): Buffer {
  const bytes = encodeDatagram(header, body);
  bytes[at] = byte;
  return bytes;
}

describe('a datagram', () => {
  it('round-trips through encodeDatagram and parseDatagram', async () => {
    await fc.assert(
      fc.property(headers, fc.uint8Array({ maxLength: 100 }), (sent, content) => {
        const bytes = encodeDatagram(sent, content);
        expect(bytes.length).toBe(overhead(sent) + content.length);
        expect(parseDatagram(bytes)).toEqual({ ...sent, body: content });
      }),
    );
  });

  it('never throws or yields invalid names when parsed from arbitrary bytes', async () => {
    const near = fc
      .tuple(headers, fc.uint8Array({ maxLength: 40 }), fc.nat(), fc.integer({ min: 0, max: 255 }), fc.nat())
      .map(([sent, content, at, byte, cut]) => {
        const bytes = encodeDatagram(sent, content);
        bytes[at % bytes.length] = byte;
        return bytes.subarray(0, bytes.length - (cut % 8));
      });
    const random = fc.uint8Array({ maxLength: 600 }).map((bytes) => Buffer.from(bytes));
    await fc.assert(
      fc.property(fc.oneof(near, random), (bytes) => {
        const parsed = parseDatagram(bytes);
        if (typeof parsed === 'string') return ['version', 'malformed'].includes(parsed);
        const { cluster, from, to, channel } = parsed;
        return isClusterName(cluster) && isNodeId(from) && isNodeId(to) && isChannelName(channel);
      }),
      { numRuns: budget(200, 1000) },
    );
  });

  it('exposes its body as a Uint8Array, not as a Buffer', () => {
    const parsed = parseDatagram(encodeDatagram(header, body));
    expect(Object.getPrototypeOf((parsed as { body: Uint8Array }).body)).toBe(Uint8Array.prototype);
  });

  it.each<[string, Buffer]>([
    ['no bytes', Buffer.alloc(0)],
    ['a truncated header', Buffer.of(1, 0, 4)],
    ['an unknown flag', altered(1, 2)],
    ['an empty cluster', altered(2, 0)],
    ['an empty sender', altered(3, 0)],
    ['an overlong sender id', Buffer.concat([altered(3, 129), Buffer.alloc(200, 'x')])],
    ['an overlong receiver id', Buffer.concat([altered(4, 129), Buffer.alloc(200, 'x')])],
    ['an overlong channel name', Buffer.concat([altered(5, 65), Buffer.alloc(100, 'x')])],
    ['names longer than the datagram', altered(5, 60)],
    ['a space in the sender', altered(10, 0x20)],
    ['a control character in the channel', altered(12, 0x07)],
    ['a cluster name that is not UTF-8', altered(6, 0xff)],
    ['a tag that overlaps the names', altered(1, 1)],
  ])('is malformed with %s', (_what, bytes) => {
    expect(parseDatagram(bytes)).toBe('malformed');
  });

  it('is rejected as `version` without further parsing if its version is unknown', () => {
    expect(parseDatagram(altered(0, 2))).toBe('version');
    expect(parseDatagram(Buffer.of(0))).toBe('version');
  });
});

describe('an authenticator', () => {
  const tagged = { ...header, tagged: true };
  const authenticator = new Authenticator([Buffer.alloc(16, 1)]);

  it('verifies a signed datagram, and rejects it if any byte changes', () => {
    const bytes = encodeDatagram(tagged, body);
    authenticator.sign(bytes);
    expect(authenticator.verify(bytes)).toBe(true);
    for (let at = 0; at < bytes.length; at++) {
      bytes[at]! ^= 1;
      expect(authenticator.verify(bytes)).toBe(false);
      bytes[at]! ^= 1;
    }
  });

  it('rejects a datagram signed with a different secret', () => {
    const bytes = encodeDatagram(tagged, body);
    new Authenticator([Buffer.alloc(16, 2)]).sign(bytes);
    expect(authenticator.verify(bytes)).toBe(false);
  });

  it('signs with the first secret, and verifies with any of the secrets', () => {
    const both = new Authenticator([Buffer.alloc(16, 2), Buffer.alloc(16, 1)]);
    const bytes = encodeDatagram(tagged, body);
    authenticator.sign(bytes);
    expect(both.verify(bytes)).toBe(true);
    both.sign(bytes);
    expect(authenticator.verify(bytes)).toBe(false);
  });

  it('retries verification with a newline appended to the secret, at most once a second', () => {
    let now = 0;
    const secret = Buffer.from('a secret of a file');
    const plain = new Authenticator([secret], () => now);
    const withEnd = encodeDatagram(tagged, body);
    new Authenticator([Buffer.concat([secret, Buffer.of(0x0a)])]).sign(withEnd);
    const forged = encodeDatagram(tagged, body);
    expect(plain.verify(forged)).toBe(false);
    expect(plain.verify(withEnd)).toBe(false);
    now = 1000;
    expect(plain.verify(withEnd)).toBe(true);
    expect(plain.verify(forged)).toBe(false);
    expect(plain.verify(withEnd)).toBe(true); // the variant is now cached
  });

  it('adds 16 bytes of overhead', () => {
    expect(overhead(tagged) - overhead(header)).toBe(TAG_BYTES);
    expect(TAG_BYTES).toBe(16);
  });
});

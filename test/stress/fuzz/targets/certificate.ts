import { X509Certificate } from 'node:crypto';
import { findCertificateMismatch } from '../../../../src/transport/stream/handshake.ts';
import { namesIn } from '../../../../src/transport/tcp/certificate.ts';
import { der, objectId, sequence } from '../der.ts';
import { concatenate } from '../mutate.ts';
import type { Random } from '../random.ts';
import { ensure, ensureSame, type Target } from '../target.ts';

const encoder = new TextEncoder();

/** Tags of subject alternative names (RFC 5280, section 4.2.1.6). The first three are strings. */
const [MAIL, DNS, URI, IP, REGISTERED_ID, OTHER, DIRECTORY] = [0x81, 0x82, 0x86, 0x87, 0x88, 0xa0, 0xa4];
/** Tags of the string types allowed in a common name: UTF8String, PrintableString, T61String, IA5String, BMPString. */
const STRING_TAGS = [0x0c, 0x13, 0x14, 0x16, 0x1e];
const TAGS = [MAIL, DNS, URI, IP, REGISTERED_ID, OTHER, DIRECTORY, ...STRING_TAGS];
/** OIDs for `otherName`: two that OpenSSL knows (XMPP address, SRV name), and an unknown OID. */
const OTHER_KINDS = ['2b06010505070805', '2b06010505070807', '2a0304'];
const MAX_PARTS = 32;

/** One name: its tag and the bytes of its value. */
interface Part {
  readonly tag: number;
  readonly value: Uint8Array;
}

/**
 * Fuzzes the parsing of certificate names, which happens before the issuer is verified. An input is a list of
 * tag-length-value names, from which a certificate is built.
 */
export const certificateNames: Target = {
  name: 'certificate-names',
  valid: (random) => concatenate(Array.from({ length: 1 + random.below(4) }, () => encode(part(random)))),
  generate: (random) => concatenate(random.list(6, () => encode(oddPart(random)))),
  check(input) {
    const parts = decode(input);
    const certificate = tryParse(parts);
    if (certificate === undefined) return 'rejected';
    const names = namesIn(certificate);
    const found = [...names.hosts, ...names.ids];
    ensureSame('the names', expectedNames(readableParts(certificate, parts)) ?? found, found);
    for (const id of ['node', 'quorate:node']) {
      const mismatch = findCertificateMismatch(id, { names, problem: null });
      ensure((mismatch === null) === found.includes(id), `${id} is taken for somebody else`);
      ensure(mismatch === null || mismatch.detail.length < 500, 'the detail is short');
    }
    return found.length > 0 ? 'accepted' : 'rejected';
  },
};

function part(random: Random): Part {
  const id = random.oneIn(3) ? 'node' : random.name();
  switch (random.below(8)) {
    case 0:
      return { tag: random.pick(STRING_TAGS), value: encoder.encode(id) };
    case 1:
      return nested(random, encoder.encode(id));
    case 2:
      return { tag: MAIL, value: encoder.encode(`${id}@host`) };
    case 3:
    case 4:
      return { tag: URI, value: encoder.encode(`quorate:${id}`) };
    default:
      return { tag: DNS, value: encoder.encode(id) };
  }
}

/** Generates a name whose value is structured or binary. */
function nested(random: Random, text: Uint8Array): Part {
  switch (random.below(4)) {
    case 0:
      return { tag: IP, value: random.bytes(random.pick([4, 16])) };
    case 1:
      return { tag: REGISTERED_ID, value: text };
    case 2:
      return { tag: DIRECTORY, value: sequence(commonName({ tag: random.pick(STRING_TAGS), value: text })) };
    default: {
      const value = der(0xa0, der(random.pick(STRING_TAGS), text));
      return { tag: OTHER, value: concatenate([objectId(random.pick(OTHER_KINDS)), value]) };
    }
  }
}

/** Strings that could be misparsed as several names, or as another type of name. */
const AMBIGUOUS_STRINGS = [
  ', DNS:node',
  '"',
  '\\',
  '\0',
  '\n',
  '\u00e9',
  ' ',
  ',',
  'DNS:node',
  '", DNS:"node',
  'URI:quorate:node',
];

function oddPart(random: Random): Part {
  const odd = encoder.encode(random.pick(AMBIGUOUS_STRINGS));
  if (random.oneIn(4)) return nested(random, odd);
  const { tag, value } = part(random);
  const at = random.below(value.length + 1);
  return {
    tag: random.oneIn(4) ? random.pick(TAGS) : tag,
    value: random.oneIn(4) ? random.bytes(random.length(8)) : concatenate([value.slice(0, at), odd, value.slice(at)]),
  };
}

function encode({ tag, value }: Part): Uint8Array {
  return concatenate([Uint8Array.of(TAGS.indexOf(tag), value.length), value]);
}

function decode(input: Uint8Array): Part[] {
  const parts: Part[] = [];
  for (let at = 0; at < input.length && parts.length < MAX_PARTS;) {
    const end = at + 2 + (input[at + 1] ?? 0);
    parts.push({ tag: TAGS[input[at]! % TAGS.length]!, value: input.slice(at + 2, end) });
    at = end;
  }
  return parts;
}

/** The names that Node.js exposes. If any name is malformed, Node.js omits all alternative names or throws. */
function readableParts(certificate: X509Certificate, parts: readonly Part[]): readonly Part[] {
  try {
    return certificate.subjectAltName ? parts : parts.filter(({ tag }) => STRING_TAGS.includes(tag));
  } catch {
    return [];
  }
}

/** Builds and parses an unsigned certificate. */
function tryParse(parts: readonly Part[]): X509Certificate | undefined {
  try {
    return new X509Certificate(certificate(parts));
  } catch {
    return undefined; // OpenSSL refuses it, and so does TLS
  }
}

/**
 * A reference implementation, based on the names that OpenSSL could read. Returns `null` if the common name applies,
 * because OpenSSL converts it from several character sets.
 */
function expectedNames(parts: readonly Part[]): string[] | null {
  const texts = parts.map(({ tag, value }) => ({ tag, text: Buffer.from(value).toString('latin1') }));
  const hosts = texts.filter(({ tag }) => tag === DNS).map(({ text }) => text.toLowerCase());
  const uris = texts.filter(({ tag, text }) => tag === URI && text.startsWith('quorate:'));
  if (hosts.length + uris.length > 0) return [...hosts, ...uris.map(({ text }) => text.slice('quorate:'.length))];
  return texts.some(({ tag }) => STRING_TAGS.includes(tag)) ? null : [];
}

function commonName({ tag, value }: Part): Uint8Array {
  return der(0x31, sequence(objectId('550403'), der(tag, value)));
}

const ECDSA_WITH_SHA256 = sequence(objectId('2a8648ce3d040302'));
const VALIDITY = sequence(der(0x17, encoder.encode('250101000000Z')), der(0x17, encoder.encode('350101000000Z')));
/** The generator of the P-256 curve, used as an arbitrary valid point. */
const POINT =
  '046b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296' +
  '4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5';
const PUBLIC_KEY = sequence(
  sequence(objectId('2a8648ce3d0201'), objectId('2a8648ce3d030107')),
  der(0x03, Uint8Array.of(0), Buffer.from(POINT, 'hex')),
);
const SIGNATURE = der(0x03, Uint8Array.of(0), sequence(der(0x02, Uint8Array.of(1)), der(0x02, Uint8Array.of(1))));

/**
 * Builds a certificate (RFC 5280, section 4.1). String-typed names become the subject's common names, and the rest
 * become alternative names.
 */
function certificate(parts: readonly Part[]): Uint8Array {
  const texts = parts.filter(({ tag }) => STRING_TAGS.includes(tag));
  const commonNames = texts.map(commonName);
  const others = parts.filter(({ tag }) => !STRING_TAGS.includes(tag)).map(({ tag, value }) => der(tag, value));
  const alternativeNames = sequence(objectId('551d11'), der(0x04, sequence(...others)));
  const version3 = der(0xa0, der(0x02, Uint8Array.of(2)));
  const serial = der(0x02, Uint8Array.of(1));
  const signed = sequence(
    ...[version3, serial, ECDSA_WITH_SHA256, sequence(), VALIDITY, sequence(...commonNames), PUBLIC_KEY],
    ...(others.length === 0 ? [] : [der(0xa3, sequence(alternativeNames))]),
  );
  return sequence(signed, ECDSA_WITH_SHA256, SIGNATURE);
}

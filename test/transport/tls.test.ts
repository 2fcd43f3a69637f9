import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { QuorateError } from '../../src/entries/core.ts';
import { openTcpTransport, type TcpTransportOptions, type TlsOptions } from '../../src/entries/transport/tcp.ts';
import { refusalByTls } from '../../src/transport/tcp/certificate.ts';
import { Relay } from '../support/relay.ts';
import { Authority, type CertificateOverrides } from './certificates.ts';
import {
  wrapRawSocket,
  controlFramesIn,
  dialSecurely,
  helloFrame,
  LOOPBACK,
  StreamBench,
  tls,
  untilRefused,
} from './stream-bench.ts';
import { authority } from './tls-setup.ts';
import { watch } from './transport-suite.ts';

const foreign = await Authority.create('an authority'); // a different CA with the same name

const bench = new StreamBench({
  ...tls(authority),
  open: async (options) => openTcpTransport({ tls: await authority.identity(options.id), ...options }),
});
type Options = Partial<TcpTransportOptions>;

/** Collects the errors passed to `onConnectionProblem`. */
function collectRefusals(): {
  readonly errors: QuorateError[];
  readonly onConnectionProblem: (error: QuorateError) => void;
} {
  const errors: QuorateError[] = [];
  return { errors, onConnectionProblem: (error) => errors.push(error) };
}

describe('a node with mutual TLS', () => {
  afterEach(bench.reset);

  it('encrypts its traffic to another node', async () => {
    const a = await bench.node('a');
    const relay = await Relay.open(a.address!, { record: true });
    const b = await bench.node('b', { listen: null, addresses: { a: relay.address } });
    const atA = watch(a.channel('c'));
    await b.connected('a');
    b.channel('c').send('a', 'a word that is secret');
    await atA.count(1);
    const sent = Buffer.concat([...relay.passed.up, ...relay.passed.down]);
    expect(sent.length).toBeGreaterThan(1000);
    expect(sent.includes('a word that is secret')).toBe(false);
    await bench.reset();
    await relay.close();
  });

  it('also requires the shared secret when one is configured', async () => {
    const secret = 'a secret of twenty-seven bytes';
    const a = await bench.node('a', { secret });
    const b = await bench.client('b', [a], { secret });
    const c = await bench.client('c', [a]);
    await b.connected('a');
    await untilRefused(c, 'refused-by-peer');
    expect(a.status().refused).toMatchObject({ unauthenticated: expect.any(Number) });
  });

  const refused: readonly [string, () => Promise<object>, string][] = [
    ['that names another node', () => authority.identity('y'), 'its certificate names "y", not x'],
    ['that has expired', () => authority.issue('x', { expired: true }), 'its certificate has expired'],
    ['that is not valid yet', () => authority.issue('x', { notYetValid: true }), 'its certificate is not valid yet'],
    ['from an untrusted authority', () => foreign.identity('x'), 'was not made by an authority in tls.ca'],
    ['that is missing', async () => ({}), 'it has no certificate'],
  ];
  it.each(refused)('refuses a dialer with a certificate %s', async (_name, identity, message) => {
    const { errors, onConnectionProblem } = collectRefusals();
    const a = await bench.node('a', { onConnectionProblem });
    for (let round = 0; round < 2; round++) {
      const bare = await dialSecurely(a.address!, { ...(await identity()), ca: authority.pem });
      bare.write(helloFrame());
      await bare.closed;
      expect(controlFramesIn(bare.received)).toEqual([{ type: 'refused', reason: 'certificate' }]);
    }
    expect(a.status()).toMatchObject({ refused: { certificate: 2 }, peers: [] });
    expect(errors).toMatchObject([{ reason: 'certificate', message: expect.stringContaining(message) }]);
  });

  const impostors: readonly [string, () => Promise<object>, string][] = [
    ['has expired', () => authority.issue('a', { expired: true }), 'its certificate has expired'],
    ['is from an untrusted authority', () => foreign.identity('a'), 'was not made by an authority in tls.ca'],
  ];
  it.each(impostors)('rejects a server whose certificate %s', async (_name, identity, message) => {
    const { errors, onConnectionProblem } = collectRefusals();
    const a = await bench.node('a', { tls: await identity() } as Options);
    const b = await bench.client('b', [a], { onConnectionProblem });
    await untilRefused(b, 'certificate', 2);
    expect(errors).toMatchObject([{ reason: 'certificate', message: expect.stringContaining(message) }]);
    expect(b.status().peers).toMatchObject([{ id: 'a', connected: false }]);
    expect(a.status().peers).toEqual([]);
  });

  it("rejects a server with another node's certificate before sending a hello", async () => {
    const { errors, onConnectionProblem } = collectRefusals();
    const c = await bench.node('c');
    const relay = await Relay.open(c.address!);
    const b = await bench.node('b', { listen: null, addresses: { a: relay.address }, onConnectionProblem });
    await untilRefused(b, 'certificate', 2);
    expect(errors).toMatchObject([{ message: expect.stringContaining('its certificate names "c", not a') }]);
    const { peers, refused } = c.status();
    expect({ peers, refused }).toEqual({ peers: [], refused: {} });
    await bench.reset();
    await relay.close();
  });

  it("reports the peer's reason when its own certificate is rejected", async () => {
    const { errors, onConnectionProblem } = collectRefusals();
    const a = await bench.node('a');
    const b = await bench.client('b', [a], {
      onConnectionProblem,
      tls: await authority.issue('b', { expired: true }),
    } as Options);
    await untilRefused(a, 'certificate', 2);
    await untilRefused(b, 'refused-by-peer', 2);
    expect(errors).toMatchObject([{ message: expect.stringContaining('the reason it gave is: certificate') }]);
  });
});

describe('certificate name matching', () => {
  afterEach(bench.reset);
  const cases: readonly [string, CertificateOverrides, boolean][] = [
    ['by a DNS name', { names: [{ type: 'dns', value: 'x' }] }, true],
    ['by a DNS name in a different case', { names: [{ type: 'dns', value: 'X' }] }, true],
    ['not by a URI in other case', { names: [{ type: 'url', value: 'quorate:X' }] }, false],
    ['by a URI', { names: [{ type: 'url', value: 'quorate:x' }] }, true],
    ['by one of several names', { names: ['y', 'x'].map((value) => ({ type: 'dns', value })) }, true],
    ['by the common name if there are no alternative names', { names: [], commonName: 'x' }, true],
    ['not by its common name, where it has another', { names: [{ type: 'dns', value: 'y' }], commonName: 'x' }, false],
    ['not by a URI of another form', { names: [{ type: 'url', value: 'https://x' }] }, false],
    ['not by a mail address', { names: [{ type: 'email', value: 'x' }] }, false],
    ['not by a DNS name that only looks like two', { names: [{ type: 'dns', value: 'y, DNS:x' }] }, false],
    ['not by a URI that only looks like two', { names: [{ type: 'url', value: 'quorate:y, URI:quorate:x' }] }, false],
    ['not by a prefix', { names: [{ type: 'dns', value: 'x.example' }] }, false],
    ['not by a wildcard', { names: [{ type: 'dns', value: '*' }] }, false],
  ];
  it.each(cases)('matches a node id %s', async (_name, wanted, good) => {
    const a = await bench.node('a');
    const bare = await dialSecurely(a.address!, await authority.issue('x', wanted));
    bare.write(helloFrame());
    if (good) await a.connected('x');
    else await untilRefused(a, 'certificate');
    bare.reset();
  });
});

describe('TLS mismatches', () => {
  afterEach(bench.reset);

  it('rejects, counts and reports a plaintext dialer on a TLS listener', async () => {
    const [ofA, ofB] = [collectRefusals(), collectRefusals()];
    const a = await bench.node('a', { onConnectionProblem: ofA.onConnectionProblem });
    await bench.client('b', [a], { onConnectionProblem: ofB.onConnectionProblem, tls: undefined } as never);
    await untilRefused(a, 'tls', 2);
    expect(ofA.errors).toMatchObject([{ reason: 'tls', message: expect.stringContaining('it does not use TLS') }]);
    expect(ofB.errors).toMatchObject([{ code: 'dial-failed', message: expect.stringContaining('hung up before') }]);
  });

  it('rejects, counts and reports a TLS dialer on a plaintext listener', async () => {
    const [ofA, ofB] = [collectRefusals(), collectRefusals()];
    const a = await bench.node('a', { onConnectionProblem: ofA.onConnectionProblem, tls: undefined } as never);
    const b = await bench.client('b', [a], { onConnectionProblem: ofB.onConnectionProblem });
    await untilRefused(a, 'tls', 2);
    expect(ofA.errors).toMatchObject([{ reason: 'tls', message: expect.stringContaining('it speaks TLS, and') }]);
    expect(ofB.errors).toMatchObject([{ message: expect.stringContaining('a') }]);
    expect(b.status().peers).toMatchObject([{ connected: false }]);
  });

  it('rejects TLS versions before 1.2', async () => {
    const a = await bench.node('a');
    const old = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' } as const;
    const bare = await dialSecurely(a.address!, { ...(await authority.identity('x')), ...old });
    await bare.closed;
    await untilRefused(a, 'tls');
  });

  it('accepts TLS 1.2', async () => {
    const a = await bench.node('a');
    const bare = await dialSecurely(a.address!, { ...(await authority.identity('x')), maxVersion: 'TLSv1.2' });
    bare.write(helloFrame());
    await a.connected('x');
    bare.reset();
  });
});

describe('TLS handshake', () => {
  afterEach(bench.reset);

  it.each([
    ['never starts', new Uint8Array(0)],
    ['stops after its first bytes', Uint8Array.of(0x16, 3, 1, 2, 0, 1)],
  ])('applies `handshakeTimeoutMs` to a handshake that %s', async (_name, bytes) => {
    const a = await bench.node('a', { handshakeTimeoutMs: 200 });
    const [host, port] = a.address!.split(':');
    const bare = await wrapRawSocket(connect(Number(port), host), 'connect');
    bare.write(bytes);
    await bare.closed;
    expect(a.status().refused).toEqual({ 'handshake-timeout': 1 });
  });

  it('rejects bytes that are not TLS', async () => {
    const a = await bench.node('a');
    const [host, port] = a.address!.split(':');
    for (const bytes of [new Uint8Array(100), new Uint8Array(100).fill(255), Buffer.from('GET / HTTP/1.1\r\n\r\n')]) {
      const bare = await wrapRawSocket(connect(Number(port), host), 'connect');
      bare.write(bytes);
      await bare.closed;
    }
    await untilRefused(a, 'tls', 3);
    expect(a.status().refused).toEqual({ tls: 3 });
  });
});

describe('TLS without client certificates', () => {
  afterEach(bench.reset);

  it('accepts a client without a certificate, while the client still verifies the server', async () => {
    const a = await bench.node('a', {
      tls: { ...(await authority.identity('a')), clientCertificates: false },
    } as Options);
    const client = (ca: string): Options => ({ tls: { ca, clientCertificates: false } });
    await (await bench.client('b', [a], client(authority.pem))).connected('a');
    const stranger = await bench.client('c', [a], client(foreign.pem));
    await untilRefused(stranger, 'certificate');
    expect(a.status().peers).toMatchObject([{ id: 'b', connected: true }]);
  });
});

describe('the `tls` option', () => {
  it('accepts UTF-16 PEM files, even if they were read as UTF-8', async () => {
    const { cert, key, ca } = await authority.identity('a');
    const utf16 = (pem: unknown): Buffer => Buffer.from(`\uFEFF${pem as string}`, 'utf16le');
    const tls = { cert: utf16(cert), key: utf16(key).toString(), ca: utf16(ca).swap16() };
    await using transport = await openTcpTransport({ id: 'a', cluster: 'test', listen: LOOPBACK, tls });
    expect(transport.address).not.toBeNull();
  });

  it('rejects invalid values without leaking keys in errors', async () => {
    const good = await authority.identity('a');
    const other = await authority.issue('a');
    const ofB = await authority.identity('b');
    const wrong: readonly [unknown, string][] = [
      [{}, 'tls.ca is undefined; it must be a certificate in PEM form'],
      [{ ...good, ca: [] }, 'tls.ca is "an empty list"'],
      [{ ...good, ca: 'nonsense' }, 'tls.ca is "not readable"'],
      [{ ...good, ca: Buffer.from('\n') }, 'tls.ca is "empty"'],
      [{ ...good, key: '' }, 'tls.key is "empty"'],
      [{ ...good, cert: undefined }, 'tls.cert is undefined'],
      [{ ...good, cert: good.key }, 'tls.cert is "not readable"'],
      [{ ...good, cert: good.cert.replace(/[A-Z]{4}/, '') }, 'tls.cert is "not readable"'],
      [{ ...good, key: undefined }, 'tls.key is undefined; it must be the private key of tls.cert'],
      [{ ...good, key: good.cert }, 'tls.key is "not readable"'],
      [{ ...good, key: other.key }, 'tls.key is "another key"; it must be the private key of the first certificate'],
      [await authority.issue('a', { weak: true }), 'tls is "refused by OpenSSL (ERR_SSL_EE_KEY_TOO_SMALL)"'],
      [ofB, 'tls.cert is "for b"; it must be a certificate that names this node: DNS:a or URI:quorate:a'],
      [{ ca: good.ca, clientCertificates: false }, 'tls.cert is undefined'],
    ];
    for (const [options, message] of wrong) {
      const opening = openTcpTransport({ id: 'a', cluster: 'test', listen: LOOPBACK, tls: options as never });
      const error = await opening.catch((reason: unknown) => reason as Error);
      expect(error).toMatchObject({ code: 'invalid-option', message: expect.stringContaining(message) });
      expect((error as Error).message).not.toMatch(/PRIVATE KEY-----\n/);
    }
  });

  it.each([
    ['\\n', 'ends of lines that are written out, as in variables of the environment'],
    ['\\r\\n', 'those of Windows, too'],
    [' ', 'spaces in their place'],
    ['\r\n', 'ends of lines of Windows'],
  ])('accepts PEM with %j as the line separator (%s)', async (end) => {
    const odd = (pem: string): string => `\ufeff${pem.replaceAll('\n', end)}`;
    const identity = async (id: string): Promise<TlsOptions> => {
      const { cert, key, ca } = await authority.identity(id);
      return { cert: odd(cert), key: odd(key), ca: odd(ca) };
    };
    const a = await openTcpTransport({ id: 'a', cluster: 'test', listen: LOOPBACK, tls: await identity('a') });
    bench.open.push(a);
    await (await bench.client('b', [a], { tls: await identity('b') } as Options)).connected('a');
    await bench.reset();
  });

  it('accepts bytes, certificate chains and multiple CAs', async () => {
    const good = await authority.identity('a');
    const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
    const options = { cert: bytes(good.cert + authority.pem), key: bytes(good.key), ca: [authority.pem + foreign.pem] };
    const a = await openTcpTransport({ id: 'a', cluster: 'test', listen: LOOPBACK, tls: options });
    await a.close();
  });
});

it.each([
  ['ERR_TLS_CERT_ALTNAME_INVALID', 'certificate', 'is for another host'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'certificate', 'the certificate of this node'],
  ['CERT_REVOKED', 'certificate', 'is not valid'],
  ['EPROTO', 'tls', 'TLS failed'],
])('`refusalByTls` maps the TLS error %s to the refusal reason %s', (code, reason, detail) => {
  expect(refusalByTls(Object.assign(new Error(), { code }))).toEqual({
    reason,
    detail: expect.stringContaining(detail),
  });
});

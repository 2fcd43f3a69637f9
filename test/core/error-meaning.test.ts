import { once } from 'node:events';
import { createServer as createHttpServer, type Server } from 'node:http';
import { createServer as createHttpsServer, get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RefusedError } from '../../src/core/calls/policy.ts';
import { ERRORS } from '../../src/core/error-table.ts';
import { causesOf } from '../../src/core/reason.ts';
import {
  httpStatusOf,
  isFinal,
  isTemporary,
  MalformedError,
  meaningOf,
  OverloadedError,
  QuorateError,
  TimeoutError,
  wasNotSent,
  type Outcome,
} from '../../src/entries/core.ts';
import { Authority } from '../transport/certificates.ts';

const quorateError = (code: string, outcome: Outcome = 'failed', cause?: unknown) =>
  new QuorateError(code, code, { outcome, cause });
const systemError = (code: string, more: object = {}) => Object.assign(new Error(code), { code, ...more });
const wrapped = (cause: unknown) => new TypeError('fetch failed', { cause });
const words = (text: string) => text.trim().split(/\s+/);
const refused = systemError('ECONNREFUSED', { syscall: 'connect', address: '127.0.0.1', port: 81 });
const cyclicError = new AggregateError([]);
cyclicError.cause = cyclicError;
cyclicError.errors.push(cyclicError);

describe('error classification', () => {
  it.each([
    [
      'temporary',
      `unavailable timeout overloaded not-leader transferring replaced unreachable connection-lost not-served node-failed
      no-node draining unknown-method rate-limited circuit-open throttled switched-off limit-unavailable`,
    ],
    [
      'final',
      `final invalid-option invalid-input not-encodable too-large transaction-aborted branch-prepared branch-ended
      branch-lost branch-committed prepare-disabled lock-timeout row-changed undo-refused missing-table no-permission
      transaction-over checked-too-early malformed`,
    ],
    [
      'unsure',
      `closed cancelled conflict not-held session-lost unauthorized unauthenticated internal dependency-failed store-full
      database-unavailable commit-unknown sold-out constructor`,
    ],
  ])('classifies the listed codes as %s, even when the error is wrapped', (duration, codes) => {
    for (const error of words(codes).flatMap((code) => [quorateError(code), wrapped(wrapped(quorateError(code)))])) {
      const expected = [duration === 'temporary', duration === 'final'];
      expect([isTemporary(error), isFinal(error)], causesOf(error).at(-1)!.message).toEqual(expected);
    }
  });

  it.each([
    new TypeError('x is not a function'),
    systemError('ENOENT'),
    'timeout',
    { code: 'timeout' },
    null,
    cyclicError,
  ])('treats an unrecognized error as neither temporary nor final, with unknown outcome: %#', (error) =>
    expect(meaningOf(error)).toMatchObject({ kind: 'other', duration: 'unsure', outcome: 'unknown' }),
  );

  it('uses the code and outcome of the outermost coded error', () => {
    expect(isTemporary(quorateError('dependency-failed', 'unknown', quorateError('overloaded')))).toBe(false);
    expect(isTemporary(quorateError('sold-out', 'failed', refused))).toBe(false);
    expect(meaningOf(quorateError('overloaded', 'unknown')).outcome).toBe('unknown');
    expect(meaningOf(quorateError('timeout', 'failed')).outcome).toBe('failed');
  });

  it.each([
    ['an overloaded server', quorateError('overloaded'), 'server'],
    ['a full local queue', new OverloadedError('the queue', 1), 'caller'],
    ['a local rate limit', new RefusedError('rate-limited', 'too many'), 'caller'],
    ['a server rate limit', quorateError('rate-limited'), 'neither'],
    ['running out of local file descriptors', wrapped(systemError('EMFILE', { syscall: 'connect' })), 'caller'],
    ['an unreadable response', new MalformedError('no JSON'), 'server'],
    ['a call that the server cannot read', quorateError('malformed'), 'caller'],
    ['calling a follower', quorateError('not-leader'), 'neither'],
    ['a failed dependency of the server', quorateError('dependency-failed'), 'neither'],
    ['a custom handler error', quorateError('sold-out'), 'neither'],
  ])('`meaningOf` reports which party is at fault for %s', (_, error, fault) =>
    expect(meaningOf(error).fault).toBe(fault),
  );

  it.each([
    [wrapped(refused), 'not-taken', 'failed'],
    [wrapped(systemError('UND_ERR_SOCKET')), 'no-answer', 'unknown'],
    [wrapped(systemError('UND_ERR_INFO')), 'no-answer', 'unknown'],
    [wrapped(systemError('ERR_HTTP2_STREAM_ERROR')), 'no-answer', 'unknown'],
    [wrapped(systemError('ERR_HTTP2_SESSION_ERROR')), 'no-answer', 'unknown'],
    [systemError('EHOSTUNREACH', { syscall: 'read' }), 'no-answer', 'unknown'],
    [new DOMException('late', 'TimeoutError'), 'no-answer', 'unknown'],
    [AbortSignal.abort().reason, 'stopped', 'unknown'],
  ])('determines the kind and outcome of platform errors: %#', (error, kind, outcome) => {
    expect(meaningOf(error)).toMatchObject({ kind, outcome });
  });
});

describe('status codes of earlier releases', () => {
  const statuses = (column: 'http' | 'inspection') =>
    Object.entries(ERRORS).flatMap(([code, row]) => (row[column] === undefined ? [] : `${code}=${row[column]}`));

  it('the HTTP statuses of RPC errors are unchanged', () => {
    const released = `invalid-input=400 malformed=400 unauthenticated=401 permission-denied=403 unknown-method=404
      not-found=404 method-not-allowed=405 too-large=413 unsupported-type=415 rate-limited=429 internal=500
      not-supported=501 dependency-failed=502 overloaded=503 unavailable=503 draining=503 timeout=504`;
    expect(statuses('http').sort()).toEqual(words(released).sort());
    const errors = [
      quorateError('too-large'),
      quorateError('sold-out'),
      quorateError('sold-out', 'unknown'),
      wrapped(quorateError('not-found')),
    ];
    expect(errors.map(httpStatusOf)).toEqual([413, 422, 500, 500]);
  });

  it('the HTTP statuses of inspection errors are unchanged', () => {
    const released = `malformed=400 invalid-option=400 unauthorized=401 read-only=403 cross-site=403 wrong-host=403
      not-found=404 unknown-command=404 wrong-method=405 not-json=415 overloaded=503 opening=503 timeout=504`;
    expect(statuses('inspection').sort()).toEqual(words(released).sort());
  });

  it('the gRPC codes for etcd clients are unchanged', () => {
    const codes =
      'malformed too-large duplicate-key no-such-key session-lost lease-exists store-full compacted future-revision';
    expect(words(codes).map((code) => meaningOf(quorateError(code)).grpc)).toEqual([3, 3, 3, 3, 5, 9, 8, 11, 11]);
  });
});

describe('wasNotSent', () => {
  it.each(
    words(`ECONNREFUSED ENOTFOUND EAI_AGAIN UND_ERR_CONNECT_TIMEOUT CONNECT_TIMEOUT
    CERT_HAS_EXPIRED CERT_NOT_YET_VALID DEPTH_ZERO_SELF_SIGNED_CERT SELF_SIGNED_CERT_IN_CHAIN INVALID_PURPOSE
    UNABLE_TO_VERIFY_LEAF_SIGNATURE UNABLE_TO_GET_ISSUER_CERT_LOCALLY ERR_TLS_CERT_ALTNAME_INVALID
    ERR_TLS_HANDSHAKE_TIMEOUT ERR_SSL_WRONG_VERSION_NUMBER ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION
    ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED ERR_SSL_TLSV1_ALERT_UNKNOWN_CA`),
  )('returns true for %s', (code) => expect(wasNotSent(wrapped(systemError(code)))).toBe(true));

  it.each(words('EHOSTUNREACH ENETUNREACH EHOSTDOWN ENETDOWN'))(
    'needs evidence of a connection attempt for %s',
    (code) => {
      const copied = (message: string, cause?: Error) => Object.assign(new Error(message, { cause }), { code });
      const errors = (syscall: string) => [
        copied(`${syscall} ${code}`),
        copied('failed', systemError(code, { syscall })),
      ];
      expect(errors('connect').map((error) => wasNotSent(error))).toEqual([true, true]);
      expect([...errors('read'), copied('failed')].map((error) => wasNotSent(error))).toEqual([false, false, false]);
    },
  );

  it.each([
    ['a copy of a read error', Object.assign(new Error('read ECONNREFUSED'), { code: 'ECONNREFUSED' })],
    ['a connection reset', systemError('ECONNRESET')],
    ['a response timeout', systemError('UND_ERR_HEADERS_TIMEOUT')],
    ['a route that was lost on an open connection', systemError('EHOSTUNREACH', { syscall: 'read' })],
    ['a corrupt TLS record', systemError('ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC')],
    ['a timeout whose last attempt was refused', new TimeoutError('the call', 1, { cause: refused })],
    ['an AggregateError that includes a connection reset', new AggregateError([refused, systemError('ECONNRESET')])],
    ['an empty AggregateError', new AggregateError([])],
    ['an error that contains itself', cyclicError],
  ])('returns false for %s', (_, error) => expect(wasNotSent(wrapped(error))).toBe(false));

  it('returns true when every address failed to connect or no server accepted the call', () => {
    const all = new AggregateError([refused, systemError('ETIMEDOUT', { syscall: 'connect' })]);
    expect(
      [wrapped(all), quorateError('unreachable'), quorateError('unavailable', 'failed', refused)].map((e) =>
        wasNotSent(e),
      ),
    ).toEqual([true, true, true]);
  });

  it('returns false when the error concerns the target of a redirect', () => {
    const urls = ['http://127.0.0.1:81/', 'http://localhost:81', 'http://127.0.0.1/', 'http://127.0.0.2:81/'];
    expect(urls.map((url) => wasNotSent(wrapped(refused), url))).toEqual([true, true, false, false]);
    const unknownHost = systemError('ENOTFOUND', { hostname: 'b.test' });
    expect(['http://a.test', 'http://b.test'].map((url) => wasNotSent(unknownHost, url))).toEqual([false, true]);
  });

  it('returns true for a connection that was reset during the TLS handshake', () => {
    const message = 'Client network socket disconnected before secure TLS connection was established';
    expect(wasNotSent(systemError('ECONNRESET', { message }))).toBe(true);
  });

  it.each([
    [443, [true, false]],
    [80, [false, true]],
  ])('compares port %i with the default port of a URL', (port, expected) => {
    const error = systemError('ECONNREFUSED', { port });
    expect(['https://a.test', 'http://a.test'].map((url) => wasNotSent(error, url))).toEqual(expected);
  });

  it('classifies the errors of real HTTP and TLS connections', async () => {
    const portOf = async (server: Server): Promise<number> => {
      await once(server.listen(0, '127.0.0.1'), 'listening');
      onTestFinished(() => void server.close());
      return (server.address() as AddressInfo).port;
    };
    const { cert, key } = await (await Authority.create('a stranger')).issue('a');
    const untrusted = await portOf(createHttpsServer({ cert, key }));
    const plain = await portOf(createHttpServer(({ socket }) => socket.destroy()));
    const byFetch = (url: string) => fetch(url).then(() => 'answered', wasNotSent);
    const byHttps = async (url: string) => wasNotSent((await once(get(url), 'error'))[0]);
    for (const port of [untrusted, plain]) {
      expect([await byFetch(`https://127.0.0.1:${port}`), await byHttps(`https://127.0.0.1:${port}`)]).toEqual([
        true,
        true,
      ]);
    }
    expect(await byFetch(`http://127.0.0.1:${plain}`)).toBe(false);
  });
});

it('`isTemporary` is true for a `reply-dropped` error only if the send queue was full', () => {
  const dropped = (details: unknown) => Object.assign(quorateError('reply-dropped', 'unknown'), { details });
  const errors = [{ reason: 'queue-full' }, { reason: 'too-large' }, undefined].map(dropped);
  expect(errors.map(isTemporary)).toEqual([true, false, false]);
});

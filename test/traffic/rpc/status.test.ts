import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ERRORS } from '../../../src/core/error-table.ts';
import { isDefiniteRefusal, withUnknownOutcome } from '../../../src/core/outcome.ts';
import { processWarner } from '../../../src/core/report.ts';
import { RequestError } from '../../../src/entries/rpc.ts';
import { envelope, EnvelopeReader } from '../../../src/traffic/rpc/envelopes.ts';
import * as fields from '../../../src/traffic/rpc/grpc/fields.ts';
import { metadataOf, withMetadata } from '../../../src/traffic/rpc/header-metadata.ts';
import { errorOfStatus, STATUSES, statusOf } from '../../../src/traffic/rpc/status.ts';
import { codePoint } from '../../support/code-point.ts';

const trailersOf = (error: RequestError) => fields.statusFields(statusOf(error, 's/m', fields.MAX_DETAIL_BYTES));
const roundTrip = (error: RequestError, path = 's/m') => errorOfStatus(fields.parseStatus(trailersOf(error))!, path);
const errorFromTrailers = (trailers: Record<string, string>) => errorOfStatus(fields.parseStatus(trailers)!, 's/m');

describe('an error sent as a gRPC status', () => {
  it('keeps its code, message, outcome, details and retry delay', () => {
    const options = { details: { item: 'ä' }, retryAfterMs: 1500 };
    const error = roundTrip(new RequestError('sold-out', 'none is left', options));
    expect(error).toMatchObject({ code: 'sold-out', message: 'none is left', outcome: 'failed', ...options });
  });

  it('converts a non-string code and message to strings', () => {
    const error = Object.assign(new RequestError(404 as never, 'a'), { message: undefined });
    expect(roundTrip(error)).toMatchObject({ code: '404', message: 'undefined' });
  });

  it('stays a definite refusal only if it was one, and only for the method that sent it', () => {
    const passedOn = withUnknownOutcome(new RequestError('sold-out', 'a'), { staysRefusal: true });
    const uncertain = new RequestError('sold-out', 'a', { outcome: 'unknown' });
    const received = [roundTrip(passedOn), roundTrip(passedOn, 's/other'), roundTrip(uncertain)];
    expect(received.map((error) => isDefiniteRefusal(error))).toEqual([true, false, false]);
    const statuses = [passedOn, uncertain].map((error) => STATUSES[statusOf(error, 's/m').code]![0]);
    expect(statuses).toEqual(['failed_precondition', 'unknown']);
  });

  it('preserves the outcome `unknown`', () => {
    expect(roundTrip(new RequestError('sold-out', 'a', { outcome: 'unknown' })).outcome).toBe('unknown');
  });

  it('has the outcome `unknown` when it comes from a downstream method, not the method that the client called', () => {
    expect(roundTrip(new RequestError('draining', 'a'), 'middle/m').outcome).toBe('unknown');
  });

  it('keeps Protobuf messages among its details', () => {
    const details = { protobuf: [{ type: 'google.rpc.BadRequest', value: Uint8Array.of(1, 2) }] };
    expect(roundTrip(new RequestError('invalid-input', 'a', { details })).details).toEqual(details);
  });

  it('mentions in its message when oversized details are dropped', () => {
    const error = roundTrip(new RequestError('sold-out', 'a', { details: 'x'.repeat(fields.MAX_DETAIL_BYTES) }));
    expect([error.details, error.message]).toEqual([undefined, expect.stringMatching(/details.*could not be sent/)]);
  });

  it('stays small even for a huge method path', () => {
    const status = statusOf(new RequestError('unknown-method', 'a'), 'x'.repeat(60_000));
    expect(JSON.stringify(fields.statusFields(status)).length).toBeLessThan(1000);
  });

  it.each([0, 1000, fields.MAX_DETAIL_BYTES - 2])(
    "fits nginx's 4 KiB header buffer with %i bytes of details",
    (size) => {
      const details = 'x'.repeat(size);
      for (const character of ['a', '😈', '%']) {
        const trailers = trailersOf(
          new RequestError('c'.repeat(64), character.repeat(10_000), { details, retryAfterMs: 1 }),
        );
        expect(Object.entries(trailers).flat().join('').length).toBeLessThan(3900);
      }
    },
  );

  it('preserves any Unicode message of up to 50 characters', async () => {
    const texts = fc.string({ unit: codePoint, minLength: 1, maxLength: 50 });
    const property = fc.property(texts, (text) => roundTrip(new RequestError('a', text)).message === text);
    await fc.assert(property);
  });

  it.each([
    ['failed', 9],
    ['unknown', 2],
  ] as const)('maps a custom code with the outcome `%s` to the status %i', (outcome, status) => {
    expect(statusOf(new RequestError('sold-out', 'a', { outcome }), 's/m').code).toBe(status);
  });

  it('the error table maps the code of every gRPC status back to that status', () => {
    const rows = STATUSES.slice(1).map(([, code]) => ERRORS[code as keyof typeof ERRORS].grpc);
    expect(rows).toEqual(Array.from({ length: 16 }, (_, at) => at + 1));
  });
});

describe('a status from a third-party server', () => {
  it('has the outcome unknown', () => {
    expect(errorFromTrailers({ 'grpc-status': '14' })).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  });

  it.each(['17', '-1', '', '0x0', '0, 0', 'ok'])(
    'is treated as an error if grpc-status has the invalid value "%s"',
    (text) => {
      expect(fields.parseStatus({ 'grpc-status': text })!.code).not.toBe(0);
      expect(errorFromTrailers({ 'grpc-status': text }).code).toBe('failed');
    },
  );

  it('keeps a message that is badly encoded', () => {
    expect(errorFromTrailers({ 'grpc-status': '3', 'grpc-message': '100% %zz %ff%' }).message).toBe('100% %zz \uFFFD%');
  });

  it('keeps its code when its details cannot be parsed', () => {
    expect(errorFromTrailers({ 'grpc-status': '5', 'grpc-status-details-bin': '////' }).code).toBe('not-found');
  });

  it('ignores details that belong to a different status', () => {
    const error = errorFromTrailers({ ...trailersOf(new RequestError('draining', 'a')), 'grpc-status': '13' });
    expect([error.code, error.outcome]).toEqual(['internal', 'unknown']);
  });
});

describe('gRPC headers', () => {
  it.each([
    [0.2, '1m'],
    [99_999_999, '99999999m'],
    [100_000_000, '100000S'],
    [Infinity, undefined],
  ])('formatTimeout() writes %d ms as %s', (ms, text) => {
    expect(fields.formatTimeout(ms)).toBe(text);
  });

  it('parseTimeout() reads every time unit', () => {
    const texts = ['2H', '2M', '2S', '2m', '2000u', '2000000n'];
    expect(texts.map(fields.parseTimeout)).toEqual([7_200_000, 120_000, 2000, 2, 2, 2]);
  });

  it('metadataOf() pads binary values and omits protocol headers', () => {
    const given = { ':path': '/', te: 'trailers', 'grpc-timeout': '1S', 'a-bin': 'AQ, AQI=', b: 'c' };
    expect(metadataOf(given)).toEqual({ 'a-bin': 'AQ==,AQI=', b: 'c' });
  });

  it('metadata cannot override protocol headers', () => {
    expect(withMetadata({ 'grpc-status': '5' }, { 'grpc-status': '0', te: 'x' }, processWarner)).toEqual({
      'grpc-status': '5',
    });
  });

  it('a numeric metadata value is sent as a string, as in rpcClient', () => {
    expect(withMetadata({}, { count: 5 as never }, processWarner)).toEqual({ count: '5' });
  });
});

describe('messages in a stream', () => {
  it('are parsed correctly however the bytes are split', async () => {
    const cuts = fc.array(fc.nat(200));
    const property = fc.property(fc.array(fc.uint8Array({ maxLength: 20 })), cuts, (messages, at) => {
      const whole = Uint8Array.from(messages.flatMap((bytes, flags) => [...envelope(flags, bytes)]));
      const [reader, found] = [new EnvelopeReader(20, ''), [] as unknown[]];
      const ends = [0, ...at.sort((a, b) => a - b), Infinity];
      ends.slice(1).forEach((end, n) => reader.push(whole.subarray(ends[n], end), (one) => found.push(one)));
      reader.end();
      expect(found).toEqual(messages.map((bytes, flags) => ({ flags, bytes })));
    });
    await fc.assert(property);
  });

  it('are refused when their length has its highest bit set', () => {
    const push = () => new EnvelopeReader(2 ** 31 - 1, '').push(Uint8Array.of(0, 128, 0, 0, 0), () => {});
    expect(push).toThrow(/more than/);
  });
});

describe('the details of a status', () => {
  const detail = { type: 'a.B', value: new Uint8Array(700) };

  it.each([
    ['are too large together', { protobuf: [detail, detail, detail] }],
    ['JSON cannot represent', { count: 1n }],
  ])('are left out for values that %s', (_, details) => {
    expect(roundTrip(new RequestError('sold-out', 'a', { details }))).toMatchObject({
      code: 'sold-out',
      details: undefined,
      message: expect.stringContaining('could not be sent'),
    });
  });

  it('stay JSON when they only look like Protobuf messages', () => {
    const details = { protobuf: [{ type: 'a.B', value: 'text' }] };
    expect(roundTrip(new RequestError('sold-out', 'a', { details })).details).toEqual(details);
  });

  it.each([
    ['0a020803', 3000],
    ['0a041080897a', 2],
  ])('may give a retry delay in only seconds or only nanoseconds: %s', (hex, ms) => {
    const details = [{ type: 'google.rpc.RetryInfo', value: Buffer.from(hex, 'hex') }];
    expect(errorOfStatus({ code: 8, message: '', details }, 's/m').retryAfterMs).toBe(ms);
  });

  it('may be an empty list', () => {
    expect(errorFromTrailers(fields.statusFields({ code: 5, message: 'a', details: [] })).code).toBe('not-found');
  });
});

it.each(['application/grpc; charset=utf-8', 'Application/GRPC', 'application/grpc+proto'])(
  'the content type %s selects Protobuf',
  (type) => {
    expect(fields.codecTypeOf(type)).toBe('application/protobuf');
  },
);

import { describe, expect, it, vi } from 'vitest';
import { checkOptionKeys, checkTlsKeys, pickOptions } from '../../src/core/options.ts';
import { suggestName } from '../../src/core/spelling.ts';
import { catchWarnings } from '../support/warnings.ts';

const KEYS = `id ttlMs delayMs callTimeoutMs weight maxAttempts maxBodyBytes concurrency runAt channelName transport
  directory username secret tls token keys password encryption log`;
const check = (options: object): unknown => checkOptionKeys('open', options, KEYS as never);

it.each([
  ['weigth', 'weight'],
  ['Weight', 'weight'],
  ['waigt', 'weight'],
  ['timeout', 'callTimeoutMs'],
  ['delay_ms', 'delayMs'],
  ['logger', 'log'],
  ['colour', undefined],
  ['constructor', undefined],
  ['x', undefined],
])('the suggested name for %s is %s', (name, meant) => {
  expect(suggestName(name, KEYS.split(/\s+/))).toBe(meant);
});

describe('checkOptionKeys', () => {
  it.each([
    ['ID', 'a', 'id'],
    ['wieght', 0, 'weight'],
    ['concurency', 1, 'concurrency'],
    ['conccurency', 1, 'concurrency'],
    ['delay', 0, 'delayMs'],
    ['delay', '5s', 'delayMs'],
    ['delaySeconds', 5, 'delayMs'],
    ['delay_ms', 5, 'delayMs'],
    ['delayms', 5, 'delayMs'],
    ['dealy', 5, 'delayMs'],
    ['ttl', 5, 'ttlMs'],
    ['delayInMs', 5, 'delayMs'],
    ['maxAge', 5, 'ttlMs'],
    ['jobId', 'a', 'id'],
    ['retries', 0, 'maxAttempts'],
    ['attempts', 0, 'maxAttempts'],
    ['tsl', false, 'tls'],
    ['maxBodyKb', 5, 'maxBodyBytes'],
    ['run_at', 5, 'runAt'],
    ['startAfter', 5, 'runAt'],
    ['timeout', 5, 'callTimeoutMs'],
    ['timeoutMs', 5, 'callTimeoutMs'],
    ['attempts', 5, 'maxAttempts'],
    ['dir', 'a', 'directory'],
    ['user', 'a', 'username'],
    ['pass', 'a', 'password'],
    ['secrets', 'a', 'secret'],
    ['sekrit', 'a', 'secret'],
    ['SECRET', 'a', 'secret'],
    ['sharedSecret', 'a', 'secret'],
    ['ssl', true, 'tls'],
    ['tlsOptions', {}, 'tls'],
    ['authToken', 'a', 'token'],
    ['key', 'a', 'keys'],
    ['encrypted', true, 'encryption'],
  ])('refuses %s with the value %j, and suggests %s', (key, value, meant) => {
    const message = `${key} is not an option of open; did you mean ${meant}?`;
    expect(() => check({ [key]: value })).toThrow(expect.objectContaining({ code: 'unknown-option', message }));
  });

  it('suggests the shortest of several options that end with the key', () => {
    const keys = 'handshakeTimeoutMs callTimeoutMs' as never;
    expect(() => checkOptionKeys('open', { timeout: 5 }, keys)).toThrow('did you mean callTimeoutMs?');
  });

  it('refuses a misspelled option even if a default has set the right one', () => {
    expect(() => check({ delayMs: 0, delay: 5 })).toThrow('did you mean delayMs?');
  });

  it.each<object>([
    { colour: 'red' },
    { constructor: 1 },
    { ip: '10.0.0.1' },
    { name: 'shop' },
    { port: 80 },
    { userId: 'a' },
    { tag: 'a' },
    { lot: 'a' },
    { pid: 1 },
    { bright: true },
    { loo: 'a' },
    { concurrency: 1, concurrent: true },
    { height: undefined, logger: console },
    { ssl: false },
    { authToken: '' },
    { tokenCount: 5 },
    { secret: 'swordfish', secretName: 'fish' },
    { callTimeoutMs: 5, timeout: 5 },
  ])('only warns about the unknown key in %o', (options) => {
    const warnings = catchWarnings();
    check(options);
    expect(warnings).toMatchObject([{ code: 'unknown-option' }]);
  });

  it('warns once about an unknown option, and omits its value', () => {
    const warnings = catchWarnings();
    for (let i = 0; i < 2; i++) check({ id: 'a', flavour: 'swordfish' });
    const message =
      'flavour is not an option of open, and is ignored; remove it, or look up the options in the API docs';
    expect(warnings).toEqual([{ code: 'unknown-option', message }]);
  });

  it('sends the warning to `log` if that option is set', () => {
    const [warnings, log] = [catchWarnings(), vi.fn()];
    check({ colour: 1, log });
    expect([warnings, log.mock.calls]).toEqual([[], [['warn', expect.stringMatching(/^colour /), expect.anything()]]]);
  });

  it.each(['log', 'onError'])('refuses an invalid `%s`, but only where it is an option', (option) => {
    const options = { [option]: 'info' };
    expect(() => checkOptionKeys('open', options, 'log onError' as never)).toThrow(expect.objectContaining({ option }));
    const warnings = catchWarnings();
    checkOptionKeys('open', options, 'id' as never);
    expect(warnings).toMatchObject([{ code: 'unknown-option' }]);
  });

  it('ignores keys whose value is undefined', () => {
    const warnings = catchWarnings();
    check({ secrett: undefined });
    expect(warnings).toEqual([]);
  });

  it('type-checks only if the key list matches the options type exactly', () => {
    const options: { a?: 1; b?: 2 } = {};
    expect(checkOptionKeys('open', options, 'a b')).toBe(options);
    // @ts-expect-error b is missing
    checkOptionKeys('open', options, 'a');
    // @ts-expect-error c is extra
    checkOptionKeys('open', options, 'a b c');
  });
});

it('pickOptions omits keys that are not listed', () => {
  expect(pickOptions({ id: 'a', folder: '.' }, KEYS)).toEqual({ id: 'a' });
});

it.each([
  ['serverName', 'servername'],
  ['caFile', 'ca'],
  ['certPath', 'cert'],
  ['rejectUnauthorised', 'rejectUnauthorized'],
])('checkTlsKeys refuses %s, and suggests %s', (key, meant) => {
  expect(() => checkTlsKeys({ [key]: 'a' })).toThrow(`did you mean ${meant}?`);
});

it('checkTlsKeys allows the other TLS options of Node.js', () => {
  expect(() => checkTlsKeys({ ca: '', crl: '', ciphers: '', maxVersion: '', caFile: undefined })).not.toThrow();
});

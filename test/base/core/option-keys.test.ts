import { describe, expect, it, vi } from 'vitest';
import {
  checkOptionKeysLite,
  checkOptionKeys,
  checkOptionKeysStrict,
  checkTlsKeys,
  suggestName,
  pickOptions,
} from '../../../src/base/core/options.ts';
import { checkOptionNames } from '../../../src/entries/core.ts';
import { catchWarnings } from '../../support/warnings.ts';

const KEYS = `id ttlMs timeoutMs callTimeoutMs weight
  secret tls token keys log`;
const check = (options: object): unknown => checkOptionKeys('open', options, KEYS as never);
const checkProtected = (options: object): unknown => checkOptionKeysStrict('open', options, KEYS as never);

it.each([
  ['weigth', 'weight'],
  ['wieght', 'weight'],
  ['Weight', 'weight'],
  ['waigt', 'weight'],
  ['timeout', 'timeoutMs'],
  ['timeout_ms', 'timeoutMs'],
  ['callTimeout', 'callTimeoutMs'],
  ['ttl', 'ttlMs'],
  ['logger', 'log'],
  ['colour', undefined],
  ['constructor', undefined],
  ['x', undefined],
])('the suggested option name for %s is %s', (name, meant) => {
  expect(suggestName(name, KEYS.split(/\s+/))).toBe(meant);
});

describe('checkOptionKeys', () => {
  it('warns once about an unknown option, suggesting a name and omitting the value', () => {
    const warnings = catchWarnings();
    for (let i = 0; i < 2; i++) check({ id: 'a', wiegth: 'swordfish' });
    expect(warnings).toEqual([
      { code: 'unknown-option', message: 'wiegth is not an option of open; did you mean weight?' },
    ]);
  });

  it('sends the warning to `log` if that option is set', () => {
    const [warnings, log] = [catchWarnings(), vi.fn()];
    check({ colour: 1, log });
    expect([warnings, log.mock.calls]).toEqual([[], [['warn', expect.stringMatching(/^colour /), expect.anything()]]]);
  });

  it('ignores keys whose value is undefined', () => {
    const warnings = catchWarnings();
    check({ secrett: undefined });
    expect(warnings).toEqual([]);
  });

  it.each(['secrets', 'secrett', 'sercet', 'SECRET', 'sharedSecret', 'ssl', 'TLS', 'tlsOptions', 'authToken', 'key'])(
    'warns about the misnamed security option %s, whereas `checkOptionKeysStrict` throws',
    (key) => {
      const warnings = catchWarnings();
      check({ [key]: 'a' });
      expect(warnings).toMatchObject([{ message: expect.stringContaining('It runs WITHOUT') }]);
      expect(() => checkProtected({ [key]: 'a' })).toThrow(expect.objectContaining({ code: 'unknown-option' }));
    },
  );

  it.each([{ ssl: false }, { ttlSeconds: 30 }, { authToken: '' }])(
    'does not mistake %j for a misnamed security option',
    (options) => {
      const warnings = catchWarnings();
      checkProtected(options);
      expect(warnings).toMatchObject([{ message: expect.not.stringContaining('WITHOUT') }]);
    },
  );

  it('warns instead of throwing for `secretName` when `secret` is also set', () => {
    const warnings = catchWarnings();
    checkProtected({ secret: 'swordfish', secretName: 'fish' });
    expect(warnings).toHaveLength(1);
  });

  it('warns instead of throwing for `passwort` when no similar security option exists', () => {
    const warnings = catchWarnings();
    checkProtected({ passwort: 'a' });
    expect(warnings).toHaveLength(1);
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
  expect(pickOptions({ id: 'a', directory: '.' }, KEYS)).toEqual({ id: 'a' });
});

it('checkOptionNames throws for any unknown option', () => {
  expect(() => checkOptionNames('open', { id: 'a' }, { id: true })).not.toThrow();
  expect(() => checkOptionNames('open', { colour: 1 }, { id: true })).toThrow('colour is not an option of open');
});

it('checkTlsKeys warns about misspelled options, and allows other Node.js TLS options', () => {
  const log = vi.fn();
  checkTlsKeys({ ca: '', crl: '', ciphers: '', maxVersion: '', privateKeyEngine: '' }, { log });
  checkTlsKeys({ serverName: '', caFile: '', rejectUnauthorised: true }, { log });
  expect(log.mock.calls.map(([, text]) => /mean (\w+)/.exec(text as string)?.[1])).toEqual([
    'servername',
    'ca',
    'rejectUnauthorized',
  ]);
});

it('checkOptionKeysStrict rejects `encrypted` and suggests `encryption`', () => {
  expect(() => checkOptionKeysStrict('open', { encrypted: true }, 'encryption' as never)).toThrow(
    'did you mean encryption?',
  );
});

it('`checkOptionKeysLite` warns once per unknown key that has a value, and lists the valid options', () => {
  const warnings = catchWarnings();
  const options = { size: 1, sead: 'swordfish', colour: undefined, hsah: null };
  for (let i = 0; i < 3; i++) checkOptionKeysLite('Small', options, 'size seed hash' as never);
  expect(warnings).toEqual([
    { code: 'unknown-option', message: 'sead is not an option of Small; it takes size, seed, hash' },
    { code: 'unknown-option', message: 'hsah is not an option of Small; it takes size, seed, hash' },
  ]);
});

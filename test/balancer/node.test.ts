import { createHmac } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hmacSigner } from 'quorate/balancer/node';

const secret = '0123456789abcdef';

describe('hmacSigner', () => {
  it('signs with HMAC-SHA256 under a derived key, truncated to 128 bits', () => {
    const key = createHmac('sha256', secret).update('quorate/balancer/sessions 1').digest();
    const whole = createHmac('sha256', key).update('text').digest('base64url');
    const signature = hmacSigner(secret).sign('text');
    expect(Buffer.from(signature, 'base64url')).toEqual(Buffer.from(whole, 'base64url').subarray(0, 16));
    expect(signature).toMatch(/^[\w-]{22}$/);
  });

  it('treats a byte secret like the equivalent string', () => {
    expect(hmacSigner(new TextEncoder().encode(secret)).sign('text')).toBe(hmacSigner(secret).sign('text'));
  });

  it('verifies a signature only for the string that was signed', async () => {
    const { sign, verify } = hmacSigner(secret);
    expect(verify('text', sign('text'))).toBe(true);
    await fc.assert(
      fc.property(fc.string(), fc.string(), (text, other) => {
        expect(verify(text, sign(other))).toBe(text === other);
        expect(verify(text, other)).toBe(false);
      }),
    );
  });

  it('accepts only the canonical encoding of a signature', () => {
    const { sign, verify } = hmacSigner(secret);
    const signature = sign('text');
    const bytes = Buffer.from(signature, 'base64url');
    const same = [...'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_']
      .map((last) => signature.slice(0, -1) + last)
      .filter((text) => Buffer.from(text, 'base64url').equals(bytes));
    expect(same).toHaveLength(16); // four bits of the last character are not used
    expect(same.filter((text) => verify('text', text))).toEqual([signature]);
    expect(verify('text', `${signature}=`)).toBe(false);
  });

  it('signs with the current secret, and also verifies with `previous` secrets', () => {
    const old = hmacSigner('fedcba9876543210');
    const both = hmacSigner(secret, { previous: ['fedcba9876543210'] });
    expect([both.verify('x', old.sign('x')), both.verify('x', both.sign('x'))]).toEqual([true, true]);
    expect([hmacSigner(secret).verify('x', both.sign('x')), old.verify('x', both.sign('x'))]).toEqual([true, false]);
  });

  it.each([
    [() => hmacSigner('0123456789abcde'), 'length of secret is 15; it must be at least 16 bytes'],
    [() => hmacSigner(new Uint8Array(15)), 'length of secret is 15; it must be at least 16 bytes'],
    [() => hmacSigner(undefined as never), 'length of secret is 0; it must be at least 16 bytes'],
    [() => hmacSigner(secret, { previous: ['short'] }), 'length of previous[0] is 5; it must be at least 16 bytes'],
    [() => hmacSigner(secret, { previous: [secret, secret, secret, secret] }), 'a list of at most 3 secrets'],
    [() => hmacSigner(secret, { previous: secret as never }), 'a list of at most 3 secrets'],
  ])('rejects invalid secrets: %s', (make, message) => {
    expect(make).toThrow(message);
  });

  it('measures the minimum secret length in bytes, not characters', () => {
    expect(() => hmacSigner('üüüüüüüü')).not.toThrow();
  });
});

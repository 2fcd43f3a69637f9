import type { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { namesIn } from '../../src/transport/tcp/certificate.ts';

it("TLS name matching ignores the common name if a certificate's alternative names are unreadable", () => {
  const certificate = {
    get subjectAltName(): string {
      throw new Error('Failed to format subject alternative name');
    },
    toLegacyObject: () => ({ subject: { CN: 'a' } }),
  };
  expect(namesIn(certificate as X509Certificate)).toEqual({ ids: [], hosts: [] });
});

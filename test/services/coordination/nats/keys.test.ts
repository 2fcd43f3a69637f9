import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeKey, encodeKey, filterOf } from '../../../../src/services/coordination/nats/keys.ts';

it('`encodeKey` turns any key into a valid, decodable NATS subject that matches its prefix filters', async () => {
  const key = fc.string({ unit: 'grapheme', minLength: 1 }).map((text) => text.replace(/\p{Surrogate}/gu, '/'));
  await fc.assert(
    fc.property(key, fc.nat(), (text, at) => {
      const subject = encodeKey(text);
      expect(subject).toMatch(/^[\w=-]+(\.[\w=-]+)*$/);
      expect(decodeKey(subject)).toBe(text);
      const filter = filterOf(text.slice(0, at % (text.length + 1)));
      expect(filter.endsWith('>') && subject.startsWith(filter.slice(0, -1))).toBe(true);
    }),
  );
});

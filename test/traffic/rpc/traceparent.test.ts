import { describe, expect, it } from 'vitest';
import { formatTraceparent, parseTraceparent, randomId } from '../../../src/traffic/rpc/middleware/tracing.js';

const ids = `${'0af7651916cd43dd8448eb211c80319c'}-${'b7ad6b7169203331'}`;

describe('traceparent', () => {
  it('of 55 characters is kept', () => {
    const text = `00-${ids}-01`;
    expect(text).toHaveLength(55);
    expect(formatTraceparent(parseTraceparent(text)!)).toBe(text);
  });

  it.each([
    ['version 00 with more behind it', `00-${ids}-01-x`],
    ['a later version with more that does not follow a dash', `cc-${ids}-01.x`],
    ['version ff', `ff-${ids}-01`],
    ['capitals', `00-${ids.toUpperCase()}-01`],
    ['a trace id of zeros', `00-${'0'.repeat(32)}-b7ad6b7169203331-01`],
    ['a parent id of zeros', `00-0af7651916cd43dd8448eb211c80319c-${'0'.repeat(16)}-01`],
    ['the header twice', `00-${ids}-01, 00-${ids}-01`],
    ['nothing', undefined],
  ])('begins a new trace: %s', (_, text) => {
    expect(parseTraceparent(text)).toBeNull();
  });

  it('of a later version with more behind a dash is kept', () => {
    expect(parseTraceparent(`cc-${ids}-01-x`)).toMatchObject({ spanId: 'b7ad6b7169203331', sampled: true });
  });

  it('has flags that are bits', () => {
    expect(parseTraceparent(`00-${ids}-fe`)).toMatchObject({ sampled: false, random: true });
    expect(parseTraceparent(`00-${ids}-05`)).toMatchObject({ sampled: true, random: false });
  });

  it('never has an id of zeros', () => {
    const draws = [0, 0, 0.5, 0];
    expect(randomId(16, () => draws.shift()!)).toBe('8000000000000000');
  });
});

import { describe, expect, it } from 'vitest';
import { processWarner } from '../../../src/core/report.ts';
import { propagateMetadata, type Metadata } from '../../../src/traffic/rpc/metadata.ts';
import { tracing } from '../../../src/traffic/rpc/middleware/tracing.ts';
import {
  formatTraceparent,
  parseTraceparent,
  randomId,
  extractParent,
} from '../../../src/traffic/rpc/trace-context.ts';

const ids = `${'0af7651916cd43dd8448eb211c80319c'}-${'b7ad6b7169203331'}`;

describe('traceparent', () => {
  it('round-trips in its standard 55-character form', () => {
    const text = `00-${ids}-01`;
    expect(text).toHaveLength(55);
    expect(formatTraceparent(parseTraceparent(text)!)).toBe(text);
  });

  it.each([
    ['version 00 with trailing data', `00-${ids}-01-x`],
    ['a later version with trailing data but no dash', `cc-${ids}-01.x`],
    ['version ff', `ff-${ids}-01`],
    ['capitals', `00-${ids.toUpperCase()}-01`],
    ['a trace id of zeros', `00-${'0'.repeat(32)}-b7ad6b7169203331-01`],
    ['a parent id of zeros', `00-0af7651916cd43dd8448eb211c80319c-${'0'.repeat(16)}-01`],
    ['the header twice', `00-${ids}-01, 00-${ids}-01`],
    ['nothing', undefined],
  ])('is rejected as invalid: %s', (_, text) => {
    expect(parseTraceparent(text)).toBeNull();
  });

  it('is accepted in a later version with extra fields after a dash', () => {
    expect(parseTraceparent(`cc-${ids}-01-x`)).toMatchObject({ spanId: 'b7ad6b7169203331', sampled: true });
  });

  it('has its flags parsed as a bit field', () => {
    expect(parseTraceparent(`00-${ids}-fe`)).toMatchObject({ sampled: false, random: true });
    expect(parseTraceparent(`00-${ids}-05`)).toMatchObject({ sampled: true, random: false });
  });

  it('is never generated with an all-zero id', () => {
    const draws = [0, 0, 0.5, 0];
    expect(randomId(16, () => draws.shift()!)).toBe('8000000000000000');
  });
});

describe('tracestate', () => {
  const traceparent = `00-${ids}-01`;
  const members = (count: number, value = '1'): string =>
    Array.from({ length: count }, (_, i) => `${String(i).padStart(2, '0')}=${value}`).join(',');
  /** Returns the tracestate that `tracing` keeps, and the tracestate that is propagated without `tracing`. */
  const kept = (metadata: Metadata): unknown[] => {
    const onward: Metadata = {};
    propagateMetadata(metadata, onward, processWarner);
    extractParent(metadata);
    return [metadata.tracestate, onward.tracestate];
  };

  it.each(['a=1,b@c/d*_-= 2', members(32), `${'k'.repeat(256)}=${'v'.repeat(256)}`])(
    'is propagated when it is valid: %#',
    (tracestate) => {
      expect(kept({ traceparent, tracestate })).toEqual([tracestate, tracestate]);
    },
  );

  it.each([
    ...['', 'a', 'A=1', 'a =1', '@a=1', 'a.b=1', 'a=', 'a=1=2', 'a=1,b=é'],
    ...[members(33), `${'k'.repeat(257)}=1`, `k=${'v'.repeat(257)}`],
  ])('is dropped when it is invalid: %#', (tracestate) => {
    expect(kept({ traceparent, tracestate })).toEqual([undefined, undefined]);
  });

  it('is dropped with an invalid traceparent', () => {
    expect(kept({ traceparent: 'ff', tracestate: 'a=1' })).toEqual([undefined, undefined]);
  });

  it('is propagated without whitespace and empty members', () => {
    expect(kept({ traceparent, tracestate: 'a=1 ,,\tb=2' })).toEqual(['a=1,b=2', 'a=1,b=2']);
  });

  it('is truncated to the members that fit in 4096 characters', () => {
    const value = 'v'.repeat(237);
    expect(members(17, value)).toHaveLength(4096);
    expect(kept({ traceparent, tracestate: members(18, value) })).toEqual([members(17, value), members(17, value)]);
  });
});

it('a call with its own traceparent inherits neither traceparent nor tracestate', () => {
  const own = { traceparent: `00-${ids}-00` };
  propagateMetadata({ traceparent: `00-${ids}-01`, tracestate: 'a=1' }, own, processWarner);
  expect(own).toEqual({ traceparent: `00-${ids}-00` });
});

it.each([
  [{}, false, 0],
  [{ traceparent: `00-${ids}-00` }, true, 0],
  [{ traceparent: `00-${ids}-01` }, false, 1],
])(
  '`tracing` with the metadata %j and `isSampled` returning %s records %i spans',
  (metadata: Metadata, isSampled, count) => {
    const spans: unknown[] = [];
    const handle = tracing({ onSpan: (span) => spans.push(span), isSampled: () => isSampled })(() => 7);
    expect(handle(null, { service: 's', method: 'm', metadata })).toBe(7);
    expect(spans).toHaveLength(count);
  },
);

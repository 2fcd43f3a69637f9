import { describe, expect, it } from 'vitest';
import { OwnMetadata } from '../../../src/replication/membership/own-metadata.ts';
import { MembershipHarness } from './machine-harness.ts';

it('`OwnMetadata` keeps `withEntry` values out of the base metadata on a read-modify-write', () => {
  const own = new OwnMetadata({ zone: 'x', role: 'plain' }).withEntry('role', 'web').withEntry('port', '80');
  expect(own.withEntry('role', null).all).toEqual({ zone: 'x', role: 'plain', port: '80' });
  expect(own.withBase({}).all).toEqual({ role: 'web', port: '80' });
  expect(own.withBase({ ...own.all, zone: 'y' }).withEntry('port', null).all).toEqual({ zone: 'y', role: 'web' });
});

describe('individual metadata entries', () => {
  it('survive replacing the base metadata, and leave no copy when removed', () => {
    const set = new OwnMetadata({ zone: 'x' }).withEntry('port', '1').withEntry('port', '2');
    expect(set.withBase({ zone: 'y', port: '3' }).all).toEqual({ zone: 'y', port: '2' });
    expect(set.withBase(set.all).withEntry('port', null).all).toEqual({ zone: 'x' });
  });

  it('share the 512-byte limit with the base metadata', () => {
    const half = 'x'.repeat(300);
    expect(() => new OwnMetadata({ a: half }).withEntry('b', half)).toThrow('211 of 512 are free');
    expect(() => new OwnMetadata({}).withEntry('b', half).withBase({ a: half })).toThrow('used by setMetadataEntry');
    expect(new OwnMetadata({}).withEntry('b', half).withEntry('b', half).all).toEqual({ b: half });
  });
});

it('the metadata size limit counts UTF-8 bytes, not characters', () => {
  expect(() => new MembershipHarness({ metadata: { text: '€'.repeat(170) } })).toThrow('512 bytes');
});

import { describe, expect, it } from 'vitest';
import { Fence, memoryStore, Mutex, type Fenced } from '../../../../src/entries/coordination.ts';

const etcd = (token: bigint | string, isShared = false) => ({ engine: 'etcd', token, isShared });

describe('a fence', () => {
  it('accepts the same token repeatedly, and any higher token', () => {
    const fence = new Fence();
    for (const token of [5n, 5n, 8n, 8n]) fence.check(etcd(token));
    expect(fence.state).toEqual({ engine: 'etcd', exclusive: '8', highest: '8' });
  });

  it('rejects a token lower than the highest it has seen', () => {
    const fence = new Fence();
    fence.check(etcd(8n));
    expect(() => fence.check(etcd(7n))).toThrow(expect.objectContaining({ code: 'stale-token', outcome: 'failed' }));
  });

  it('compares tokens numerically, even when they are strings', () => {
    const fence = new Fence();
    fence.check(etcd('9'));
    fence.check(etcd('10'));
    fence.check(etcd('9007199254740993'));
    expect(() => fence.check(etcd('9007199254740992'))).toThrow('the token 9007199254740992 is too old');
  });

  it('accepts a grant that was serialized as JSON', async () => {
    const fence = new Fence();
    const mutex = new Mutex(memoryStore(), 'job');
    const sent: string[] = [];
    for (let owner = 0; owner < 2; owner++) await mutex.run((lock) => void sent.push(JSON.stringify({ lock })));
    const [former, latest] = sent.map((text) => (JSON.parse(text) as { lock: Fenced }).lock);
    fence.check(latest!);
    expect(() => fence.check(former!)).toThrow(expect.objectContaining({ code: 'stale-token' }));
  });

  it('rejects any token from another engine with `foreign-token`', () => {
    const fence = new Fence();
    fence.check(etcd(8n));
    for (const token of [1n, 100n]) {
      const check = () => fence.check({ engine: 'redis', token });
      expect(check).toThrow(expect.objectContaining({ code: 'foreign-token' }));
      expect(check).toThrow('is from redis: this resource knows tokens of etcd');
    }
    fence.check(etcd(8n));
  });

  it('rejects a token from another cluster of the same engine with `foreign-token`', () => {
    const fence = new Fence();
    fence.check(etcd(8n)); // from an older version, whose tokens had no cluster
    fence.check({ ...etcd(8n), cluster: 'one' });
    expect(new Fence(fence.state).state).toEqual({ engine: 'etcd', cluster: 'one', exclusive: '8', highest: '8' });
    const check = () => new Fence(fence.state).check({ ...etcd(9n), cluster: 'two' });
    expect(check).toThrow(expect.objectContaining({ code: 'foreign-token' }));
    expect(check).toThrow('is from etcd cluster two: this resource knows tokens of etcd cluster one');
    fence.check(etcd(9n));
  });

  it('accepts concurrent readers, and rejects them after the next writer', () => {
    const fence = new Fence();
    fence.check(etcd(5n, true));
    fence.check(etcd(6n, true));
    fence.check(etcd(5n, true));
    fence.check(etcd(7n));
    expect(() => fence.check(etcd(6n, true))).toThrow(expect.objectContaining({ code: 'stale-token' }));
  });

  it('refuses a writer after a later reader', () => {
    const fence = new Fence();
    fence.check(etcd(5n));
    fence.check(etcd(6n, true));
    expect(() => fence.check(etcd(5n))).toThrow(expect.objectContaining({ code: 'stale-token' }));
  });

  it('can be restored from its JSON state', () => {
    const first = new Fence();
    expect(first.state).toBeNull();
    first.check(etcd(8n));
    first.check(etcd(9n, true));
    const next = new Fence(JSON.parse(JSON.stringify(first.state)));
    expect(next.state).toEqual(first.state);
    expect(() => next.check(etcd(8n))).toThrow(expect.objectContaining({ code: 'stale-token' }));
    next.check(etcd(8n, true));
  });

  it.each([
    [null, 'request'],
    [{ engine: '', token: 1n }, 'engine'],
    [{ engine: 'etcd', cluster: '', token: 1n }, 'cluster'],
    [{ engine: 'etcd', token: 5 }, 'token'],
    [{ engine: 'etcd', token: -1n }, 'token'],
    [{ engine: 'etcd', token: '' }, 'token'],
    [{ engine: 'etcd', token: '0x10' }, 'token'],
    [{ engine: 'etcd', token: '9'.repeat(1_000_000) }, 'token'],
  ])('names the invalid field of a malformed request (%#)', (request, option) => {
    const fence = new Fence();
    expect(() => fence.check(request as never)).toThrow(expect.objectContaining({ code: 'invalid-option', option }));
    expect(fence.state).toBeNull();
  });

  it('names the invalid field of a malformed stored state', () => {
    expect(() => new Fence({ engine: 'etcd', exclusive: '1', highest: 'x' })).toThrow('stored.highest is "x"');
    expect(() => new Fence('etcd' as never)).toThrow('stored is "etcd"');
  });
});

describe('a fence that has seen several tokens', () => {
  it('remembers its cluster after a token without a cluster', () => {
    const fence = new Fence();
    fence.check({ engine: 'etcd', cluster: 'a', token: 1n });
    fence.check({ engine: 'etcd', token: 2n });
    expect(() => fence.check({ engine: 'etcd', cluster: 'b', token: 3n })).toThrow('cannot be compared');
  });

  it('rejects a writer older than the newest reader, even after checking an older reader', () => {
    const fence = new Fence();
    for (const token of [9n, 3n]) fence.check({ engine: 'etcd', token, isShared: true });
    expect(() => fence.check({ engine: 'etcd', token: 5n })).toThrow('too old');
  });
});

it('a fence accepts successive tokens from the same cluster', () => {
  const fence = new Fence();
  for (const token of [1n, 2n, 3n]) fence.check({ ...etcd(token), cluster: 'east' });
  expect(fence.state).toMatchObject({ cluster: 'east', highest: '3' });
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  comparePositions,
  formatToken,
  joinTokens,
  parseToken,
  Session,
  splitToken,
  type SessionToken,
} from '../../../src/entries/session-token.ts';
import { at } from './token-setup.ts';
import { withRetired } from '../../../src/replication/session-token/token.ts';

const position = fc.record({ epoch: fc.nat(3), index: fc.nat(9) });
const tokens = fc.dictionary(fc.constantFrom('a', 'b c', 'ü=;', '__proto__', 'constructor'), position);

describe('session tokens', () => {
  it('compare the epoch first: (1, 900) joined with (2, 50) is (2, 50)', () => {
    expect(joinTokens({ s: at(1, 900) }, { s: at(2, 50) })).toEqual({ s: at(2, 50) });
    expect(joinTokens({ s: at(2, 50) }, { s: at(1, 900) })).toEqual({ s: at(2, 50) });
    expect(comparePositions(at(2, 50), at(1, 900))).toBeGreaterThan(0);
  });

  it('have a commutative, associative and idempotent join', async () => {
    await fc.assert(
      fc.property(tokens, tokens, tokens, (a, b, c) => {
        const joined = joinTokens(joinTokens(a, b), c);
        expect(joinTokens(joinTokens(c, a), joinTokens(b, a))).toEqual(joined);
        expect(joinTokens(joined, b)).toEqual(joined);
      }),
    );
  });

  it('round-trip through a canonical printable string', async () => {
    expect(formatToken({ users: at(1, 900), orders: at(2, 50) })).toBe('1:orders=2.50;users=1.900');
    await fc.assert(
      fc.property(tokens, (token) => {
        const text = formatToken(token);
        expect(text).toMatch(/^[\x21-\x7e]+$/);
        expect(parseToken(text)).toEqual({ ...token });
        expect(formatToken(parseToken(text))).toBe(text);
      }),
    );
  });

  it('are rejected by `parseToken` if malformed or larger than 1000 shards', () => {
    const wrong = ['2:a=1.1', '1:a', '1:a=1', '1:a=1.x', '1:%=1.1', '1:a=1.99999999999999999', '1:a=1.1;', 'a=1.1'];
    for (const text of wrong) expect(() => parseToken(text), text).toThrow('session token');
    const many = `1:${Array.from({ length: 1001 }, (_, i) => `s${i}=1.1`).join(';')}`;
    expect(() => parseToken(many)).toThrow('session token');
  });

  it('pass the position of a split shard on to both child shards', () => {
    const token: SessionToken = { all: at(1, 7), other: at(1, 1) };
    expect(splitToken(token, 'all', ['left', 'right'])).toEqual({ left: at(1, 7), right: at(1, 7), other: at(1, 1) });
    expect(splitToken({ ...token, all: at(1, 7) }, 'all', ['all', 'new'])).toMatchObject({
      all: at(1, 7),
      new: at(1, 7),
    });
    expect(splitToken(token, 'constructor', ['x'])).toBe(token);
  });

  it('only advance, whatever order responses arrive in', () => {
    const session = new Session();
    expect(session.token).toBe('');
    for (const text of ['1:s=1.5', '1:s=1.3', '1:t=1.1', '']) session.receive(text);
    expect(session.token).toBe('1:s=1.5;t=1.1');
  });

  it('drop shards that a response marks as retired', () => {
    const session = new Session();
    for (const text of ['1:s=1.5;t=1.1', '1:t=1.2;s=00.0']) session.receive(text);
    expect(session.token).toBe('1:t=1.2');
  });

  it("keep a shard's position when a late response reports it at zero", () => {
    const session = new Session();
    for (const text of ['1:s=1.5', '1:s=0.0']) session.receive(text);
    expect(session.token).toBe('1:s=1.5');
  });

  it('treat a shard that is marked as retired as position zero when parsed', () => {
    expect(parseToken('1:s=00.0')).toEqual({ s: at(0, 0) });
  });
});

describe('a token in string form', () => {
  it('is accepted and returned by `splitToken` and `joinTokens`', () => {
    expect(splitToken('1:a=1.5;b=0.2', 'a', ['a1', 'b'])).toBe('1:a1=1.5;b=1.5');
    expect([splitToken('1:b=0.2', 'constructor', ['c']), splitToken(undefined, 'a', ['c'])]).toEqual(['1:b=0.2', '']);
    expect(joinTokens('1:a=0.9;b=0.2', '1:a=0.10')).toBe('1:a=0.10;b=0.2');
    expect(formatToken(joinTokens({ a: { epoch: 0, index: 1 } }, ''))).toBe(formatToken('1:a=0.1'));
  });

  it('is rejected with a clear error if invalid', () => {
    expect(() => splitToken('a=1.5', 'a', ['b'])).toThrow('is not a session token');
    expect(() => joinTokens('', new Map() as never)).toThrow('it must be a session token');
    expect(() => formatToken({ '\ud800': { epoch: 0, index: 1 } })).toThrow('well-formed Unicode');
  });
});

it('`formatToken` rejects tokens that `parseToken` would reject', () => {
  const shards = (count: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [i, { epoch: 0, index: 1 }]));
  expect(parseToken(formatToken(shards(1000)))).toEqual(shards(1000));
  expect(() => formatToken(shards(1001))).toThrow('at most 1000 shards');
  for (const index of [-1, 0.5, 2 ** 53]) expect(() => formatToken({ a: { epoch: 0, index } })).toThrow('token.a');
});

it('a session rejects a 1001st shard, and keeps its token unchanged', () => {
  const session = new Session();
  const full = formatToken(
    Object.fromEntries(Array.from({ length: 1000 }, (_, n) => [`s${n}`, { epoch: 0, index: 1 }])),
  );
  session.receive(full);
  expect(() => session.receive('1:more=0.1')).toThrow(expect.objectContaining({ code: 'overloaded' }));
  expect(session.token).toBe(full);
});

it('`parseToken` rejects an epoch above `Number.MAX_SAFE_INTEGER` as malformed', () => {
  expect(() => parseToken('1:a=9007199254740993.1')).toThrow(expect.objectContaining({ code: 'malformed' }));
});

it('a session at the shard limit accepts a new shard if the same response covers an old shard', () => {
  const session = new Session();
  session.seen = Object.fromEntries(Array.from({ length: 1000 }, (_, n) => [`s${n}`, at(0, 1)]));
  session.receive('1:new=0.1;s0=00.1');
  expect(['new', 's0', 's1'].map((shard) => shard in session.seen)).toEqual([true, false, true]);
});

it('a session keeps a shard marked as covered if it has already seen a later position of that shard', () => {
  const session = new Session();
  for (const text of ['1:s=0.6;t=0.5;u=0.4', '1:s=00.5;t=00.5;u=00.5']) session.receive(text);
  expect(session.token).toBe('1:s=0.6');
});

it("`withRetired` marks only as many covered shards as fit in the token's byte and shard limits", () => {
  const covered = { x: at(0, 1), y: at(0, 2) };
  const long = `1:${Array.from({ length: 999 }, (_, n) => `s${n}=0.1`).join(';')}`;
  expect(withRetired('1:s=0.1', [], 14, covered)).toBe('1:s=0.1;x=00.1');
  expect(withRetired(long, [], Infinity, covered)).toBe(`${long};x=00.1`);
});

describe('a token that was percent-encoded for a cookie', () => {
  it('keeps all its shards', () => {
    const text = '1:orders=2.50;users=1.900';
    expect(formatToken(parseToken(encodeURIComponent(text)))).toBe(text);
  });

  it('is malformed if its encoding is broken', () => {
    expect(() => parseToken('1%3Aorders%3')).toThrow(expect.objectContaining({ code: 'malformed' }));
  });
});

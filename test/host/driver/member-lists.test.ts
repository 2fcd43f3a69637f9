import { expect, it } from 'vitest';
import type { Channel } from '../../../src/entries/core.ts';
import { maxPayloadBytes, describeSizeLimit } from '../../../src/host/driver/group.ts';
import { MAX_MEMBERS, parseMembers, sameMembers } from '../../../src/host/driver/members.ts';

const list = (ids: Iterable<string>) => Array.from(ids, (id) => ({ id, address: 'here' }));

it('sameMembers detects a difference in length, id or address', () => {
  const members = list('abc');
  const changed = members.flatMap((member, i) => [
    members.with(i, { ...member, id: 'x' }),
    members.with(i, { ...member, address: 'there' }),
  ]);
  expect([list('ab'), list('abcd'), ...changed].filter((other) => sameMembers(members, other))).toEqual([]);
  expect(sameMembers(members, list('abc'))).toBe(true);
});

it.each(['aab', 'abb', 'aba', 'acb'])('parseMembers rejects the ids %s, which are not strictly ascending', (ids) => {
  expect(parseMembers(list(ids))).toBeUndefined();
});

it('parseMembers accepts at most MAX_MEMBERS members', () => {
  const members = list(Array.from({ length: MAX_MEMBERS + 1 }, (_, i) => `n${100 + i}`));
  expect(parseMembers(members.slice(1))).toEqual(members.slice(1));
  expect(parseMembers(members)).toBeUndefined();
});

it.each(['abc', 'bac', 'cba'])('`maxPayloadBytes` uses the smallest message size limit among the members %s', (ids) => {
  const limits: Record<string, number> = { a: 10_001, b: 20_002, c: 90_009 };
  const channel = { supports: { maxBytes: 50_005 }, maxBytesTo: (id: string) => limits[id]! } as Channel;
  expect(maxPayloadBytes(channel, [...ids])).toBe(10_001 - 4096);
  expect(describeSizeLimit(channel, [...ids])).toContain('a message to a,');
});

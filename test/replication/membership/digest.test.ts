import { describe, expect, it } from 'vitest';
import { nextRandom, seedRandom } from '../../../src/entries/core.ts';
import { hashKey32 } from '../../../src/entries/hashing.ts';
import { create, type Member } from '../../../src/entries/membership.ts';
import { differenceOf, Digest, isDigest, bucketCountFor } from '../../../src/replication/membership/digest.ts';
import { MemberTable } from '../../../src/replication/membership/member-table.ts';
import { isLive } from '../../../src/replication/membership/member.ts';
import { memberOf, runOf, MembershipHarness } from './machine-harness.ts';

const many = Array.from({ length: 1000 }, (_, i) => memberOf(`m${i}`));

const digestOf = (members: readonly Member[], buckets: number): Uint8Array => new Digest(members).bytes(buckets);

function tableOf(members: readonly Member[]): MemberTable {
  const table = new MemberTable([], 0, {});
  table.digest(null, 16); // from here on, the digest is updated incrementally
  for (const member of members) table.add({ member, accuser: null }, null);
  return table;
}

/** A reference implementation of the digest's wire format, which is the same in all versions. */
function naiveDigest(members: readonly Member[], buckets: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(4 * buckets));
  for (const { name, run, incarnation } of members) {
    const hash = hashKey32(name);
    const at = 4 * (hash % buckets);
    view.setInt32(at, view.getInt32(at, true) ^ hashKey32(`${run} ${incarnation}`, hash), true);
  }
  return new Uint8Array(view.buffer);
}

describe('a digest', () => {
  it.each([16, 512, 2048])('matches the wire format of earlier versions, with %i buckets', (buckets) => {
    const members = many.map((_, i) =>
      memberOf(`${'~'.repeat(i % 7)}${i}`, { run: runOf(i ** 5), incarnation: i * i }),
    );
    expect(digestOf(members, buckets)).toEqual(naiveDigest(members, buckets));
  });

  it('stays correct as members are added, updated and removed', () => {
    const random = seedRandom(1, 1);
    const below = (count: number): number => Math.floor(nextRandom(random) * count);
    const table = new MemberTable([], 0, {});
    const self = memberOf('self');
    for (let i = 0; i < 500; i++) {
      const state = (['alive', 'alive', 'suspect', 'failed', 'left'] as const)[below(5)]!;
      const member = memberOf(`m${below(8)}`, { state, run: runOf(100 + below(2)), incarnation: below(2) });
      if (below(10) === 0) table.delete(member.name);
      else table.set({ member, accuser: null }, null, i);
      expect(table.digest(self, 16)).toEqual(naiveDigest([self, ...table.members()].filter(isLive), 16));
    }
  });

  it('finds the members of a bucket as members are added, removed and reordered', () => {
    const random = seedRandom(1, 1);
    const below = (count: number): number => Math.floor(nextRandom(random) * count);
    const table = new MemberTable([], 0, {});
    for (let i = 0; i < 500; i++) {
      const member = memberOf(`m${below(40)}`, { state: below(3) === 0 ? 'failed' : 'alive' });
      if (below(10) === 0) table.delete(member.name);
      else table.set({ member, accuser: null }, null, i);
      table.nextProbeTarget(random);
      const bucket = below(16);
      const theirs = new Uint8Array(64).fill(1, 4 * bucket + (i % 4), 4 * bucket + (i % 4) + 1);
      const expected = [...table.members()].filter(({ name }) => hashKey32(name) % 16 === bucket);
      expect(table.differing(theirs, new Uint8Array(64))).toEqual(expected);
    }
  });

  it('finds the first and last of 3000 members added after it was created', () => {
    const members = Array.from({ length: 3000 }, (_, i) => memberOf(`m${i}`));
    const differing = tableOf(members).differing(digestOf(members, 2048), digestOf(members.slice(1, -1), 2048));
    expect(differing).toEqual(expect.arrayContaining([members[0], members.at(-1)]));
  });

  it('is read correctly at an unaligned offset in a message', () => {
    const message = Uint8Array.of(1, ...digestOf(many, 16), 1);
    expect(differenceOf(message.subarray(1, -1), digestOf(many, 16))).toBeNull();
  });

  it('does not depend on the order of members', () => {
    expect(differenceOf(digestOf(many, 512), digestOf([...many].reverse(), 512))).toBeNull();
  });

  it.each([
    ['is missing', many.slice(1)],
    ['was restarted', [memberOf('m0', { run: runOf(200) }), ...many.slice(1)]],
    ['has a newer incarnation', [memberOf('m0', { incarnation: 1 }), ...many.slice(1)]],
  ])('finds a member that %s, with few false positives', (_, others) => {
    const differing = tableOf(many).differing(digestOf(many, 512), digestOf(others, 512))!;
    expect(differing).toContain(many[0]);
    expect(differing.length).toBeLessThan(10);
  });

  it('has at most 2048 buckets, and fewer if the byte limit requires', () => {
    expect([bucketCountFor(2, 1e6), bucketCountFor(1000, 1e6), bucketCountFor(65_536, 1e6)]).toEqual([16, 512, 2048]);
    expect([bucketCountFor(1000, 1000), bucketCountFor(1000, 63)]).toEqual([128, 0]);
    expect([64, 8192, 4, 96, 16_384].map((bytes) => isDigest(new Uint8Array(bytes)))).toEqual([
      true,
      true,
      false,
      false,
      false,
    ]);
  });
});

describe('anti-entropy sync between two members', () => {
  /** Runs a sync exchange to completion, and returns the number of members in each message. */
  function compare(a: MembershipHarness, b: MembershipHarness): number[] {
    const sizes: number[] = [];
    a.clear().advance(10_000);
    let message = a.sent.map((sent) => sent.message).find(({ type }) => type === 'sync');
    for (let [to, from] = [b, a]; message !== undefined; [to, from] = [from, to]) {
      if (message.type === 'sync') sizes.push(message.members.length);
      to.clear().receive(from.machine.self.name, message);
      message = to.sent.map((sent) => sent.message).find(({ type }) => type === 'sync');
    }
    return sizes;
  }

  it('exchanges little more than the missing members, and both sides converge', () => {
    const a = new MembershipHarness({ name: 'a' }).meet(memberOf('b'), ...many.slice(1));
    const b = new MembershipHarness({ name: 'b' }).meet(memberOf('a'), ...many.slice(0, -1));
    const sizes = compare(a, b);
    expect(sizes).toHaveLength(3);
    expect(Math.max(...sizes)).toBeLessThan(20);
    for (const { machine } of [a, b]) expect([machine.member('m0'), machine.member('m999')]).not.toContain(undefined);
  });

  it('stops gossiping updates that both members already have', () => {
    const a = new MembershipHarness({ name: 'a' }).meet(memberOf('b'), ...many);
    const b = new MembershipHarness({ name: 'b' }).meet(memberOf('a'), ...many);
    a.advance(3000);
    const before = a.machine.waiting.updates;
    compare(a, b);
    expect(a.machine.waiting.updates).toBeLessThan(before);
  });

  it.each([
    [128, false],
    [129, true],
  ])('decides whether to sync again early after the digests match (%i queued updates: %s)', (updates, isSoon) => {
    const known = many.slice(0, updates);
    const solo = new MembershipHarness().meet(...known);
    const state = solo.machine.state();
    const machine = create(solo.options, { ...state, timers: { ...state.timers, sync: 180_000 } });
    const digest = digestOf([machine.self, ...known], 64);
    const message = { type: 'sync', ask: false, time: 0, members: [known[0]!], digest } as const;
    machine.step({ type: 'message', from: 'm0', message }, 0);
    expect(machine.state().timers['sync']! < 10_000).toBe(isSoon);
  });

  it('sends the full member list to an older peer that sends no digest', () => {
    const solo = new MembershipHarness().meet(...many).clear();
    solo.receive('m1', { type: 'sync', ask: true, time: 0, members: [many[1]!] });
    expect(solo.sent).toMatchObject([
      { message: { type: 'sync', members: expect.toSatisfy((all: unknown[]) => all.length === 1001) } },
    ]);
  });
});

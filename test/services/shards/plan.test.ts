import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { plan } from '../../../src/services/shards/plan.ts';

type Owners = (string | undefined)[];

const NAMES = [...'abcdefg'];
const anyMembers = fc.shuffledSubarray(NAMES, { minLength: 1 });
const anyOwners = fc.array(fc.constantFrom(undefined, ...NAMES), { minLength: 1, maxLength: 60, size: 'max' });

const countOf = (owners: Owners, member: string): number => owners.filter((owner) => owner === member).length;
const moved = (from: Owners, to: Owners): Owners => from.filter((owner, shard) => owner !== to[shard]);

describe('plan', () => {
  it('assigns all shards evenly (within one), regardless of member order', async () => {
    await fc.assert(
      fc.property(anyOwners, anyMembers, (owners, members) => {
        const planned = plan(owners, members);
        const counts = members.map((member) => countOf(planned, member));
        expect(counts.reduce((a, b) => a + b)).toBe(owners.length);
        expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
        expect(plan(owners, [...members].reverse())).toEqual(planned);
      }),
    );
  });

  it('moves only a minimal share to a joining member, and only the shards of a leaving member', async () => {
    await fc.assert(
      fc.property(anyOwners, anyMembers, fc.constantFrom('0', 'z'), (owners, members, joining) => {
        const before = plan(owners, members);
        const after = plan(before, [...members, joining]);
        expect(moved(after, before)).toEqual(Array(Math.floor(owners.length / (members.length + 1))).fill(joining));
        const [leaving, ...others] = members;
        expect(moved(before, plan(before, others))).toEqual(before.filter((owner) => owner === leaving));
      }),
    );
  });

  it('stays the same while it is being carried out, so no shard moves twice', async () => {
    await fc.assert(
      fc.property(anyOwners, anyMembers, fc.iterator(fc.nat(), { minLength: Infinity }), (start, members, choices) => {
        const [owners, goal] = [[...start], plan(start, members)];
        for (;;) {
          const wrong = [...owners.keys()].filter((shard) => owners[shard] !== goal[shard]);
          if (wrong.length === 0) return;
          const shard = wrong[(choices.next().value as number) % wrong.length]!;
          owners[shard] = owners[shard] === undefined ? goal[shard] : undefined;
          expect(plan(owners, members).join()).toBe(goal.join());
        }
      }),
    );
  });

  it('leaves all shards unassigned when there are no members', () => {
    expect(plan(['a', undefined], [])).toEqual([undefined, undefined]);
  });
});

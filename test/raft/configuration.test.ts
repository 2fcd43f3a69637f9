import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import type { Member } from '../../src/entries/host.ts';
import { disjointQuorums, isQuorum, reached, requireIntersection } from '../../src/entries/quorum.ts';
import { configurationOf as newConfiguration, type Configuration } from '../../src/entries/raft.ts';
import {
  isJoint,
  memberIdsIn,
  membersIn,
  quorumIn,
  reachedIn,
  voterIdsIn,
} from '../../src/raft/leader-log/configuration.ts';
import { nextConfiguration } from '../../src/raft/leader-log/membership.ts';
import { parseConfiguration } from '../../src/raft/leader-log/parse.ts';
import { budget } from '../support/budget.ts';
import { configurationOf, formatConfiguration, membersOf } from './script.ts';

type Target = Pick<Configuration, 'voters' | 'learners'>;

/** More steps than any change takes. */
const MAX_STEPS = 10;

/** The sequence of configurations from `from` to `target`, including `from`. */
function stepsTo(target: Target, from: Configuration): Configuration[] {
  const steps = [from];
  while (steps.length < MAX_STEPS) {
    const next = nextConfiguration(steps.at(-1)!, target, () => true);
    if (next === null || next === undefined) break;
    steps.push(next);
  }
  return steps;
}

/** Parses the short notation for configurations: `voters|outgoing +learner`. */
function parse(text: string): Configuration {
  const [voting = '', ...learners] = text.split(' +');
  const [voters = '', outgoing = ''] = voting.split('|').map((part) => part.trim());
  return configurationOf(ids(voters), { outgoing: ids(outgoing), learners });
}

function ids(text: string): string[] {
  return text === '' ? [] : text.split(' ');
}

describe('a configuration', () => {
  it('sorts its members by id and strips unknown fields', () => {
    const extra = { id: 'b', address: 'x', note: 1 };
    expect(newConfiguration([extra, { id: 'a', address: null }], membersOf(['d', 'c']))).toEqual({
      voters: [
        { id: 'a', address: null },
        { id: 'b', address: 'x' },
      ],
      outgoing: [],
      learners: membersOf(['c', 'd']),
    });
  });

  it('counts outgoing voters as voters, and learners only as members', () => {
    const configuration = parse('a b|b c +d');
    expect(isJoint(configuration)).toBe(true);
    expect(voterIdsIn(configuration)).toEqual(['a', 'b', 'c']);
    expect(memberIdsIn(configuration)).toEqual(['a', 'b', 'c', 'd']);
  });

  it('lists each member once, with its new address', () => {
    const at = (id: string, address: string): Member => ({ id, address });
    const voters = [at('a', 'new'), at('b', 'new')];
    const configuration = { voters, outgoing: [at('a', 'old'), at('c', 'old')], learners: [at('c', 'new')] };
    expect(membersIn(configuration)).toEqual([at('a', 'new'), at('b', 'new'), at('c', 'new')]);
  });

  it.each([
    ['a b c', [['a', 'b']], [['a']]],
    ['a b c d', [['a', 'b', 'c']], [['a', 'b']]],
    ['a b c +d +e', [['a', 'b']], [['a', 'd', 'e']]],
    ['a b c|a d e', [['a', 'b', 'd'], ['b', 'c', 'd', 'e']], [['a', 'b', 'c'], ['a', 'd', 'e'], ['b', 'd']]], // prettier-ignore
    ['a b c|d e f', [['a', 'b', 'd', 'e']], [['a', 'b', 'c'], ['d', 'e', 'f'], ['a', 'b', 'c', 'd']]], // prettier-ignore
  ])('%s requires a majority in each of its voter sets', (text, quorums, others) => {
    const quorum = quorumIn(parse(text));
    for (const set of quorums) expect([set, isQuorum(quorum, set)]).toEqual([set, true]);
    for (const set of others) expect([set, isQuorum(quorum, set)]).toEqual([set, false]);
  });
});

/* The applicable cases from `confchange/testdata` in etcd's raft, labelled with their file names. */
describe('the steps of a membership change', () => {
  it.each([
    // simple_idempotency
    ['adding an existing voter does nothing', 'a b', 'a b', []],
    ['adding an existing learner does nothing', 'a +b', 'a +b', []],
    // simple_promote_demote
    ['a learner becomes a voter in a single step', 'a +b', 'a b', ['a b']],
    ['a voter becomes a learner in a single step', 'a b', 'a +b', ['a +b']],
    ['a promotion plus a demotion uses joint consensus', 'a b +c', 'a c +b', ['a c|a b +b', 'a c +b']],
    // simple_safety: two voters cannot be added at once in a single step
    ['two voters are added', 'a', 'a b c', ['a +b +c', 'a b c|a', 'a b c']],
    ['two voters are removed', 'a b c', 'a', ['a|a b c', 'a']],
    // update_node
    ['updating a member without changing it does nothing', 'a b', 'a b', []],
    // joint_autoleave and joint_idempotency
    ['leaves a joint configuration that leads to the target', 'a b c|a', 'a b c', ['a b c']],
    ['first leaves a joint configuration that leads elsewhere', 'a b c|a', 'a', ['a b c', 'a|a b c', 'a']],
    // joint_learners_next: a demoted member votes until the joint configuration is left
    ['two voters become learners', 'a b c', 'a +b +c', ['a|a b c +b +c', 'a +b +c']],
    // joint_safety
    ['leaves a joint configuration before changing learners', 'a|a b', 'a +c', ['a', 'a +c']],
    // cases that etcd leaves to its callers
    ['a new voter is a learner first', 'a b c', 'a b c d', ['a b c +d', 'a b c d']],
    ['a learner is added', 'a', 'a +b', ['a +b']],
    ['a learner is removed', 'a +b', 'a', ['a']],
    ['a voter is removed', 'a b', 'a', ['a']],
    ['one voter is replaced', 'a b c', 'a b d', ['a b c +d', 'a b d|a b c', 'a b d']],
    ['all voters are replaced', 'a b', 'c d', ['a b +c +d', 'c d|a b', 'c d']],
    ['voters and learners swap roles', 'a b +c +d', 'c d +a +b', ['c d|a b +a +b', 'c d +a +b']],
  ])('%s: %s to %s', (_, from, to, steps) => {
    expect(stepsTo(parse(to), parse(from)).slice(1).map(formatConfiguration)).toEqual(steps);
  });

  it.each(['a', 'b'])('changes the address of %s in one step, without joint consensus', (moved) => {
    const at = (id: string, address: string) => [{ id, address: id === moved ? address : 'stays' }];
    const [from, to] = ['x', 'y'].map((address) => newConfiguration(at('a', address), at('b', address)));
    expect(stepsTo(to!, from!)).toEqual([from, to]);
  });

  it("updates a learner's address before promoting it, since the old one may be unreachable", () => {
    const at = (address: string) => [{ id: 'b', address }];
    const alone = [{ id: 'a', address: null }];
    const next = nextConfiguration(
      newConfiguration(alone, at('x')),
      newConfiguration([...alone, ...at('y')]),
      () => false,
    );
    expect(next).toEqual(newConfiguration(alone, at('y')));
  });

  it('adds new servers as learners with their target address', () => {
    const to = newConfiguration([
      { id: 'a', address: null },
      { id: 'b', address: 'here' },
    ]);
    expect(nextConfiguration(parse('a'), to, () => false)!.learners).toEqual([{ id: 'b', address: 'here' }]);
  });

  it('`nextConfiguration` without a target exits joint consensus, and otherwise returns null', () => {
    expect(formatConfiguration(nextConfiguration(parse('a b c|a d +d'), null, () => false)!)).toBe('a b c +d');
    expect(nextConfiguration(parse('a b c +d'), null, () => true)).toBe(null);
  });

  it('waits for every future voter to catch up', () => {
    const late = (name: string) => nextConfiguration(parse('a +b +c'), parse('a b c'), (id) => id !== name);
    expect(late('b')).toBe(undefined);
    expect(late('c')).toBe(undefined);
    expect(formatConfiguration(late('d')!)).toBe('a b c|a');
  });

  it('does not wait for learners that stay learners', () => {
    expect(formatConfiguration(nextConfiguration(parse('a b +c'), parse('a +c'), () => false)!)).toBe('a +c');
  });
});

const SERVERS = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

type Role = 'voter' | 'learner' | 'none';
const anyRole = fc.constantFrom<Role>('voter', 'voter', 'learner', 'none');
const anyAddress = fc.constantFrom(null, 'x', 'y');

/** At least one voter, any learners. */
const anyTarget: fc.Arbitrary<Configuration> = fc
  .array(fc.record({ role: anyRole, address: anyAddress }), { minLength: SERVERS.length, maxLength: SERVERS.length })
  .map((roles) => {
    const membersWith = (wanted: Role): Member[] => {
      return SERVERS.map((id, i) => ({ id, ...roles[i]! }))
        .filter(({ role }) => role === wanted)
        .map(({ id, address }) => ({ id, address }));
    };
    return newConfiguration(membersWith('voter'), membersWith('learner'));
  })
  .filter(({ voters }) => voters.length > 0);

/** Includes joint configurations, which a new leader may find in its log. */
const anyConfiguration = fc.oneof(
  anyTarget,
  fc.tuple(anyTarget, anyTarget).map(([next, before]) => ({ ...next, outgoing: before.voters })),
);

function countChangedVoters(a: Configuration, b: Configuration): number {
  const [first, second] = [a.voters, b.voters].map((voters) => new Set(voters.map(({ id }) => id)));
  return [...first!, ...second!].filter((id) => first!.has(id) !== second!.has(id)).length;
}

async function forAnyChange(check: (steps: Configuration[], target: Configuration) => void): Promise<void> {
  await fc.assert(
    fc.property(anyConfiguration, anyTarget, (from, target) => {
      check(stepsTo(target, from), target);
    }),
    { numRuns: budget(60, 2000) },
  );
}

describe('a change between arbitrary configurations', () => {
  it('ends at the target configuration', async () => {
    await forAnyChange((steps, target) => expect(steps.at(-1)).toEqual(target));
  });

  it('takes four steps at most', async () => {
    await forAnyChange((steps) => expect(steps.length).toBeLessThanOrEqual(5));
  });

  it('has intersecting quorums in every two consecutive configurations', async () => {
    await forAnyChange((steps) => {
      for (let i = 1; i < steps.length; i++) {
        requireIntersection(quorumIn(steps[i - 1]!), quorumIn(steps[i]!), [
          formatConfiguration(steps[i - 1]!),
          formatConfiguration(steps[i]!),
        ]);
      }
    });
  });

  it('is joint exactly when more than one voter differs', async () => {
    await forAnyChange((steps) => {
      for (let i = 1; i < steps.length; i++) {
        const [before, next] = [steps[i - 1]!, steps[i]!];
        if (isJoint(before)) expect([isJoint(next), next.voters]).toEqual([false, before.voters]);
        else expect(isJoint(next)).toBe(countChangedVoters(before, next) > 1);
        if (isJoint(next)) expect(next.outgoing).toEqual(before.voters);
      }
    });
  });

  it('promotes only existing members to voter', async () => {
    await forAnyChange((steps) => {
      for (let i = 1; i < steps.length; i++) {
        const before = memberIdsIn(steps[i - 1]!);
        for (const { id } of steps[i]!.voters) expect(before).toContain(id);
      }
    });
  });

  it('produces only configurations that the parser accepts', async () => {
    await forAnyChange((steps) => {
      for (const configuration of steps) expect(parseConfiguration(configuration)).toEqual(configuration);
    });
  });

  it('lets a new leader leave any joint step safely without knowing the target', async () => {
    await forAnyChange((steps) => {
      for (const configuration of steps) {
        const next = nextConfiguration(configuration, null, () => false);
        expect(next === null).toBe(!isJoint(configuration));
        if (next === null || next === undefined) continue;
        expect(isJoint(next)).toBe(false);
        expect(disjointQuorums(quorumIn(configuration), quorumIn(next))).toBe(null);
      }
    });
  });

  it('never repeats a configuration', async () => {
    await forAnyChange((steps) => {
      expect(new Set(steps.map((configuration) => JSON.stringify(configuration))).size).toBe(steps.length);
    });
  });
});

it('`reachedIn` agrees with the quorum system of every configuration of up to five servers', () => {
  const random = seededRandom(1);
  const subsets = Array.from({ length: 32 }, (_, bits) => [...'abcde'].filter((_, at) => (bits >> at) & 1));
  for (const [voters, outgoing] of subsets.slice(1).flatMap((voters) => subsets.map((old) => [voters, old] as const))) {
    const [incoming, old] = [voters, outgoing].map((ids) => ids.map((id) => ({ id, address: null })));
    const configuration = { voters: incoming!, outgoing: old!, learners: [] };
    const values = new Map([...'abcde'].map((id) => [id, Math.floor(6 * random())]));
    const [system, valueOf] = [quorumIn(configuration), (id: string) => values.get(id)!];
    expect(reachedIn(configuration, valueOf)).toBe(reached(system, system.members.map(valueOf)));
  }
});

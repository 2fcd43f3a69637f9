import { beforeAll, describe, expect, it } from 'vitest';
import { always, explore, sometimes, type Model, type Symmetry } from '../../../../src/entries/testing.ts';
import { representative } from '../../../../src/tools/testing/explorer/symmetry.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { acceptorsSymmetry, paxos, type PaxosState } from '../../../stress/models/paxos.ts';
import { managersSymmetry, twoPhaseCommit, type TwoPhaseState } from '../../../stress/models/two-phase-commit.ts';
import { canonical, naiveExplore } from './naive.ts';

function permutations(size: number): readonly (readonly number[])[] {
  if (size === 0) return [[]];
  return permutations(size - 1).flatMap((rest) =>
    rest.map((_, i) => rest.toSpliced(i, 0, size - 1)).concat([[...rest, size - 1]]),
  );
}

/** Identifies a state's equivalence class by brute force: the smallest canonical string over all permutations. */
function classOf<State>(symmetry: Symmetry<State>, state: State): string {
  return permutations(symmetry.size)
    .map((permutation) => canonical(symmetry.permute(state, permutation)))
    .sort()[0]!;
}

function states<State>(model: Model<State>): readonly State[] {
  const all = new Map<string, State>();
  const note = (state: State): boolean => all.set(canonical(state), state) === all;
  naiveExplore({ ...model, within: note });
  return [...all.values()];
}

describe('symmetry of two-phase commit', () => {
  const { managers, groups } = budget({ managers: 3, groups: 80 }, { managers: 4, groups: 166 });
  suite(twoPhaseCommit(managers), managersSymmetry(managers), groups);
});
describe.runIf(isThorough)('symmetry of Paxos, 3 acceptors, ballots 0 and 1', () => {
  suite(paxos({ ballots: 2 }), acceptorsSymmetry(3), 857);
});

function suite<State>(model: Model<State>, symmetry: Symmetry<State>, groups: number): void {
  let all: readonly State[];
  beforeAll(() => void (all = states(model)));

  it('explores one state per equivalence class', () => {
    const expected = new Set(all.map((state) => classOf(symmetry, state))).size;
    expect(expected).toBe(groups);
    expect(explore({ ...model, symmetry })).toMatchObject({ distinct: expected, complete: true, violation: null });
    const { key: _key, ...keyless } = symmetry;
    expect(explore({ ...model, symmetry: keyless }).distinct).toBe(expected);
  });

  it('picks the same representative for all states of an equivalence class', () => {
    for (const state of all.filter((_, i) => i % 97 === 0)) {
      const members = permutations(symmetry.size).map((permutation) => symmetry.permute(state, permutation));
      const texts = members.map((member) => canonical(representative(symmetry, member)));
      expect(new Set(texts).size).toBe(1);
      expect(classOf(symmetry, representative(symmetry, state))).toBe(classOf(symmetry, state));
    }
  });
}

it('a counterexample found with symmetry consists of real transitions', () => {
  const model = { ...paxos({ ballots: 2 }), symmetry: acceptorsSymmetry(3) };
  const accepted = always<PaxosState>('no two ballots', (state) =>
    state.accepted.some((bits) => (bits & (bits - 1)) === 0),
  );
  const path = explore({ ...model, properties: [accepted] }).violation!.path!;
  expect(path.length).toBeGreaterThan(8);
  for (let i = 1; i < path.length; i++) {
    const followers: string[] = [];
    model.next(path[i - 1]!.state, (action, state) => followers.push(action + canonical(state)));
    expect(followers).toContain(path[i]!.action + canonical(path[i]!.state));
  }
});

it.runIf(isThorough)('symmetry reduction needs far fewer states and still finds the shortest example', () => {
  const symmetric = explore({ ...twoPhaseCommit(5), symmetry: managersSymmetry(5) });
  expect(symmetric.distinct).toBe(314);
  const example = sometimes<TwoPhaseState>(
    'two prepared',
    ({ managers }) => managers.filter((m) => m === 'prepared').length === 2,
  );
  const found = explore({ ...twoPhaseCommit(5), symmetry: managersSymmetry(5), properties: [example] });
  expect(found.properties[0]!.path).toHaveLength(3);
});

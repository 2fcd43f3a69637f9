import { counter, map, MergeState, register, set } from '../../../../src/entries/merge.ts';
import type { Random } from '../random.ts';
import { tryDecode, ensure, ensureSame, type Target } from '../target.ts';

const shape = { tags: set<string | number>(), title: register<unknown>(), counts: map(counter()) };

function stateOf(id: string, random: () => number): MergeState<typeof shape> {
  return new MergeState(shape, { id, random });
}

/** A state that two replicas have changed. */
function valid(random: Random): Uint8Array {
  const states = ['a', 'b'].map((id) => stateOf(id, () => random.below(1000) / 1000));
  for (let i = random.below(12); i > 0; i--) {
    const { data } = random.pick(states);
    if (random.oneIn(2)) data.tags.add(random.name(12));
    if (random.oneIn(3)) data.tags.clear();
    if (random.oneIn(3)) data.title.set(random.name(12));
    if (random.oneIn(2)) data.counts.get(random.pick(['x', 'y'])).add(random.below(300));
    if (random.oneIn(4)) data.counts.delete('x');
    if (random.oneIn(3)) states[0]!.merge(states[1]!.encode());
  }
  return random.pick(states).encode();
}

/**
 * Fuzzes encoded CRDT states and deltas. Any accepted state must be readable, and must replicate to another replica
 * unchanged.
 */
export const mergedState: Target = {
  name: 'merged-state',
  valid,
  check(input) {
    const state = stateOf('c', () => 0.5);
    if (tryDecode(() => state.merge(input)) === undefined) return 'rejected';
    const { data } = state;
    for (const key of data.counts.keys()) ensure(Number.isFinite(data.counts.get(key).value), 'a counter is a number');
    void [...data.tags, data.title.get()];
    const other = stateOf('d', () => 0.5);
    other.merge(state.encode());
    ensureSame('the state of another replica', state.encode(), other.encode());
    return 'accepted';
  },
};

import { expect, it } from 'vitest';
import { Positions } from '../../../src/replication/merge/replica/positions.ts';
import { RETIREMENTS } from '../../../src/replication/merge/retired.ts';
import { MergeStore } from '../../../src/replication/merge/store.ts';

/** The positions of the run `own` in the group `g`, after one event of each of `writers`. */
function setUp(writers: readonly string[]) {
  const store = new MergeStore();
  for (const run of writers) store.addEvent(run);
  const forgottenRuns = { has: (run: string) => run === 'forgotten', isLost: (run: string) => run === 'crashed' };
  return { store, positions: new Positions(store, 'g', forgottenRuns as never, () => store.addEvent('own')) };
}
const at = (index: number, flags = {}) => ({ epoch: 0, index, ...flags });
/** Each of these runs takes 15 bytes of a token. */
const runs = (count: number) => Array.from({ length: count }, (_, n) => `run${100 + n}`);

it('a token has the latest write of each run, and no shard of another group', () => {
  const { positions } = setUp(['a', 'b', 'b']);
  expect(positions.positionsFor(['g/a', 'h/a'], {}, true)).toEqual({ 'g/a': at(1), 'g/b': at(2) });
});

it('a session waits for an unknown run, but not for a garbage-collected run', () => {
  const token = setUp([]).positions.positionsFor(['g/new', 'g/constructor', 'g/forgotten'], {}, true);
  expect(token).toEqual({ 'g/new': at(0), 'g/constructor': at(0), 'g/forgotten': at(Number.MAX_SAFE_INTEGER) });
});

it.each([
  ['g/crashed', 2, true],
  ['g/crashed', 1, false],
  ['g/running', 2, false],
])(
  'flags a missing write as lost only if its writer has crashed (shard %s, write %i, lost: %s)',
  (shard, index, isLost) => {
    const token = setUp(['crashed', 'running']).positions.positionsFor([shard], { [shard]: at(index) }, true);
    expect(token[shard]).toEqual(at(1, isLost ? { isLost } : {}));
  },
);

it.each([
  [100, true, 100],
  [101, true, 1],
  [101, false, 101],
])(
  'a token for %i runs is shortened only if too long and the replica can write (can write: %s, positions: %i)',
  (count, canWrite, length) => {
    expect(Object.keys(setUp(runs(count)).positions.positionsFor([], {}, canWrite))).toHaveLength(length);
  },
);

it('a shortened token keeps the retirement count and later writes, and flags covered runs', () => {
  const { store, positions } = setUp([...runs(101), RETIREMENTS]);
  positions.positionsFor([], {}, true);
  store.addEvent('run100');
  expect(positions.positionsFor(['g/run101'], {}, true)).toEqual({
    'g/own': at(1),
    [`g/${RETIREMENTS}`]: at(1),
    'g/run100': at(2),
    'g/run101': at(1, { isCovered: true }),
  });
});

it('a replica makes only one empty write for a token that cannot be shortened', () => {
  const { store } = setUp(['own']);
  new Positions(store, 'g'.repeat(1500), {} as never, () => store.addEvent('own')).positionsFor([], {}, true);
  expect(store.context.vector).toEqual({ own: 2 });
});

it('a shard is retired only if its run is in this group, was forgotten, and has not returned', () => {
  const { store, positions } = setUp(['live', 'returned']);
  for (const run of ['old', 'returned']) store.forget(run);
  const shards = ['g/old', 'h/old', 'g/live', 'g/returned', 'g/new'];
  expect(shards.filter((shard) => positions.isRetired(shard))).toEqual(['g/old']);
});

import { describe, expect, it } from 'vitest';
import { eventually, explore, type ExploreOptions, type Model } from '../../../../src/entries/testing.ts';

/** A fake clock that the model advances to simulate work. */
class WorkClock {
  ms = 0;
  readonly limit = { maxMs: 100, now: (): number => this.ms };
}

/** A model with infinitely many states. */
const endless = { initial: [0], next: (n: number, to: (action: string, n: number) => void) => to('add', n + 1) };

describe.each(['breadth-first', 'depth-first'] as const)('a %s search with `maxMs: 100`', (order) => {
  const search = <State>(work: WorkClock, model: Model<State>, options: ExploreOptions = {}): unknown => {
    const { stopped, complete } = explore(model, { order, ...work.limit, ...options });
    return [stopped, complete];
  };

  it('stops on time when every state is slow to expand', () => {
    const work = new WorkClock();
    const next: (typeof endless)['next'] = (n, to) => ((work.ms += 10), endless.next(n, to));
    expect(search(work, { ...endless, next })).toEqual(['maxMs', false]);
    expect(work.ms).toBeLessThan(150);
  });

  it('stops soon when states become slow late in the search', () => {
    const work = new WorkClock();
    const next: (typeof endless)['next'] = (n, to) => ((work.ms += n > 1100 ? 10 : 0.0001), endless.next(n, to));
    expect(search(work, { ...endless, next })).toEqual(['maxMs', false]);
    expect(work.ms).toBeLessThan(1000);
  });

  it('stops on time when one state has thousands of successors', () => {
    const work = new WorkClock();
    const wide: Model<number> = {
      initial: [0],
      next: (from, to) => {
        for (let n = 1; from === 0 && n < 5000; n++) to('go', ((work.ms += 1), n));
      },
      within: () => (work.ms += 1) > 0,
    };
    expect(search(work, wide)).toEqual(['maxMs', false]);
    expect(work.ms).toBeLessThan(5000 + 300); // all successors are generated, but not processed
  });

  it('stops on time while checking an `eventually` property', () => {
    const work = new WorkClock();
    const counter: Model<number> = {
      initial: [0],
      next: (n, to) => n < 400 && to('add', n + 1),
      properties: [eventually('the end', (n) => ((work.ms += 1), n === 400))],
    };
    const { stopped, complete, properties } = explore(counter, { order, ...work.limit });
    expect([stopped, complete, properties[0]!.outcome]).toEqual(['maxMs', false, 'undecided']);
    expect(work.ms).toBeLessThan(300);
    expect(explore(counter, { order }).violation).toBeNull();
  });
});

describe('permuting symmetric components', () => {
  /** A model of interchangeable components without any transitions. */
  const staticModel = (parts: readonly number[], tried: () => void): Model<readonly number[]> => ({
    initial: [parts],
    next: () => {},
    symmetry: {
      size: parts.length,
      permute: (state, permutation) => (tried(), state.map((_, i) => state[permutation.indexOf(i)]!)),
    },
  });
  const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

  it('stops trying permutations at `maxMs`', () => {
    const work = new WorkClock();
    const model = staticModel(numbers(10), () => (work.ms += 0.2));
    expect(explore(model, work.limit)).toMatchObject({ distinct: 0, stopped: 'maxMs', complete: false });
    expect(work.ms).toBeLessThan(150);
  });

  it('rejects a state that would need over ten million permutations', () => {
    let tried = 0;
    expect(() => explore(staticModel(numbers(11), () => tried++))).toThrow(
      'symmetry.key is undefined; it must be a function that gives different parts different keys: 11 parts of one state have the same key',
    );
    expect(tried).toBeLessThan(100);
  });

  it('does not permute identical components among themselves', () => {
    let tried = 0;
    const parts = [...numbers(20).fill(7), 1, 2];
    expect(explore(staticModel(parts, () => tried++))).toMatchObject({ distinct: 1, complete: true });
    expect(tried).toBeLessThan(22 * 21 + 22 * 21);
  });
});

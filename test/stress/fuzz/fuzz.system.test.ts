import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { budget, FIRST_SEED } from '../../support/budget.ts';
import { Corpus, readInput } from './corpus.ts';
import { minimise } from './minimise.ts';
import { fuzzBlock, Inputs, tryInput } from './run.ts';
import { ensure, type Target } from './target.ts';
import { targets } from './targets/index.ts';

const corpus = new Corpus(fileURLToPath(new URL('kept', import.meta.url)));
/** The number of inputs per decoder. `npm run fuzz` tries a million. */
const INPUTS = budget(120, 2000);
const SEED = FIRST_SEED + 6;

describe.each([...targets.values()])('$name', (target) => {
  it('holds its invariants on mutated and random bytes', async () => {
    const { finding, rejected } = await fuzzBlock(target, { seed: SEED, first: 0, count: INPUTS });
    expect(finding, `seed ${SEED}`).toBeNull();
    expect(rejected).toBeGreaterThan(INPUTS / 10); // otherwise too many inputs are valid
    expect(rejected).toBeLessThan(INPUTS * 0.99); // otherwise too few inputs are valid
  });

  it('holds its invariants on the regression corpus', async () => {
    for (const path of corpus.paths(target.name)) {
      expect(await tryInput(target, readInput(path)), path).not.toBeInstanceOf(Error);
    }
  });
});

describe('a fuzz run', () => {
  /** A target that fails if the input contains the same large byte twice. */
  const broken: Target = {
    name: 'broken',
    valid: (random) => random.bytes(40),
    check(input) {
      const large = input.filter((byte) => byte > 250);
      ensure(new Set(large).size === large.length, `${large.length} large bytes, not all different`);
      return 'accepted';
    },
  };

  it("derives each input only from the seed and the input's index", () => {
    const draw = (seed: number, first: number): string[] => {
      const inputs = new Inputs(broken, seed);
      return Array.from({ length: 20 }, (_, i) => Buffer.from(inputs.get(first + i)).toString('hex'));
    };
    expect(draw(1, 0)).toEqual(draw(1, 0));
    expect(draw(1, 0).slice(10)).toEqual(draw(1, 10).slice(0, 10));
    expect(draw(1, 0)).not.toEqual(draw(2, 0));
  });

  it('stops at the first failure and shrinks its input', async () => {
    const { inputs, finding } = await fuzzBlock(broken, { seed: 1, first: 0, count: 10_000 });
    expect(inputs).toBeLessThan(10_000);
    expect(finding!.message).toContain('large bytes');
    const small = await minimise(broken, finding!.input);
    expect([small.length, small[0]! > 250, small[0] === small[1]]).toEqual([2, true, true]);
    expect(await minimise(broken, small)).toEqual(small);
    const odd = Uint8Array.of(1, 2, 255, 3, 255);
    expect(await minimise(broken, odd)).toEqual(Uint8Array.of(255, 255));
  });
});

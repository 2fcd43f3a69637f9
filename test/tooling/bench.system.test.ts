import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { sideBySide, type Subject } from '../../bench/cluster/cases.ts';
import { runSuite, type MeasuredCase } from '../../bench/harness.ts';
import { isThorough } from '../support/budget.ts';

/** Creates a benchmark case that returns `values` round by round, and records its calls. */
function measured(name: string, values: readonly number[], calls: string[], peer?: string): MeasuredCase {
  let round = 0;
  return {
    name,
    unit: 'ms',
    ...(peer === undefined ? {} : { peer }),
    measure: () => {
      calls.push(name);
      return values[round++]!;
    },
    close: () => void calls.push(`close ${name}`),
  };
}

describe('runSuite', () => {
  it('alternates between cases, returns their medians, and closes them', async () => {
    const calls: string[] = [];
    const cases = [measured('a', [1, 9, 2], calls), measured('b', [5, 4, 6], calls, 'other@1.0.0')];
    expect(await runSuite('some', cases, { rounds: 3, seconds: 1 })).toEqual([
      { suite: 'some', case: 'a', unit: 'ms', value: 2, first: 1, peer: null },
      { suite: 'some', case: 'b', unit: 'ms', value: 5, first: 5, peer: 'other@1.0.0' },
    ]);
    expect(calls).toEqual(['a', 'b', 'a', 'b', 'a', 'b', 'close a', 'close b']);
  });

  it('averages the two middle values when the number of rounds is even', async () => {
    const [result] = await runSuite('some', [measured('a', [1, 10, 3, 2], [])], { rounds: 4, seconds: 1 });
    expect(result!.value).toBe(2.5);
  });

  it('computes the ratio between contenders separately for each round', async () => {
    const cases = [measured('a', [2, 20, 300, 4, 1], []), measured('a', [1, 10, 100, 1, 1], [], 'other')];
    const [, theirs] = await runSuite('some', cases, { rounds: 5, seconds: 1 });
    expect(theirs!.ratio).toEqual([2, 2, 3]);
  });

  it('orders rounds so that each contender runs once in each position and after each rival', async () => {
    let order = '';
    const cases = [...'abcd'].map((peer) => ({
      ...measured('one', [], [], peer),
      measure: () => (order += peer).length,
    }));
    await runSuite('some', cases, { rounds: 4, seconds: 1 });
    expect(order.match(/..../g)).toEqual(['abdc', 'cdba', 'bcad', 'dacb']);
  });

  it.each([
    ['until three rounds agree', 8, 7],
    ['for at most the given rounds', 1, 300],
  ])('warms up %s', async (_, warmUp, value) => {
    const cases = [measured('a', [900, 300, 104, 100, 102, 7], [])];
    expect(await runSuite('some', cases, { rounds: 1, seconds: 1, warmUp })).toMatchObject([{ first: 900, value }]);
  });

  it('restarts a case between blocks, and counts none of the warm-up that follows', async () => {
    const calls: string[] = [];
    const one = { ...measured('a', [900, 1, 800, 3], calls), restart: () => void calls.push('restart') };
    const results = await runSuite('some', [one], { rounds: 2, seconds: 1, warmUp: 1, blocks: 2 });
    expect(calls).toEqual(['a', 'a', 'restart', 'a', 'a', 'close a']);
    expect(results).toMatchObject([{ first: 900, value: 2 }]);
  });

  it('warms up only once if no case can restart', async () => {
    const cases = [measured('a', [900, 1, 3], [])];
    expect(await runSuite('some', cases, { rounds: 2, seconds: 1, warmUp: 1, blocks: 2 })).toMatchObject([
      { value: 2 },
    ]);
  });

  it("reports a round's `details` as extra results and compares them between contenders", async () => {
    const withCommits = (value: number, peer?: string): MeasuredCase => ({
      ...measured('a', [], [], peer),
      measure: async () => ({ value: 1, details: [{ name: 'commits', unit: 'ratio', value }] }),
    });
    const results = await runSuite('some', [withCommits(1), withCommits(4, 'other')], { rounds: 1, seconds: 1 });
    expect(results.at(-1)).toMatchObject({ case: 'a, commits', value: 4, ratio: [0.25, 0.25, 0.25] });
  });

  it("uses a case's `total` instead of the median if it has one", async () => {
    const one: MeasuredCase = { ...measured('a', [1, 10, 3], []), total: () => 14 };
    const [result] = await runSuite('some', [one], { rounds: 3, seconds: 1 });
    expect(result!.value).toBe(14);
  });

  it.each(['ns/op', 'ops/s'] as const)("measures a case's `run` function in the unit %s", async (unit) => {
    let iterations = 0;
    const run = async (n: number): Promise<void> => {
      for (let i = 0; i < n; i++) await Promise.resolve();
      iterations += n;
    };
    const [result] = await runSuite('some', [{ name: 'a', unit, run }], { rounds: 2, seconds: 0.01 });
    expect(iterations).toBeGreaterThan(1);
    expect(unit === 'ns/op' ? result!.value : 1e9 / result!.value).toBeGreaterThan(0);
    expect(unit === 'ns/op' ? result!.value : 1e9 / result!.value).toBeLessThan(1e6);
  });
});

describe('sideBySide', () => {
  it('applies load to the clusters alternately, then stops them all', async () => {
    const calls: string[] = [];
    const subject = (name: string): Subject => ({
      load: async ({ clients, seconds }) => {
        calls.push(`${name}: ${clients} for ${seconds}`);
        return { opsPerSecond: 1, p50Ms: 1, p99Ms: 1 };
      },
      stop: async () => void calls.push(`stop ${name}`),
    });
    const cases = sideBySide(
      [
        [null, subject('a')],
        ['other', subject('b')],
      ],
      [64],
    );
    await runSuite('some', cases, { rounds: 2, seconds: 1 });
    expect(calls).toEqual(['a: 64 for 1', 'b: 64 for 1', 'b: 64 for 1', 'a: 64 for 1', 'stop a', 'stop b']);
  });
});

describe('npm run bench', () => {
  it
    .runIf(isThorough)
    .each([[['no-such-suite']], [[]], [['id', '--rounds', '0']], [['id', '--seconds', 'x']], [['id', '--nonsense']]])(
    'exits with 2 on %j, and prints nothing on standard output',
    (args) => {
      const { status, stdout, stderr } = bench(args);
      expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
      expect(stderr).not.toBe('');
    },
  );

  it.runIf(isThorough)('the linearizability benchmark generates only histories that the checker accepts', () => {
    expect(bench(['linearizability', '--rounds', '1'])).toMatchObject({ status: 0 });
  });

  it('lists the available suites when given an unknown name', () => {
    const stderr: unknown = expect.stringContaining('The suites are: ');
    expect(bench(['no-such-suite'])).toMatchObject({ status: 2, stdout: '', stderr });
  });
});

function bench(args: readonly string[]): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(process.execPath, ['--conditions=quorate-source', 'scripts/bench/main.ts', ...args], {
    encoding: 'utf8',
  });
}

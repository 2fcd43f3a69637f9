import { execFile } from 'node:child_process';
import { QuorateError, TimeoutError } from 'quorate/core';
import { NotLeaderError } from 'quorate/raft';
import { describe, expect, it } from 'vitest';
import { codeOf } from '../../../examples/maelstrom/node.ts';
import { seedsFor } from '../../support/budget.ts';
import { bundledForTests } from '../process/bundle.ts';

const sources = ['main', 'unique-ids', 'broadcast', 'counter', 'lin-kv'].map((name) => `examples/maelstrom/${name}.ts`);

interface Summary {
  readonly definite: number;
  readonly indefinite: number;
  readonly dropped: number;
  readonly violation: string | null;
}

function drive(main: string, ...args: string[]): Promise<{ code: unknown; stdout: string; stderr: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...args], (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
  });
}

describe('the Maelstrom nodes', () => {
  const program = bundledForTests(sources);
  const workloads = ['unique-ids', 'broadcast', 'g-counter', 'pn-counter', 'lin-kv'];
  const runs = seedsFor(1, 5).flatMap((seed) => workloads.map((workload) => ({ workload, seed })));

  it.concurrent.each(runs)('pass $workload under latency, loss and partitions (seed $seed)', async (run) => {
    const { code, stdout, stderr } = await drive(program('main'), run.workload, '--seed', `${run.seed}`, '--json');
    expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' });
    const { violation, dropped, definite, indefinite } = JSON.parse(stdout) as Summary;
    expect(violation).toBeNull();
    if (run.workload !== 'unique-ids') expect(dropped).toBeGreaterThan(0);
    if (run.workload === 'lin-kv') expect(definite + indefinite).toBeGreaterThan(0);
  });

  it('give a definite error only for the outcome `failed`', () => {
    const errors = [
      new NotLeaderError(null),
      new QuorateError('too-large', 'too large', { outcome: 'failed' }),
      new TimeoutError('the proposal', 800),
      new QuorateError('proposal-lost', 'lost', { outcome: 'unknown' }),
      new TypeError('a bug'),
    ];
    expect(errors.map(codeOf)).toEqual([11, 14, 0, 13, 13]);
  });

  it('are not started for an unknown workload', async () => {
    expect(await drive(program('main'), 'kafka')).toMatchObject({ code: 2, stderr: expect.stringContaining('lin-kv') });
  });
});

describe('the Maelstrom driver, given nodes with planted bugs,', () => {
  const program = bundledForTests(sources, {
    change: (source, path) =>
      path.includes('maelstrom')
        ? source.replace('await node.read();', '').replace('id: ids.next()', "id: ids.next().split('/')[1]")
        : source,
  });

  it.concurrent.each([
    ['lin-kv', 'is not linearizable'],
    ['unique-ids', 'ids are repeats'],
  ])('fails %s', async (workload, violation) => {
    const result = await drive(program('main'), workload);
    expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining(violation) });
  });
});

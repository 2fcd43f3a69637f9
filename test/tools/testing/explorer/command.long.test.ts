import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { parseExploreArgs } from '../../../support/commands/explore-call.ts';
import { models } from '../../../stress/models/index.ts';
import { bundledForTests } from '../../../e2e/process/bundle.ts';

const program = bundledForTests(['test/support/commands/explore.ts', 'test/support/commands/explore-worker.ts']);

function run(...args: readonly string[]): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(process.execPath, [program('explore'), ...args], { encoding: 'utf8', timeout: 120_000 });
}

describe('npm run explore', () => {
  it('prints exactly one line of JSON with --json', () => {
    const { status, stdout } = run('two-phase-commit', '--json');
    expect(status).toBe(0);
    const line = JSON.parse(stdout) as Record<string, unknown>;
    expect(line).toMatchObject({
      model: 'two-phase-commit',
      distinct: 288,
      generated: 1146,
      depth: 11,
      complete: true,
    });
    expect(Object.keys(line).slice(5)).toEqual(['violation', 'statesPerSecond', 'bytesPerState', 'size']);
    expect(line['violation']).toBeNull();
  });

  it('exits with 1 and prints readable steps on a violation', () => {
    const { status, stdout, stderr } = run('paxos', '--size', '3', '--bug', 'lowest', '--symmetry', '--json');
    expect(status).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({ violation: 'one value is chosen', complete: false });
    expect(stderr).toMatch(/violated: always one value is chosen\n 1\. start\n[^]*\n18\. acceptor/);
  });

  it('reports that it stopped at --max-states', () => {
    const { status, stdout, stderr } = run('raft', '--max-states', '500', '--json');
    expect(status).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ distinct: 500, complete: false, violation: null });
    expect(stderr).toContain('stopped at a bound (maxStates): not every state was seen');
  });

  it.each([
    [['nope'], 'unknown model "nope"; choose one of: two-phase-commit, transaction-commit,'],
    [[], 'which model? choose one of: two-phase-commit,'],
    [['paxos', '--size', '99'], '--size is 99; paxos takes at most 8 ballots'],
    [['paxos', '--size', 'x'], "option '--size <sizes>' argument 'x' is invalid."],
    [['paxos', '--size', '0..2'], "argument '0..2' is invalid."],
    [['paxos', '--size', '3..2'], 'It must be like 3, or like 3..5.'],
    [['paxos', '--size', '1..2..3'], 'It must be like 3, or like 3..5.'],
    [['raft', 'paxos', '--size', '7..9'], '--size is 9; paxos takes at most 8 ballots'],
    [['paxos', 'nope'], 'unknown model "nope";'],
    [['all', '--symmetry'], 'transaction-commit has no symmetry'],
    [['raft', '--bug', 'lowest'], '--bug is "lowest"; raft has none'],
    [['ping-pong', '--symmetry'], 'ping-pong has no symmetry'],
  ])('refuses %j', (args, message) => {
    expect(() => parseExploreArgs(args)).toThrow(message);
  });

  it('exits with 2 and a one-line error for invalid arguments', () => {
    const { status, stdout, stderr } = run('paxos', '--size', 'x');
    expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
    expect(stderr).toMatch(/^error: option '--size <sizes>' argument 'x' is invalid\. .*\n$/);
  });
});

function lines(stdout: string): { model: string; size: number; distinct: number; violation: string | null }[] {
  const texts = stdout.trim().split('\n');
  return texts.map((text) => JSON.parse(text) as { model: string; size: number; distinct: number; violation: null });
}

describe('npm run explore, several runs', () => {
  it('prints one line per run, in the requested order', () => {
    const { status, stdout } = run('paxos', 'two-phase-commit', '--size', '1..2', '--json');
    expect(status).toBe(0);
    expect(lines(stdout).map(({ model, size, distinct }) => [model, size, distinct])).toEqual([
      ['paxos', 1, 73],
      ['paxos', 2, 3921],
      ['two-phase-commit', 1, 12],
      ['two-phase-commit', 2, 56],
    ]);
  });

  it('`all` runs every model at its default size', () => {
    const { stdout } = run('all', '--max-states', '100', '--json');
    const sizes = lines(stdout).map(({ model, size }) => `${model} ${size}`);
    expect(sizes).toHaveLength(Object.keys(models).length);
    expect(sizes.slice(0, 2)).toEqual(['two-phase-commit 3', 'transaction-commit 3']);
  });

  it('exits with 1 when any run finds a violation', () => {
    const { status, stdout, stderr } = run('paxos', '--size', '2..3', '--bug', 'lowest', '--symmetry', '--json');
    expect(status).toBe(1);
    expect(lines(stdout).map(({ violation }) => violation)).toEqual([null, 'one value is chosen']);
    expect(stderr).toMatch(/^paxos 3: violated: always one value is chosen\n 1\. start\n/m);
  });

  it('prints a human-readable table without --json', () => {
    const { stdout } = run('two-phase-commit', '--size', '2..3');
    expect(stdout).toMatch(/'two-phase-commit' . 2 +. 56 .*\n.*'two-phase-commit' . 3 +. 288 /);
    expect(stdout).toContain('two-phase-commit 3: holds     sometimes all commit\n');
  });
});

describe('npm run explore, interrupted', () => {
  /** Starts two long runs and waits until the first reports progress. */
  async function startLongSearch(): Promise<ChildProcess> {
    const args = [program('explore'), 'raft', 'two-phase-commit', '--size', '8'];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    let stderr = '';
    for await (const text of child.stderr.iterator({ destroyOnReturn: false })) {
      stderr += String(text);
      if (!/^raft 8: \d+ s, \d+ states, /m.test(stderr)) continue;
      child.stderr.resume();
      return child;
    }
    throw new Error(stderr);
  }

  // The stderr pipe closes only when its last writer exits, so the `close` event proves that no process is left.
  const signals = [
    ['SIGINT', 130, null],
    ['SIGTERM', 143, null],
    ['SIGKILL', null, 'SIGKILL'],
  ] as const;
  it.each(signals)('leaves no process behind after %s', async (signal, ...expected) => {
    const child = await startLongSearch();
    child.kill(signal);
    expect(await once(child, 'close')).toEqual(expected);
  });
});

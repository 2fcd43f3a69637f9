import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { RestartProgress } from 'quorate/health';
import { isThorough } from '../../support/budget.ts';
import { parseOptions } from '../../../examples/rolling-restart/options.ts';
import type { DemoProcess } from '../process/demo-process.ts';
import { exampleForTests } from '../process/example.ts';

const TIMEOUT_MS = 90_000;

interface Summary {
  readonly event: 'summary';
  readonly requests: number;
  readonly failures: number;
  readonly answers: Readonly<Record<string, number>>;
  readonly restarted: readonly string[];
  readonly rolledBack: readonly string[];
}

type Line = Summary | ({ readonly event: 'step' } & RestartProgress);

const start = exampleForTests('rolling-restart', 'server');

async function linesOf({ ended }: DemoProcess): Promise<{ summary: Summary; steps: RestartProgress[] }> {
  const { code, stdout, stderr } = await ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  const lines = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  const steps = lines.filter((line) => line.event === 'step');
  return { summary: lines.find((line) => line.event === 'summary')!, steps };
}

describe.concurrent('the rolling-restart example', () => {
  // `ended` resolves only after every process that shares the example's stderr has exited, including all its children.
  it('restarts three servers under load, and no request fails', { timeout: TIMEOUT_MS }, async () => {
    const running = start('--json', '--rate', '50');
    const { summary, steps } = await linesOf(running);
    expect(summary).toMatchObject({ failures: 0, rolledBack: [] });
    expect(summary.restarted).toHaveLength(3);
    expect(Object.keys(summary.answers).sort()).toEqual(['1.0', '2.0']);
    expect(summary.requests).toBeGreaterThan(100);
    expect(steps.filter(({ step }) => step === 'done').map(({ done }) => done)).toEqual([1, 2, 3]);
    expect(readdirSync(running.temporary)).toEqual([]);
  });

  it.runIf(isThorough)(
    'rolls back without a failed request if the last server never becomes healthy',
    { timeout: TIMEOUT_MS },
    async () => {
      const { summary, steps } = await linesOf(start('--json', '--rate', '100', '--break-last'));
      expect(summary).toMatchObject({ failures: 0, restarted: [] });
      const order = steps.filter(({ step, rollingBack }) => step === 'done' && !rollingBack).map(({ node }) => node);
      expect(summary.rolledBack.slice(1)).toEqual(order.toReversed());
      expect(summary.rolledBack).toHaveLength(3);
    },
  );

  it.runIf(isThorough)('stops all its servers and exits on Ctrl-C', { timeout: TIMEOUT_MS }, async () => {
    const { child, ended } = start();
    await new Promise<void>((resolve, reject) => {
      void ended.then(({ stdout, stderr }) =>
        reject(new Error(`it ended before it stopped a server: ${stdout}${stderr}`)),
      );
      child.stdout!.on('data', (chunk: Buffer) => {
        if (chunk.toString().includes('stop')) resolve();
      });
    });
    child.kill('SIGINT');
    expect((await ended).code).toBe(130);
  });

  it.each([
    [['--rate', '0'], "option '--rate <n>' argument '0' is invalid. It must be a whole number from 1 to 1000."],
    [['--rat'], "unknown option '--rat'"],
    [['now'], 'too many arguments'],
  ])('rejects the arguments %j', (args, message) => {
    expect(() => parseOptions(args)).toThrow(message);
  });
});

import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { budget } from '../../support/budget.ts';
import { parseOptions } from '../../../examples/reverse-proxy/options.ts';
import { exampleForTests } from '../process/example.ts';

const TIMEOUT_MS = 90_000;

interface Summary {
  readonly event: string;
  readonly requests: number;
  readonly failures: number;
  readonly restarts: number;
  readonly answers: Readonly<Record<string, number>>;
}

const start = exampleForTests('reverse-proxy', 'server');

describe.concurrent('the reverse-proxy example', () => {
  // `ended` resolves only after every process that shares the example's stderr has exited, including all its children.
  it('serves all requests while servers are killed and restarted', { timeout: TIMEOUT_MS }, async () => {
    const running = start('--json', '--rate', '50', '--seconds', budget('1', '10'));
    const { code, stdout, stderr } = await running.ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const events = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Summary);
    const summary = events.at(-1)!;
    expect(summary).toMatchObject({ event: 'summary', failures: 0 });
    expect(summary.restarts).toBeGreaterThan(0);
    expect(summary.requests).toBeGreaterThan(30);
    expect(Object.keys(summary.answers).sort()).toEqual(['a', 'b', 'c']);
    expect(events.filter(({ event }) => event === 'back')).toHaveLength(summary.restarts);
    expect(readdirSync(running.temporary)).toEqual([]);
  });

  it('stops all its servers and exits on Ctrl-C', { timeout: TIMEOUT_MS }, async () => {
    const { child, ended } = start();
    await new Promise<void>((resolve) => {
      child.stdout!.on('data', (chunk: Buffer) => {
        if (chunk.toString().includes('gone')) resolve();
      });
    });
    child.kill('SIGINT');
    expect((await ended).code).toBe(130);
  });

  it.each([
    [['--rate', '0'], "option '--rate <n>' argument '0' is invalid. It must be a whole number from 1 to 1000."],
    [['--second'], "unknown option '--second'"],
    [['now'], 'too many arguments'],
  ])('rejects the arguments %j', (args, message) => {
    expect(() => parseOptions(args)).toThrow(message);
  });
});

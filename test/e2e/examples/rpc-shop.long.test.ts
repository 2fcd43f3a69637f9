import { readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { describe, expect, it } from 'vitest';
import { parseOptions } from '../../../examples/rpc-shop/options.ts';
import { exampleForTests } from '../process/example.ts';

const TIMEOUT_MS = 90_000;

interface Event {
  readonly event: string;
  readonly paid: number;
  readonly unpaid: number;
  readonly limited: number;
  readonly failed: number;
  readonly story: readonly string[];
}

const start = exampleForTests('rpc-shop', 'service');

/** Runs the shop with the given faults in sequence, and returns the events that it printed. */
async function runWithFaults(...faults: readonly string[]): Promise<readonly Event[]> {
  const running = start('--json', '--seconds', '1', '--faults', faults.join());
  const { code, stdout, stderr } = await running.ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  expect(readdirSync(running.temporary)).toEqual([]);
  return stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Event);
}

function sum(events: readonly Event[], field: 'paid' | 'unpaid' | 'limited' | 'failed'): number {
  return events.filter(({ event }) => event === 'second').reduce((total, counts) => total + counts[field], 0);
}

function showsFailedPayment({ event, story }: Event): boolean {
  return event === 'off' && /^ {2}front\/order .*\n(.*\n)* {4}payment\/pay .* failed/m.test(story.join('\n'));
}

describe('the rpc-shop example', () => {
  it('keeps selling while processes are killed and stopped', { timeout: TIMEOUT_MS }, async () => {
    const events = await runWithFaults('crash', 'deploy', 'store');
    expect(sum(events, 'paid')).toBeGreaterThan(50);
  });

  it(
    'defers payments while the payment service is slow, and prints a trace of the slow call',
    { timeout: TIMEOUT_MS },
    async () => {
      // A payment times out after 200 ms, so on a busy machine any other order can be the slowest of a round.
      const { child, ended, temporary } = start('--json', '--seconds', '1', '--faults', Array(25).fill('slow').join());
      const events: Event[] = [];
      createInterface({ input: child.stdout! }).on('line', (line) => {
        if (child.killed) return; // orders fail during the shutdown
        events.push(JSON.parse(line) as Event);
        const isCounted = events.at(-1)!.event === 'second';
        if (isCounted && sum(events, 'unpaid') > 10 && events.some(showsFailedPayment)) child.kill('SIGINT');
      });
      const { code, stderr } = await ended;
      expect(sum(events, 'unpaid')).toBeGreaterThan(10);
      expect(events.some(showsFailedPayment)).toBe(true);
      expect({ code, stderr, failed: sum(events, 'failed') }).toEqual({ code: 130, stderr: '', failed: 0 });
      expect(readdirSync(temporary)).toEqual([]);
    },
  );

  it('rate-limits a customer who sends too many orders', { timeout: TIMEOUT_MS }, async () => {
    expect(sum(await runWithFaults('rush'), 'limited')).toBeGreaterThan(0);
  });

  it('stops all its processes and exits on Ctrl-C', { timeout: TIMEOUT_MS }, async () => {
    const { child, ended } = start('--faults', 'slow', '--seconds', '60');
    child.stdout!.once('data', () => child.kill('SIGINT'));
    expect((await ended).code).toBe(130);
  });

  it.each([
    [['--faults', 'fire'], 'It must be all, or some of slow, broken, crash, deploy, rush, store, with commas.'],
    [['--seconds', '0'], 'It must be a number from 1 to 600.'],
    [['now'], 'too many arguments'],
  ])('rejects the arguments %j', (args, message) => {
    expect(() => parseOptions(args)).toThrow(message);
  });
});

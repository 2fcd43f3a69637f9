import { expect, it } from 'vitest';
import { Runner } from '../../../src/core/waiting/runner.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

it('`Runner` reports stuck handlers every minute, and calls `onStuck` for at most 1,000 at a time', async () => {
  const clock = new VirtualClock();
  const counts = { reports: 0, replaced: 0 };
  const runner = new Runner({ name: 'it', clock, timeoutMs: 100, report: () => void counts.reports++ });
  const terms = { what: 'it', stuckWaitMs: Infinity, onStuck: () => void counts.replaced++ };
  const hang = async (length: number, ms: number) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const runs = Array.from({ length }, () => runner.run(terms, () => promise));
    await clock.run(ms);
    resolve();
    return new Set((await Promise.allSettled(runs)).map(({ status }) => status));
  };
  expect(await hang(1, 1099)).toEqual(new Set(['rejected']));
  await hang(1, 121_100);
  expect(counts).toEqual({ reports: 3, replaced: 1 });
  await hang(1001, 1100);
  expect(counts).toEqual({ reports: 1004, replaced: 1001 });
});

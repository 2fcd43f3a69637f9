import { describe, expect, it } from 'vitest';
import { Load } from './request-scheduler-fixtures.ts';

describe('RequestScheduler', () => {
  it('sheds low-priority requests at a growing rate under sustained overload, then recovers', async () => {
    const load = new Load({ targetDelayMs: 100, intervalMs: 1000, maxQueued: 100_000 });
    // Capacity is 100 requests a second. For 20 s the load is 120, a third of it low priority.
    for (let i = 0; i < 2400; i++)
      load.clock.after((i * 1000) / 120, () => load.request(`${i % 3}`, i % 3 === 0 ? 1 : 0, 10));
    await load.clock.run(20_000);
    expect(load.refused.length).toBeGreaterThan(50);
    expect(new Set(load.refused.map(({ name }) => name))).toEqual(new Set(['0']));
    const gaps = load.refused.slice(1, 20).map(({ at }, i) => at - load.refused[i]!.at);
    expect(gaps.at(-1)).toBeLessThan(gaps[0]!);
    await load.clock.run(100_000);
    const shed = load.refused.length;
    expect(String(load.refused[0]!.error)).toContain(
      'waiting time in the request scheduler reached its limit of 100 ms',
    );
    for (let i = 0; i < 500; i++) load.clock.after(i * 20, () => load.request('late', 1, 10));
    await load.clock.run(20_000);
    expect(load.refused).toHaveLength(shed);
  });
});

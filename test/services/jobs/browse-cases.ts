import { expect, it, onTestFinished } from 'vitest';
import type { Jobs } from 'quorate/jobs';
import type { InternalEngine } from '../../../src/services/jobs/engine-parts.ts';

const HOUR = 3_600_000;

/** Registers the tests of an engine's reads for the status page. */
export function browseCases(open: () => Jobs | Promise<Jobs>): void {
  async function idsIn(state: 'waiting' | 'delayed', limit: number): Promise<string[]> {
    const jobs = await open();
    onTestFinished(() => jobs.close());
    const queue = jobs.queue(`${state}${limit}`);
    await queue.addMany([
      { id: 'late', input: 1, delayMs: 3 * HOUR },
      { id: 'soon', input: 1, delayMs: 2 * HOUR },
      { id: 'urgent', input: 1, delayMs: HOUR, priority: 5 },
      ...[...'abc'].map((id) => ({ id, input: 1, key: 'k' })),
      ...[...'def'].map((id, index) => ({ id, input: 1, priority: index % 2 })),
    ]);
    const read = async (after: string | null): Promise<string[]> => {
      const page = await (jobs.engine as InternalEngine).browse!(queue.name, { state, after, limit });
      expect(page.jobs.length).toBeLessThanOrEqual(limit);
      return [...page.jobs.map(({ id }) => id), ...(page.next === null ? [] : await read(page.next))];
    };
    return read(null);
  }

  it.each([1, 2])('lists each waiting job once, in pages of %i', async (limit) => {
    expect((await idsIn('waiting', limit)).sort().join(' ')).toBe('a b c d e f late soon urgent');
  });

  it('explains that a job waits for a paused queue', async () => {
    await using jobs = await open();
    const queue = jobs.queue('paused');
    await queue.add(1);
    await queue.pause();
    expect(await queue.whyWaiting((await queue.list('waiting')).jobs)).toEqual(['paused']);
  });

  it.each([1, 2])('lists the delayed jobs by due time, in pages of %i', async (limit) => {
    expect(await idsIn('delayed', limit)).toEqual(['urgent', 'soon', 'late']);
  });
}

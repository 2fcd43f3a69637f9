import { expect, it } from 'vitest';
import { InstallBackoff } from '../../../src/host/log/install-backoff.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

/** Returns for how many election timeouts the member waits after each event. */
function waitsAfter(events: readonly ('failed' | 'installed')[]): number[] {
  const clock = new VirtualClock();
  const backoff = new InstallBackoff({ clock, electionTimeoutMs: 100 });
  return events.map((event) => {
    backoff[event]();
    let timeouts = 0;
    for (; backoff.isWaiting && timeouts < 100; timeouts++) clock.advance(100);
    return timeouts;
  });
}

it('a member retries a failed snapshot at once, and then backs off up to 30 election timeouts', () => {
  expect(waitsAfter(Array(8).fill('failed'))).toEqual([0, 1, 2, 4, 8, 16, 30, 30]);
});

it('an installed snapshot resets the backoff, after a pause of one election timeout', () => {
  expect(waitsAfter(['failed', 'failed', 'failed', 'installed', 'failed'])).toEqual([0, 1, 2, 1, 0]);
});

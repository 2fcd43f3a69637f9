import { expect, it, onTestFinished, vi } from 'vitest';
import { processWarner } from '../../../src/core/report.ts';
import { systemClock, type Clock } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { LocalSnapshot } from '../../../src/host/log/local-snapshot.ts';
import { SnapshotPacer } from '../../../src/host/log/snapshot-pacer.ts';

it.each([
  ['pauses once for each millisecond of work', [0.5, 0.5, 0.5, 0.5], [0, 2.5, 0, 2.5]],
  ['caps the pause after a slow chunk', [40], [5]],
  ['stops pausing 50 ms after the last command', [49, 1], [5, 0]],
])('%s', (_, chunksMs, expected) => {
  const clock = new VirtualClock();
  const pacer = new SnapshotPacer(clock);
  pacer.markBusy();
  const pauses = chunksMs.map((ms) => {
    clock.advance(ms);
    return pacer.pauseMsAfter(clock.now() - ms);
  });
  expect(pauses).toEqual(expected);
});

it.each(['fake timers', 'a virtual clock'])('a snapshot sets no timer with %s', async (kind) => {
  onTestFinished(() => void vi.restoreAllMocks().useRealTimers());
  if (kind === 'fake timers') vi.useFakeTimers();
  const clock: Clock = kind === 'fake timers' ? systemClock : new VirtualClock();
  const chunk = Uint8Array.of(1);
  const snapshot = new LocalSnapshot(1, [chunk], {
    clock,
    stalledMs: 5000,
    hasBacklog: () => true,
    warner: processWarner,
  });
  vi.spyOn(snapshot.pacer, 'pauseMsAfter').mockReturnValue(5);
  vi.spyOn(clock, 'after').mockImplementation(() => expect.unreachable('the timer would never fire'));
  const chunks: Uint8Array[] = [];
  for await (const next of snapshot.chunksWithHeader(chunk)) chunks.push(next);
  expect(chunks).toHaveLength(2);
});

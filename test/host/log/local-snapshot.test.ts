import { buffer } from 'node:stream/consumers';
import { expect, it, vi } from 'vitest';
import { processWarner } from '../../../src/core/report.ts';
import { sleep } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { LocalSnapshot } from '../../../src/host/log/local-snapshot.ts';

/** Creates a snapshot that yields one chunk after each delay, while commands are queued. */
function snapshotWith(pausesMs: readonly number[]) {
  const clock = new VirtualClock();
  async function* chunks() {
    for (const ms of pausesMs) yield await sleep(clock, ms).then(() => Uint8Array.of(1));
  }
  const warn = vi.fn();
  const snapshot = new LocalSnapshot(1, chunks(), {
    clock,
    stalledMs: 2000,
    hasBacklog: () => true,
    warner: { warn, warnOnce: warn },
  });
  const write = () => buffer(snapshot.chunksWithHeader(Uint8Array.of(0))).then((bytes) => bytes.join(''), String);
  return { clock, snapshot, warn, write };
}

it.each([
  [1400, 0],
  [1600, 1],
])('a snapshot copy that takes %i ms logs %i warnings', async (ms, count) => {
  const { clock, snapshot, warn } = snapshotWith([ms]);
  await Promise.all([snapshot.copy(), clock.run(5000)]);
  expect(warn).toHaveBeenCalledTimes(count);
});

it('copying a slow snapshot does not time out while chunks keep arriving', async () => {
  const { clock, snapshot, write } = snapshotWith([1900, 1900, 1900]);
  await Promise.all([snapshot.copy(), clock.run(6000)]);
  expect(await write()).toBe('0111');
});

it.each([
  [1900, '0111'],
  [2600, 'no progress'],
])('a frozen snapshot that blocks installs and yields a chunk every %i ms results in: %s', async (ms, result) => {
  const { clock, snapshot, write } = snapshotWith([ms, ms, ms]);
  for (let i = 0; i < 3; i++) snapshot.markInstallBlocked();
  const written = write();
  await clock.run(9000);
  expect(await written).toContain(result);
});

it.each(['complete', 'closed'])('a %s snapshot copy sets no more timers', async (how) => {
  const { clock, snapshot } = snapshotWith([100]);
  snapshot.copy().catch(() => {});
  if (how === 'closed') snapshot.close();
  await clock.run(200);
  const after = vi.spyOn(clock, 'after');
  await clock.run(2000);
  expect(after).not.toHaveBeenCalled();
});

it('a snapshot copy yields after 10 ms, and writes no partial snapshot if closed meanwhile', async () => {
  const clock = new VirtualClock();
  let made = 0;
  vi.spyOn(clock, 'now').mockImplementation(() => made);
  const chunks = { [Symbol.iterator]: () => ({ next: () => ({ done: ++made > 50, value: Uint8Array.of(1) }) }) };
  const snapshot = new LocalSnapshot(1, chunks, {
    clock,
    stalledMs: 2000,
    hasBacklog: () => true,
    warner: processWarner,
  });
  const copied = snapshot.copy();
  snapshot.close();
  await Promise.all([copied, clock.run(1)]);
  expect(made).toBe(10);
  await expect(buffer(snapshot.chunksWithHeader(Uint8Array.of(0)))).rejects.toMatchObject({
    code: 'snapshot-abandoned',
  });
});

import { expect, it } from 'vitest';
import { ProblemWatch } from '../../../src/host/log/problem-watch.ts';

const behind = (index: number, snapshotBytes: number) => ({ behind: [{ id: 'b', index, snapshotBytes }] });

it.each<[string, number, (now: number) => unknown, number[]]>([
  ['makes no progress', 100, () => null, [5000]],
  ['makes no progress, with a long election timeout', 2000, () => null, [10_000]],
  ['gets one more entry', 100, (now) => now >= 3000 && behind(2, 0), [8000]],
  ['gets one more snapshot chunk', 100, (now) => now >= 3000 && behind(1, 9), [8000]],
  ['is not behind at one check', 100, (now) => now === 3000 && { behind: [] }, [9000]],
  ['is silent at one check', 100, (now) => now === 3000 && { silent: ['b'] }, [6000]],
  ['falls silent after the report', 100, (now) => now > 5000 && { silent: ['b'] }, [5000]],
])(
  '`ProblemWatch` reports a lagging follower exactly once if the follower %s',
  (_, electionTimeoutMs, changeAt, expected) => {
    let now = 0;
    const reportedAt: number[] = [];
    const diagnostics = () => ({ ...behind(1, 0), silent: [], ...(changeAt(now) as object) });
    const node = { clock: { now: () => now }, electionTimeoutMs, diagnostics };
    const watch = new ProblemWatch(node as never, () => void reportedAt.push(now));
    for (; now < 20_000; now += 100) watch.heartbeatAnswered();
    expect(reportedAt).toEqual(expected);
  },
);

/** The traffic with a follower that does not advance, in each second. */
interface Traffic {
  readonly bytes?: (second: number) => number;
  /** How many of ten heartbeats it answers. */
  readonly replies?: (second: number) => number;
  readonly chunkOffsets?: (second: number) => number[];
}

it.each<[string, Traffic, number, RegExp]>([
  ['small messages', {}, 5, /entry 1; look at the status and the disk/],
  ['one large message', { bytes: (second) => (second === 2 ? 1025 : 1024) }, 5, /entry 1; look at/],
  ['repeated large messages', { bytes: () => 1025 }, 5, /set maxMessageBytes/],
  ['lost heartbeats', { replies: () => 6 }, 30, /packet loss/],
  ['lost heartbeats and large messages', { replies: () => 6, bytes: () => 1025 }, 30, /packet loss/],
  ['a few lost heartbeats', { replies: () => 7 }, 5, /entry 1; look at/],
  ['an outage', { replies: (second) => (second === 1 ? 0 : 10) }, 21, /entry 1; look at/],
  ['an outage and large messages', { replies: (second) => (second === 1 ? 0 : 10), bytes: () => 1025 }, 6, /large/],
  ['one restart of a transfer', { chunkOffsets: (second) => (second === 0 ? [0, 9, 0, 9] : []) }, 5, /; look at/],
  ['two restarts', { chunkOffsets: (second) => (second === 0 ? [0, 9, 0, 5, 0] : []) }, 5, /byte 9 .* starting over/],
])('`ProblemWatch` words and times its report by the evidence: %s', (_, traffic, reportedAt, wording) => {
  let second = 0;
  const reports: [number, string][] = [];
  const node = {
    clock: { now: () => 1000 * second },
    electionTimeoutMs: 1000,
    machine: { state: () => ({ log: { snapshotIndex: 7 } }) },
    diagnostics: () => ({ behind: [{ id: 'b', index: 1, snapshotBytes: 0, needsSnapshot: true }], silent: [] }),
  };
  const watch = new ProblemWatch(node as never, (error) => void reports.push([second, (error as Error).message]));
  for (; second < 40; second++) {
    for (let sent = 0; sent < 10; sent++) watch.links.heartbeatSent('b');
    for (let left = traffic.replies?.(second) ?? 10; left > 0; left--) watch.links.heartbeatAnswered('b');
    watch.links.dataSent('b', { bytes: traffic.bytes?.(second) ?? 20 });
    for (const offset of traffic.chunkOffsets?.(second) ?? [])
      watch.links.dataSent('b', { bytes: 1, chunk: { snapshotIndex: 7, offset } });
    watch.heartbeatAnswered();
  }
  expect(reports).toEqual([[reportedAt, expect.stringMatching(wording)]]);
});

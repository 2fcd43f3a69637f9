import { expect, it } from 'vitest';
import { ProblemWatch } from '../../../src/replication/log/problem-watch.js';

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

import { describe, expect } from 'vitest';
import type { Load, Setup } from './cluster.ts';
import { outageCases, slowLinkCases } from './flow-cases.ts';
import { WAN } from './scenarios.ts';
import { FORWARDING } from './subjects.ts';

const BURSTS = {
  '8 MB on a slow link': [WAN, { bytes: 100_000, count: 80 }],
  'commands of 1 MB on a slow link': [WAN, { bytes: 1e6, count: 12 }],
  '12,000 small commands with a slow disk': [{ diskMs: 300 }, { bytes: 20, count: 12_000 }],
  '12 MB from six followers': [
    { ...WAN, ids: 'abcdefg' },
    { bytes: 50_000, count: 240 },
  ],
} satisfies Record<string, [Setup, Omit<Load, 'everyMs'>]>;

describe.each(FORWARDING)('%s', (_, subject) => {
  const { it, open, protocols } = subject;
  describe('on a slow link', () => slowLinkCases(subject));
  if (!protocols.includes('primary-backup')) outageCases(subject);

  it.each(Object.entries(BURSTS))('commits a burst of %s, without an election', async (_, [setup, load]) => {
    await using cluster = await open({ ...setup, isOrdered: true });
    const { term } = cluster.leader!.status();
    const { errors } = await cluster.run({ ...load, everyMs: 1000 }, 1000);
    expect([errors, cluster.leader?.status().term]).toEqual([[], term]);
  });

  it('forwards 40 MB a second over a fast link with a round trip of 100 ms', async () => {
    await using cluster = await open({ mbitPerSecond: 1000, roundTripMs: 100 });
    const load = { bytes: 200_000, count: 2, everyMs: 10 };
    await cluster.run(load, 500);
    const { errors, slowestMs } = await cluster.run(load, 1000);
    expect([errors, slowestMs < 250]).toEqual([[], true]);
  });
});

import { describe, expect, it } from 'vitest';
import { links, SEEDS, convergedGroup } from './faults-setup.ts';

describe.each(SEEDS)('a group, seed %i', (seed) => {
  it('merges automatically after a partition heals', () => {
    const group = convergedGroup(30, seed);
    const [left, right] = [group.names.slice(0, 15), group.names.slice(15)];
    group.simulation.fault({ type: 'cut', ms: 120_000, links: [...links(left, right), ...links(right, left)] });
    group.simulation.run(119_000);
    expect(group.staleViews()).toHaveLength(2 * 15 * 15);
    group.simulation.run(90_000);
    expect(group.staleViews()).toEqual([]);
  });

  it('does not fail a member whose messages to some peers are lost', () => {
    const group = convergedGroup(30, seed);
    group.simulation.fault({ type: 'cut', ms: Infinity, links: links(['m3'], group.names.slice(20)) });
    group.simulation.run(60_000);
    expect(group.outputsOf('failed')).toEqual([]);
  });

  it('readmits half of its members after they were paused for 20 s', () => {
    const group = convergedGroup(30, seed);
    const paused = group.names.slice(0, 15);
    for (const node of paused) group.simulation.fault({ type: 'pause', node, ms: 20_000 });
    group.simulation.run(80_000);
    expect(group.staleViews()).toEqual([]);
    // The paused members do not declare healthy members failed.
    const failed = group
      .outputsOf('failed')
      .filter(({ output }) => 'member' in output && !paused.includes(output.member.name));
    expect(failed).toEqual([]);
  });

  it('readmits a member after a long isolation', () => {
    const group = convergedGroup(20, seed);
    const others = group.names.filter((name) => name !== 'm5');
    group.simulation.fault({ type: 'cut', ms: 300_000, links: [...links(['m5'], others), ...links(others, ['m5'])] });
    group.simulation.run(400_000);
    expect(group.staleViews()).toEqual([]);
  });

  it('converges after all members restart at once under the same names', () => {
    const group = convergedGroup(40, seed);
    for (const node of group.names)
      group.simulation.fault({ type: 'crash', node, downMs: 500 + 100 * group.simulation.random() });
    group.simulation.run(10_000);
    expect(group.staleViews()).toEqual([]);
    expect(group.outputsOf('conflict')).toEqual([]);
  });
});

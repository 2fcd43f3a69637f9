import { describe, expect, it } from 'vitest';
import { links, SEEDS, settled } from './faults-setup.js';

describe.each(SEEDS)('a group, seed %i', (seed) => {
  it('becomes one again by itself after it was cut in two', () => {
    const group = settled(30, seed);
    const [left, right] = [group.names.slice(0, 15), group.names.slice(15)];
    group.simulation.fault({ type: 'cut', ms: 120_000, links: [...links(left, right), ...links(right, left)] });
    group.simulation.run(119_000);
    expect(group.strangers()).toHaveLength(2 * 15 * 15);
    group.simulation.run(90_000);
    expect(group.strangers()).toEqual([]);
  });

  it('keeps a member that some others do not hear', () => {
    const group = settled(30, seed);
    group.simulation.fault({ type: 'cut', ms: Infinity, links: links(['m3'], group.names.slice(20)) });
    group.simulation.run(60_000);
    expect(group.said('failed')).toEqual([]);
  });

  it('takes back half of its members after they stood still for 20 s', () => {
    const group = settled(30, seed);
    const paused = group.names.slice(0, 15);
    for (const node of paused) group.simulation.fault({ type: 'pause', node, ms: 20_000 });
    group.simulation.run(80_000);
    expect(group.strangers()).toEqual([]);
    // Those that stood still blame nobody for it.
    const failed = group
      .said('failed')
      .filter(({ output }) => 'member' in output && !paused.includes(output.member.name));
    expect(failed).toEqual([]);
  });

  it('finds a member again that was alone for long', () => {
    const group = settled(20, seed);
    const others = group.names.filter((name) => name !== 'm5');
    group.simulation.fault({ type: 'cut', ms: 300_000, links: [...links(['m5'], others), ...links(others, ['m5'])] });
    group.simulation.run(400_000);
    expect(group.strangers()).toEqual([]);
  });

  it('knows itself after all were restarted at once with equal names', () => {
    const group = settled(40, seed);
    for (const node of group.names)
      group.simulation.fault({ type: 'crash', node, downMs: 500 + 100 * group.simulation.random() });
    group.simulation.run(10_000);
    expect(group.strangers()).toEqual([]);
    expect(group.said('conflict')).toEqual([]);
  });
});

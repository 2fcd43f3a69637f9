import { describe, expect, it } from 'vitest';
import { isThorough } from '../../support/budget.ts';
import { Group } from './group-simulation.ts';
import { SEEDS, convergedGroup } from './faults-setup.ts';

describe.each(SEEDS)('a group, seed %i', (seed) => {
  it.runIf(isThorough)('rarely declares a member failed under 30 % message loss', () => {
    const group = convergedGroup(30, seed, { conditions: { loss: 0.3 } });
    group.simulation.run(50_000);
    expect(group.outputsOf('suspected').length).toBeGreaterThan(100);
    expect(group.outputsOf('failed').length).toBeLessThan(5);
    group.simulation.heal();
    group.simulation.run(60_000);
    expect(group.staleViews()).toEqual([]);
  });

  it('tracks a flapping member without suspecting any other', () => {
    const group = convergedGroup(20, seed);
    for (let i = 0; i < 10; i++) {
      group.simulation.fault({ type: 'crash', node: 'm7', downMs: 2000 });
      group.simulation.run(5000);
    }
    group.simulation.run(5000);
    expect(group.staleViews()).toEqual([]);
    expect(
      new Set(
        [...group.outputsOf('failed'), ...group.outputsOf('suspected')].map(
          ({ output }) => 'member' in output && output.member.name,
        ),
      ),
    ).toEqual(new Set(['m7']));
  });
});

describe('a large group', () => {
  it.runIf(isThorough)('has about the same per-member load as a small group', () => {
    const sent = (size: number): number => {
      const group = new Group({ size });
      group.simulation.run(120_000);
      const before = group.simulation.steps;
      group.simulation.run(20_000);
      return (group.simulation.steps - before) / size;
    };
    expect(sent(150) / sent(15)).toBeLessThan(1.1);
  });

  it.runIf(isThorough)('delivers events during a burst of metadata updates', () => {
    const group = convergedGroup(100, 1);
    for (const id of group.names) group.host(id).command({ type: 'describe', metadata: { text: 'x'.repeat(400) } });
    group.simulation.run(100);
    group.host('m1').command({ type: 'tell', name: 'e', body: new Uint8Array(300), relays: null });
    group.simulation.run(3000);
    expect(group.outputsOf('event')).toHaveLength(100);
  });

  it('produces the same trace for the same seed, and a different trace for another', () => {
    const trace = (seed: number): number => convergedGroup(20, seed).simulation.trace;
    expect(trace(1)).toBe(trace(1));
    expect(trace(1)).not.toBe(trace(2));
  });
});

import { describe, expect, it } from 'vitest';
import { Group } from './group-simulation.ts';

describe('a group', () => {
  it('converges within 3 s, with no suspicions', () => {
    const group = new Group({ size: 20 });
    group.simulation.run(3000);
    expect(group.staleViews()).toEqual([]);
    expect(group.outputsOf('suspected')).toEqual([]);
  });

  it('detects a crashed member', () => {
    const group = new Group({ size: 10 });
    group.simulation.run(5000);
    group.simulation.fault({ type: 'crash', node: 'm3', downMs: Infinity });
    group.simulation.run(30_000);
    for (const name of group.names) if (name !== 'm3') expect(group.view(name, 'm3')?.state).toBe('failed');
    expect(new Set(group.outputsOf('failed').map(({ output }) => 'member' in output && output.member.name))).toEqual(
      new Set(['m3']),
    );
  });

  it('marks a departing member as left without suspecting it', () => {
    const group = new Group({ size: 10 });
    group.simulation.run(5000);
    group.host('m4').command({ type: 'leave' });
    group.simulation.run(3000);
    expect(group.outputsOf('departed')).toHaveLength(1);
    group.simulation.fault({ type: 'crash', node: 'm4', downMs: Infinity });
    group.simulation.run(30_000);
    for (const name of group.names) if (name !== 'm4') expect(group.view(name, 'm4')?.state).toBe('left');
    expect(group.outputsOf('suspected')).toEqual([]);
  });

  it('lets a member leave promptly despite a large event backlog', () => {
    const group = new Group({ size: 10 });
    group.simulation.run(5000);
    const event = { type: 'tell', name: 'e', body: new Uint8Array(300), relays: null } as const;
    for (let i = 0; i < 1000; i++) group.host('m1').command(event);
    group.simulation.run(1000);
    group.host('m4').command({ type: 'tell', name: 'last words', body: new Uint8Array(1), relays: null });
    group.host('m4').command({ type: 'leave' });
    group.simulation.run(1000);
    expect(group.outputsOf('departed')).toHaveLength(1);
    group.simulation.fault({ type: 'crash', node: 'm4', downMs: Infinity });
    group.simulation.run(10_000);
    const heard = group
      .outputsOf('event')
      .filter(({ output }) => 'event' in output && output.event.name === 'last words');
    expect(heard.length).toBeGreaterThan(7); // the backlog takes minutes to drain
  });

  it('reports a quick restart as `restarted`, not `failed`', () => {
    const group = new Group({ size: 10 });
    group.simulation.run(5000);
    group.simulation.fault({ type: 'crash', node: 'm5', downMs: 50 });
    group.simulation.run(5000);
    expect(group.staleViews()).toEqual([]);
    expect(group.outputsOf('restarted', 'm5')).toHaveLength(9);
    expect(group.outputsOf('failed')).toEqual([]);
  });
});

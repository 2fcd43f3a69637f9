import { describe, expect, it } from 'vitest';
import { Probes } from './probe.ts';

describe('a crash', () => {
  it('keeps durable writes and may lose pending writes', () => {
    let lost = 0;
    for (let seed = 1; seed <= 100; seed++) {
      const probes = new Probes({ seed });
      probes.command('a', { type: 'write', values: [1] });
      probes.simulation.run(10);
      probes.command('a', { type: 'write', values: [2] });
      probes.simulation.run(1);
      probes.simulation.fault({ type: 'crash', node: 'a', downMs: 10 });
      probes.simulation.run(20);
      const { values } = probes.host('a').state();
      expect([[1], [1, 2]]).toContainEqual(values);
      expect(probes.durable.get('a')).toEqual([1]);
      lost += values.length === 1 ? 1 : 0;
    }
    expect(lost).toBeGreaterThan(50);
    expect(lost).toBeLessThan(90);
  });

  it('may keep any prefix of the records of a pending append', () => {
    const left = new Set<string>();
    for (let seed = 1; seed <= 200; seed++) {
      const probes = new Probes({ seed });
      probes.command('a', { type: 'write', values: [1, 2, 3] });
      probes.simulation.run(1);
      probes.simulation.fault({ type: 'crash', node: 'a', downMs: 10 });
      probes.simulation.run(20);
      left.add(probes.host('a').state().values.join());
    }
    expect([...left].sort()).toEqual(['', '1', '1,2', '1,2,3']);
  });

  it('loses unsent messages and messages that arrive while the node is down', () => {
    const probes = new Probes();
    probes.host('a').command({ type: 'send', to: 'b', text: 'never' }, 5);
    probes.simulation.fault({ type: 'crash', node: 'a', downMs: 10 });
    probes.send('b', 'a', 'nobody there');
    probes.simulation.run(30);
    expect([probes.texts('a'), probes.texts('b'), probes.starts.get('a')]).toEqual([[], [], 2]);
  });

  it('loses the node permanently when `downMs` is Infinity', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'crash', node: 'a', downMs: Infinity });
    probes.simulation.run(1000);
    probes.simulation.heal();
    expect([probes.host('a').up, probes.host('a').lost]).toEqual([false, true]);
  });

  it('with `node: null`, crashes whichever node executes the step given by `afterStep`', () => {
    const fault = { type: 'crash', node: null, downMs: 5 } as const;
    const probes = new Probes({ faults: [{ afterStep: 3, fault }] });
    for (const id of ['a', 'b', 'c']) probes.command(id, { type: 'wakeAt', at: Infinity });
    probes.simulation.run(1);
    expect([probes.host('a').up, probes.host('b').up, probes.host('c').up]).toEqual([true, true, false]);
  });
});

describe('a pause', () => {
  it('buffers incoming messages and delivers them in order when the pause ends', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'pause', node: 'b', ms: 50 });
    probes.send('a', 'b', 'one', 'two');
    probes.simulation.run(49);
    expect(probes.texts('b')).toEqual([]);
    probes.simulation.run(2);
    expect(probes.texts('b')).toEqual(['one', 'two']);
    expect(probes.times('b', 'message')).toEqual([50, 50]);
  });

  it('is ended by a crash, which loses the buffered messages', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'pause', node: 'b', ms: 50 });
    probes.send('a', 'b', 'lost');
    probes.simulation.run(10);
    probes.simulation.fault({ type: 'crash', node: 'b', downMs: 5 });
    probes.simulation.run(10);
    probes.send('a', 'b', 'taken');
    probes.simulation.run(5);
    expect(probes.texts('b')).toEqual(['taken']);
  });
});

describe('a disk', () => {
  it('runs operations one at a time, each taking `diskMs`', () => {
    const probes = new Probes({}, { diskMs: [5, 5] });
    for (const value of [1, 2]) probes.command('a', { type: 'write', values: [value] });
    probes.simulation.run(20);
    expect(probes.times('a', 'stored')).toEqual([5, 10]);
  });

  it('completes a write late, but does not lose it, after a stall', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'stall', node: 'a', ms: 100 });
    probes.command('a', { type: 'write', values: [1] });
    probes.simulation.run(200);
    expect(probes.times('a', 'stored')).toEqual([105]);
  });

  it('a transient disk failure restarts the node, which can then write again', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'diskFailure', node: 'a', downMs: 10 });
    probes.command('a', { type: 'write', values: [1] });
    probes.simulation.run(30);
    expect([probes.starts.get('a'), probes.durable.get('a')]).toEqual([2, undefined]);
    probes.command('a', { type: 'write', values: [2] });
    probes.simulation.run(30);
    expect(probes.durable.get('a')).toEqual([2]);
  });

  it('a permanent disk failure marks the node as lost', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'diskFailure', node: 'a', downMs: Infinity });
    probes.command('a', { type: 'write', values: [1] });
    probes.simulation.run(30);
    expect(probes.host('a').lost).toBe(true);
  });
});

describe('flipped bits', () => {
  function written(where: number): Probes {
    const probes = new Probes();
    for (const value of [1, 2, 3]) probes.command('a', { type: 'write', values: [value] });
    probes.simulation.run(20);
    probes.simulation.fault({ type: 'bitFlip', node: 'a', where });
    return probes;
  }

  it.each([0, 0.5, 0.999])('a bit flip at position %d is detected at the next start, which fails', (where) => {
    const probes = written(where);
    probes.command('a', { type: 'write', values: [4] });
    probes.simulation.run(20);
    expect(probes.durable.get('a')).toEqual([1, 2, 3, 4]);
    probes.simulation.fault({ type: 'crash', node: 'a', downMs: 1 });
    probes.simulation.run(20);
    expect([probes.host('a').up, probes.host('a').lost]).toEqual([false, true]);
  });

  it('a corrupt last record is truncated like a torn write', () => {
    const probes = written(1);
    probes.simulation.fault({ type: 'crash', node: 'a', downMs: 1 });
    probes.simulation.run(20);
    expect(probes.host('a').state().values).toEqual([1, 2]);
  });

  it('a corrupt record is no longer treated as a torn write once another record follows', () => {
    const probes = written(1);
    probes.command('a', { type: 'write', values: [4] });
    probes.simulation.run(20);
    probes.simulation.fault({ type: 'crash', node: 'a', downMs: 1 });
    probes.simulation.run(20);
    expect(probes.host('a').lost).toBe(true);
  });

  it('`heal` repairs bit flips on a running node', () => {
    const probes = written(0);
    probes.simulation.heal();
    expect(probes.host('a').disk.open()).toBe(true);
  });
});

it('a wiped disk lets the node start as if it were new', () => {
  const probes = new Probes();
  probes.command('a', { type: 'write', values: [1] });
  probes.simulation.run(20);
  probes.simulation.fault({ type: 'wipe', node: 'a', downMs: 10 });
  expect(probes.host('a').up).toBe(false);
  probes.simulation.run(20);
  expect([probes.host('a').up, probes.host('a').state().values]).toEqual([true, []]);
});

describe('clocks', () => {
  it('a clock jump immediately fires the timers that it skips over', () => {
    const probes = new Probes();
    probes.command('a', { type: 'wakeAt', at: 100 });
    probes.simulation.run(10);
    probes.simulation.fault({ type: 'clockJump', node: 'a', ms: 95 });
    probes.simulation.run(1);
    expect(probes.times('a', 'wake')[0]).toBeCloseTo(105, 3);
  });

  it('drift shifts wake-ups by at most the `clockDrift` fraction', () => {
    const wakes = new Set<number>();
    for (let seed = 1; seed <= 20; seed++) {
      const probes = new Probes({ seed }, { clockDrift: 0.1 });
      const woken: number[] = [];
      probes.checked = (host) => {
        if (host.state().inputs.at(-1)!.type === 'wake') woken.push(probes.simulation.now);
      };
      probes.command('a', { type: 'wakeAt', at: 1000 });
      probes.simulation.run(1500);
      expect(probes.times('a', 'wake')[0]).toBeCloseTo(1000, 3);
      expect(Math.abs(1000 / woken[0]! - 1)).toBeLessThanOrEqual(0.1);
      wakes.add(woken[0]!);
    }
    expect(wakes.size).toBe(20);
  });

  it('wakes a node once at its latest `wakeAt`, not at a superseded time', () => {
    const probes = new Probes();
    probes.command('a', { type: 'wakeAt', at: 50 });
    probes.simulation.run(10);
    probes.command('a', { type: 'wakeAt', at: 80 });
    probes.simulation.run(200);
    expect(probes.times('a', 'wake').map(Math.round)).toEqual([80]);
  });
});

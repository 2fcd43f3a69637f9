import { describe, expect, it } from 'vitest';
import { runOf } from './any-message.ts';
import { MachineRun } from './machine-run.ts';

const [first, second, third] = [runOf(2, 1), runOf(2, 2), runOf(2, 3)];

function monitorTrusting(run = second): MachineRun {
  const machine = new MachineRun();
  machine.watch('b');
  machine.runWith(['b'], 10_000, { run });
  expect(machine.takeEvents()).toEqual(['trusted b']);
  return machine;
}

describe('a restarted peer', () => {
  it('is reported only as `restarted` if it was trusted', () => {
    const run = monitorTrusting();
    run.beat('b', { run: third, sequence: 0 });
    expect(run.takeOutputs()).toEqual([[10_000, { type: 'restarted', peer: 'b', run: third, previous: second }]]);
    expect(run.peer('b')).toMatchObject({ condition: 'trusted', run: third, heartbeats: 1, lastSequence: 0, lost: 0 });
  });

  it('is reported as `restarted` and `trusted` after being suspected for a disconnect or for silence', () => {
    const run = monitorTrusting();
    run.step({ type: 'peer', id: 'b', up: false });
    run.beat('b', { run: third });
    run.run(10_000);
    run.beat('b', { run: runOf(2, 4) });
    expect(run.takeEvents()).toEqual([
      'suspected b',
      'restarted b',
      'trusted b',
      'suspected b',
      'restarted b',
      'trusted b',
    ]);
  });

  it('is reported as restarted at another address', () => {
    const run = monitorTrusting();
    run.beat('b', { run: runOf(9, 5) });
    expect(run.takeEvents()).toEqual(['restarted b']);
  });

  it('is reported as `restarted` and `stopped` if its first message is a stop message', () => {
    const run = monitorTrusting();
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: third } });
    expect(run.takeEvents()).toEqual(['restarted b', 'stopped b']);
    expect(run.peer('b')).toMatchObject({ condition: 'stopped', run: third, heartbeats: 0 });
    run.run(100_000);
    expect(run.takeEvents()).toEqual([]);
  });

  it('gets a fresh detector with no history from the previous incarnation', () => {
    const run = monitorTrusting();
    run.beat('b', { run: third, intervalMs: 100 });
    run.run(600);
    expect(run.takeEvents()).toEqual(['restarted b', 'suspected b']);
  });
});

describe('a late message from a previous incarnation', () => {
  it('is ignored whether the current incarnation is trusted, suspected or stopped', () => {
    const run = monitorTrusting(first);
    run.beat('b', { run: second });
    expect(run.takeEvents()).toEqual(['restarted b']);
    const late = (): void => {
      run.beat('b', { run: first });
      run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: first } });
    };
    late();
    run.run(10_000);
    expect(run.takeEvents()).toEqual(['suspected b']);
    late();
    run.beat('b', { run: second });
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: second } });
    expect(run.takeEvents()).toEqual(['trusted b', 'stopped b']);
    late();
    expect(run.takeEvents()).toEqual([]);
    expect(run.peer('b').run).toBe(second);
    expect(run.machine.counters().retired).toBe(6);
  });

  it('is ignored if it is from any of the last four superseded incarnations', () => {
    const run = new MachineRun();
    run.watch('b');
    for (let number = 1; number <= 6; number++) run.beat('b', { run: runOf(2, number) });
    run.run(10_000);
    expect(run.takeEvents().at(-1)).toBe('suspected b');
    for (let number = 2; number <= 5; number++) run.beat('b', { run: runOf(2, number) });
    expect(run.takeEvents()).toEqual([]);
    expect(run.machine.counters().retired).toBe(4);
    expect(run.machine.state().peers[0]!.retired).toHaveLength(4);
  });

  it('is ignored even if the monitor never saw that incarnation', () => {
    const run = monitorTrusting(second);
    run.beat('b', { run: first });
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: first } });
    expect(run.takeEvents()).toEqual([]);
    expect(run.machine.counters().older).toBe(2);
  });
});

describe('an incarnation with an earlier start time', () => {
  it('is accepted as a restart once the current incarnation is suspected', () => {
    const run = monitorTrusting(second);
    run.runWith([], 4000);
    run.beat('b', { run: first });
    expect(run.takeEvents()).toEqual([]);
    run.run(2000);
    run.beat('b', { run: first });
    expect(run.takeOutputs().slice(1)).toEqual([
      [16_000, { type: 'restarted', peer: 'b', run: first, previous: second }],
      [16_000, { type: 'trusted', peer: 'b', run: first }],
    ]);
    run.beat('b', { run: second }); // late
    expect(run.takeEvents()).toEqual([]);
    expect(run.machine.counters()).toMatchObject({ older: 1, retired: 1 });
  });

  it('is accepted as a restart once the current incarnation has stopped', () => {
    const run = monitorTrusting(second);
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: second } });
    run.beat('b', { run: first });
    expect(run.takeEvents()).toEqual(['stopped b', 'restarted b', 'trusted b']);
  });

  it('an equal start time is treated like an earlier start time', () => {
    const run = monitorTrusting(second);
    const twin = `${second}-7`;
    run.beat('b', { run: twin });
    expect(run.takeEvents()).toEqual([]);
    run.step({ type: 'peer', id: 'b', up: false });
    run.beat('b', { run: twin });
    expect(run.takeEvents()).toEqual(['suspected b', 'restarted b', 'trusted b']);
  });
});

describe('a retired incarnation', () => {
  it('is reinstated if it keeps sending heartbeats and its successor goes silent', () => {
    const run = monitorTrusting(second);
    run.beat('b', { run: runOf(2, 9), sequence: 0 }); // one heartbeat, by mistake
    for (let beats = 0; beats < 120; beats++) run.runWith(['b'], 1000, { run: second });
    expect(run.takeEvents()).toEqual(['restarted b', 'suspected b', 'restarted b', 'trusted b']);
    expect(run.peer('b')).toMatchObject({ condition: 'trusted', run: second });
    expect(run.machine.counters().retired).toBeGreaterThan(55);
    expect(run.machine.counters().retired).toBeLessThan(75);
  });

  it('is trusted again after a late heartbeat from an older incarnation is mistaken for a restart', () => {
    const run = monitorTrusting(second);
    run.step({ type: 'peer', id: 'b', up: false });
    run.beat('b', { run: first });
    run.runWith(['b'], 6000, { run: second });
    expect(run.takeEvents()).toEqual([
      'suspected b',
      'restarted b',
      'trusted b',
      'suspected b',
      'restarted b',
      'trusted b',
    ]);
    expect(run.peer('b')).toMatchObject({ condition: 'trusted', run: second });
  });

  it('stays retired even after a late heartbeat from a still older incarnation is accepted', () => {
    const run = monitorTrusting(second);
    run.beat('b', { run: third });
    run.step({ type: 'peer', id: 'b', up: false });
    run.beat('b', { run: first });
    run.step({ type: 'peer', id: 'b', up: false });
    run.beat('b', { run: second });
    expect(run.takeEvents()).toEqual(['restarted b', 'suspected b', 'restarted b', 'trusted b', 'suspected b']);
    run.beat('b', { run: third });
    expect(run.takeEvents()).toEqual(['restarted b', 'trusted b']);
  });

  it('stays retired while its successor sends heartbeats', () => {
    const run = monitorTrusting(second);
    for (let beats = 0; beats < 120; beats++) {
      run.run(1000);
      run.beat('b', { run: second });
      run.beat('b', { run: third });
    }
    expect(run.takeEvents()).toEqual(['restarted b']);
  });

  it('is trusted again if it keeps sending heartbeats long after its stop message', () => {
    const run = monitorTrusting(second);
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: second } });
    run.runWith(['b'], 120_000, { run: second });
    expect(run.takeEvents()).toEqual(['stopped b', 'trusted b']);
  });
});

import { describe, expect, it } from 'vitest';
import { ChenNfdE, FixedTimeout, LogisticPhi, type FailureDetector } from '../../../src/entries/detector.ts';
import { runOf } from './any-message.ts';
import { MachineRun } from './machine-run.ts';

const PEERS = ['b', 'c', 'd'];

/**
 * Three peers send heartbeats for 20 s. The monitor then pauses for `ms`, and wakes to the buffered heartbeats of
 * `alive`.
 */
function runWithPause(
  ms: number,
  alive: readonly string[],
  detector?: (peer: string, ms: number) => FailureDetector,
): MachineRun {
  const run = new MachineRun(detector === undefined ? {} : { detector });
  run.watch(...PEERS);
  run.runWith(PEERS, 20_000);
  run.takeOutputs();
  run.freeze(ms);
  const buffered = Array.from({ length: ms / 1000 }, () => alive.map((peer) => run.arrival(peer))).flat();
  run.step({ type: 'wake' }, ...buffered);
  return run;
}

const detectors: Readonly<Record<string, ((peer: string, ms: number) => FailureDetector) | undefined>> = {
  'the default': undefined,
  phi: (_peer, intervalMs) => new LogisticPhi({ intervalMs, acceptablePauseMs: 0 }),
  "Chen's": (_peer, intervalMs) => new ChenNfdE({ intervalMs }),
};

describe.each(Object.keys(detectors))('a paused monitor with %s detector', (name) => {
  const detector = detectors[name];

  it('emits `paused`, keeps trusting live peers, and suspects a dead peer one timeout later', () => {
    const run = runWithPause(60_000, ['b', 'c'], detector);
    const [[resumedAt, said], ...others] = run.takeOutputs() as unknown as [[number, { ms: number }]];
    expect([resumedAt, said, others]).toEqual([80_000, { type: 'paused', ms: expect.any(Number) }, []]);
    expect(said.ms).toBeGreaterThanOrEqual(59_000); // it would have woken within a second
    expect(said.ms).toBeLessThan(60_000);
    run.runWith(['b', 'c'], 20_000);
    const [[at, output], ...more] = run.takeOutputs() as [[number, unknown]];
    expect([output, more]).toEqual([{ type: 'suspected', peer: 'd', run: runOf(2, 1), reason: 'silence' }, []]);
    expect(at).toBeGreaterThan(80_000 + 1000);
    expect(at).toBeLessThan(80_000 + 6000);
    run.runWith(['b', 'c'], 60_000);
    expect(run.takeOutputs()).toEqual([]);
    expect(run.peer('b')).toMatchObject({ condition: 'trusted', heartbeats: 160, lost: 0 });
  });

  it('suspects no live peer when the heartbeats sent during the pause were lost', () => {
    const run = runWithPause(60_000, [], detector);
    for (const peer of PEERS) run.beat(peer, { sequence: 79 });
    run.runWith(PEERS, 60_000);
    expect(run.takeEvents()).toEqual(['paused']);
    expect(run.machine.counters()).toMatchObject({ pauses: 1, early: 0, stale: 0 });
  });

  it('does not let the burst of buffered heartbeats skew the detector', () => {
    const deadlineAfter = (run: MachineRun): number => {
      run.runWith(['c'], 10_000);
      run.takeOutputs();
      run.run(30_000);
      return run.takeOutputs().find(([, output]) => 'peer' in output && output.peer === 'c')![0] - run.now;
    };
    const steady = new MachineRun(detector === undefined ? {} : { detector });
    steady.watch(...PEERS);
    steady.runWith(['c'], 20_000);
    steady.takeOutputs();
    const learned = deadlineAfter(steady);
    expect(Math.abs(deadlineAfter(runWithPause(60_000, ['c'], detector)) - learned)).toBeLessThanOrEqual(17);
  });
});

describe('a monitor whose timers are often late', () => {
  /** Returns the time at which a peer is suspected after at most one heartbeat. */
  const suspectedAfter = (wakes: (i: number) => number, beats = true): number => {
    const run = new MachineRun();
    run.watch('b');
    if (beats) run.beat('b');
    run.takeOutputs();
    for (let i = 0; i < 1000; i++) {
      run.freeze(wakes(i));
      run.step({ type: 'wake' });
      if (run.takeEvents().includes('suspected b')) return run.now;
    }
    return Infinity;
  };

  it.each([
    ['once a minute, as in a hidden tab', () => 60_000, 7 * 60_000],
    ['one in four is 1.5 s late', (i: number) => (i % 4 === 3 ? 2500 : 1000), 15_000],
    ['once a minute, and right before a tick', (i: number) => (i === 0 ? 999 : 60_000), 7 * 60_000],
  ])('still suspects a dead peer with late timers: %s', (_, wakes, withinMs) => {
    expect(suspectedAfter(wakes)).toBeLessThanOrEqual(withinMs);
  });

  it('still suspects a peer that never sent a heartbeat', () => {
    expect(suspectedAfter(() => 60_000, false)).toBeLessThanOrEqual(12 * 60_000);
  });

  it('keeps trusting a peer that sends heartbeats', () => {
    const run = new MachineRun();
    run.watch('b');
    for (let minute = 0; minute < 100; minute++) {
      run.freeze(60_000);
      run.step({ type: 'wake' }, ...Array.from({ length: 60 }, () => run.arrival('b')));
    }
    expect(new Set(run.takeEvents())).toEqual(new Set(['paused', 'trusted b']));
  });

  it('suspects a peer that disconnects right after a pause, even if more pauses follow', () => {
    const run = runWithPause(60_000, ['b', 'c', 'd'], () => new FixedTimeout({ timeoutMs: 3_600_000 }));
    run.step({ type: 'peer', id: 'b', up: false });
    run.takeOutputs();
    for (let minute = 0; minute < 3; minute++) {
      run.freeze(60_000);
      run.step({ type: 'wake' });
    }
    expect(run.takeEvents().filter((what) => what !== 'paused')).toEqual(['suspected b']);
  });
});

describe('a paused monitor', () => {
  it('suspects a peer that is still disconnected when the grace period ends', () => {
    const run = runWithPause(60_000, PEERS, () => new FixedTimeout({ timeoutMs: 3_600_000 }));
    for (const id of PEERS) run.step({ type: 'peer', id, up: false });
    run.takeOutputs();
    run.step({ type: 'peer', id: 'c', up: true });
    run.beat('d');
    run.run(999);
    expect(run.takeOutputs()).toEqual([]);
    run.run(20);
    expect(run.takeOutputs()).toMatchObject([
      [expect.any(Number), { type: 'suspected', peer: 'b', reason: 'disconnected' }],
    ]);
    run.run(100_000);
    expect(run.takeOutputs()).toEqual([]);
  });

  it('detects the pause at its first input of any type', () => {
    for (const input of ['wake', 'peer', 'message'] as const) {
      const run = new MachineRun();
      run.watch('b');
      run.beat('b');
      run.takeOutputs();
      run.freeze(60_000);
      if (input === 'message') run.beat('b');
      else run.step(input === 'wake' ? { type: 'wake' } : { type: 'peer', id: 'b', up: false });
      expect(run.takeOutputs()).toEqual([[60_000, { type: 'paused', ms: 59_000 }]]);
    }
  });

  it('defers suspecting a disconnected peer only during the grace period', () => {
    const run = runWithPause(60_000, []);
    run.step({ type: 'peer', id: 'b', up: false });
    run.run(999);
    run.step({ type: 'peer', id: 'c', up: false });
    expect(run.takeEvents()).toEqual(['paused']);
    run.run(1);
    run.step({ type: 'peer', id: 'c', up: false });
    expect(run.takeEvents()).toEqual(['suspected c']);
    run.run(5000);
    expect(run.takeEvents()).toEqual(['suspected b', 'suspected d']);
  });

  it('detects restarts, stops and recoveries among the buffered messages', () => {
    const run = new MachineRun();
    run.watch(...PEERS);
    run.runWith(['b', 'c'], 5000);
    run.run(6000);
    run.takeOutputs();
    run.freeze(60_000);
    run.step(
      { type: 'wake' },
      run.arrival('b', { run: runOf(2, 2), sequence: 0 }),
      run.arrival('b', { run: runOf(2, 2), sequence: 50 }),
      { type: 'message', from: 'c', message: { type: 'stopping', run: runOf(2, 1) } },
      run.arrival('d'),
    );
    expect(run.takeEvents()).toEqual(['paused', 'restarted b', 'trusted b', 'stopped c', 'trusted d']);
    // The timing of a buffered first heartbeat must not be used to reject later sequence numbers.
    run.run(1500);
    run.beat('b', { run: runOf(2, 2), sequence: 500 });
    run.run(1000);
    run.beat('b', { run: runOf(2, 2), sequence: 501 });
    expect(run.machine.counters().early).toBe(0);
    expect(run.peer('b').lastSequence).toBe(501);
  });

  it('restarts the first-heartbeat timeout after a pause', () => {
    const run = new MachineRun();
    run.watch('b');
    run.run(5000);
    run.freeze(60_000);
    run.run(9900);
    expect(run.takeEvents()).toEqual(['paused']);
    run.run(200);
    expect(run.takeEvents()).toEqual(['suspected b']);
  });

  it('emits `paused` when a timer is more than `pauseToleranceMs` late', () => {
    for (const [lateMs, outputs] of [
      [50, []],
      [51, ['paused']],
    ] as const) {
      const run = new MachineRun({ pauseToleranceMs: 50 });
      run.watch('b');
      run.run(1500);
      run.freeze(500 + lateMs);
      run.step({ type: 'wake' });
      expect(run.takeEvents()).toEqual(outputs);
    }
  });

  it('does not emit `paused` while it watches no peers', () => {
    const run = new MachineRun();
    run.freeze(60_000);
    run.watch('b');
    run.command({ type: 'unwatch', peer: 'b' });
    run.freeze(60_000);
    run.watch('b');
    expect(run.machine.wakeAt).toBe(121_000);
    expect(run.takeEvents()).toEqual([]);
  });
});

it('a monitor that pauses twice suspects no peer after the second pause', () => {
  const run = runWithPause(60_000, []);
  run.freeze(60_000);
  run.step({ type: 'wake' });
  run.runWith([], 2000);
  expect(PEERS.map((peer) => run.peer(peer)?.condition)).toEqual(['trusted', 'trusted', 'trusted']);
});

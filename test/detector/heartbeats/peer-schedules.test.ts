import { describe, expect, it } from 'vitest';
import { ChenNfdE, FixedTimeout } from '../../../src/entries/detector.ts';
import { create, type HeartbeatOptions } from '../../../src/entries/detector/heartbeats.ts';
import { gpidOf } from './any-message.ts';
import { MachineRun } from './machine-run.ts';

/** A monitor that got heartbeat 0 of the peer b at time 0. */
function trusting(intervalMs: number, options: Partial<HeartbeatOptions> = {}): MachineRun {
  const run = new MachineRun({ watchAll: true, ...options });
  run.beat('b', { intervalMs });
  run.takeOutputs();
  return run;
}

function suspectedAt(run: MachineRun, peer = 'b'): number | undefined {
  run.run(20_000);
  return run.outputs.find(([, output]) => output.type === 'suspected' && output.peer === peer)?.[0];
}

/** Matches a time within 50 ms, since deadlines are rounded up to a tick. */
const near = (ms: number): unknown => expect.closeTo(ms, -2);

/** The `detector` option, and the sequence numbers from which each of its detectors has learned. */
function recording(timeoutMs: number) {
  const learned: unknown[][] = [];
  const detector = (): FixedTimeout => {
    const sequences: unknown[] = [];
    learned.push(sequences);
    return new (class extends FixedTimeout {
      override heartbeat(at: number, sequence?: number): void {
        sequences.push(sequence);
        super.heartbeat(at, sequence);
      }
    })({ timeoutMs });
  };
  return { detector, learned };
}

describe('a monitor with a long interval', () => {
  const options = { gpid: gpidOf(1, 1), intervalMs: 3_600_000 };

  it('suspects each faster peer after five intervals of that peer', () => {
    const run = trusting(3000, options);
    run.beat('c', { intervalMs: 100 });
    expect([suspectedAt(run, 'c'), suspectedAt(run, 'b')]).toEqual([near(500), near(15_000)]);
  });

  it('checks a fast peer on time after being restored', () => {
    expect(create(options, trusting(100, options).machine.state()).wakeAt).toBeLessThan(550);
  });
});

describe('a monitor that is paused for less than its own interval', () => {
  it.each([
    ['restarts the timeout of a fast peer', 520, {}, 1020],
    ['keeps the timeout if it is late by less than the interval of the peer', 290, {}, 500],
    ['keeps the timeout if `pauseToleranceMs` is set', 520, { pauseToleranceMs: 1000 }, 520],
  ])('%s', (_, pauseMs, options, at) => {
    const run = trusting(100, options);
    run.freeze(pauseMs);
    expect(suspectedAt(run)).toEqual(near(at));
  });

  it('suspects a dead peer although the pauses repeat', () => {
    const run = trusting(100);
    for (let i = 0; i < 8; i++) {
      run.freeze(600);
      run.run(0);
    }
    expect(run.takeEvents()).toEqual(['suspected b']);
  });

  it.each(['timer', 'heartbeat'])('does not learn from delayed heartbeats if a %s ends the pause', (first) => {
    const { detector, learned } = recording(500);
    const run = trusting(100, { detector });
    run.freeze(400);
    if (first === 'timer') run.run(1);
    for (let i = 0; i < 4; i++) run.beat('b', { intervalMs: 100 });
    run.run(100);
    run.beat('b', { intervalMs: 100 });
    expect(learned).toEqual([[0, 5]]);
  });
});

it('a monitor does not suspect a peer with a short heartbeat interval after two long local pauses', () => {
  const run = trusting(100);
  for (let i = 0; i < 2; i++) {
    run.freeze(3000);
    run.run(0);
  }
  expect(run.takeEvents()).toEqual(['paused', 'paused']);
});

describe('the detector of a peer', () => {
  // Each arrival is `sequence@time`, with `+offsetMs` if it is outside the schedule.
  it.each([
    ['learns from the late heartbeats of a trusted peer', '1@4900 2@4901', [[0, 1, 2]]],
    ['learns from punctual heartbeats after lost ones', '8@8100 9@9100', [[0, 8, 9]]],
    ['does not learn from a heartbeat outside the schedule', '0@400+400 1@1000', [[0, 1]]],
    ['does not learn from a backlog', '1@8000 2@8001 8@8002 9@9100', [[0, 9]]],
    ['is replaced once a suspended sender is regular again', '1@8000 2@9100 3@10100', [[0], [2, 3]]],
    ['is replaced if a backlog leaves the schedule one interval later', '1@8000 7@8001 8@9000', [[0], [8]]],
    ['is not replaced by a heartbeat outside the schedule', '1@8000 1@8100+100', [[0]]],
  ])('%s', (_, arrivals, expected) => {
    const { detector, learned } = recording(5000);
    const run = trusting(1000, { detector });
    for (const arrival of arrivals.split(' ')) {
      const [sequence, at, offsetMs] = arrival.split(/[@+]/).map(Number) as [number, number, number?];
      run.run(at - run.now);
      run.beat('b', { sequence, ...(offsetMs === undefined ? {} : { offsetMs }) });
    }
    expect(learned).toEqual(expected);
  });
});

describe('a monitor', () => {
  it.each([
    ['accepts a newer heartbeat outside the schedule', { sequence: 1, offsetMs: 300 }, 0],
    ['ignores a duplicate heartbeat outside the schedule', { sequence: 1, offsetMs: 0, sentAt: 1000 }, 300],
    ['ignores a heartbeat outside the schedule with an old number', { sequence: 0, offsetMs: 300 }, 300],
    ['ignores a scheduled heartbeat with the last number', { sequence: 1 }, 300],
  ])('%s', (_, fields, silentMs) => {
    const run = trusting(1000);
    run.runWith(['b'], 1000);
    run.run(300);
    run.beat('b', fields);
    expect(run.peer('b')).toMatchObject({ silentMs, heartbeats: 2, lost: 0 });
  });

  it('accepts a heartbeat of an hourly sender that is one interval early', () => {
    const run = trusting(3_600_000);
    run.beat('b', { intervalMs: 3_600_000 });
    expect(run.peer('b').lastSequence).toBe(1);
  });

  it('follows a jump in sequence numbers only after two consecutive heartbeats', () => {
    const run = trusting(1000);
    const accepted = [700, 900, 901].map((sequence) => {
      run.beat('b', { sequence });
      return run.peer('b').lastSequence;
    });
    expect(accepted).toEqual([0, 0, 901]);
  });

  it.each([
    ['ignores a much lower number from a trusted peer', 0, 1, 700],
    ['ignores a slightly lower number from a suspected peer', 6000, 699, 700],
    ['follows a much lower number from a suspected peer', 6000, 1, 1],
  ])('%s', (_, silentMs, sequence, lastSequence) => {
    const run = new MachineRun({ watchAll: true });
    run.beat('b', { sequence: 700 });
    run.run(silentMs);
    run.beat('b', { sequence });
    expect(run.peer('b')).toMatchObject({ lastSequence, heartbeats: 1 });
  });

  it.each([
    ['trusts a peer again whose schedule has moved by two intervals', 1000, 'trusted'],
    ['keeps suspecting a peer whose delay still grows', 2000, 'suspected'],
  ])('%s', (_, gapMs, condition) => {
    const run = trusting(1000, { detector: () => new ChenNfdE({ marginMs: 200 }) });
    run.runWith(['b'], 50_000);
    for (const ms of [3000, gapMs]) {
      run.run(ms);
      run.beat('b');
    }
    expect(run.peer('b').condition).toBe(condition);
  });

  it('suspects a fast peer on time after an hourly peer has joined', () => {
    const run = trusting(100);
    run.beat('c', { intervalMs: 3_600_000 });
    expect(suspectedAt(run)).toEqual(near(500));
  });

  it('ignores `announcesSilence` if it has no transport', () => {
    const run = new MachineRun({ watchAll: true });
    run.beat('b', { announcesSilence: true });
    expect(suspectedAt(run)).toEqual(near(5000));
  });
});

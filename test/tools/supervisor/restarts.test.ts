import { describe, expect, it } from 'vitest';
import { createRestartBackoff } from '../../../src/tools/supervisor/restarts/restart-backoff.ts';
import { Intensity } from '../../../src/tools/supervisor/restarts/intensity.ts';
import { Supervision, type SupervisionRules } from '../../../src/tools/supervisor/restarts/supervision.ts';

const CRASH = { code: 1, signal: null };

function waitsOf(options: Parameters<typeof createRestartBackoff>[0], count: number): number[] {
  const waits = createRestartBackoff(options);
  return Array.from({ length: count }, (_, i) => waits(i + 1));
}

describe('restart backoff', () => {
  it('matches the Kubernetes backoff sequence', () => {
    const waits = waitsOf({ firstMs: 10_000, maxMs: 300_000 }, 8);
    expect(waits.map((ms) => ms / 1000)).toEqual([0, 10, 20, 40, 80, 160, 300, 300]);
  });

  it("matches systemd's sequence from 2 s to 30 s in 4 steps", () => {
    const waits = waitsOf({ atOnce: 0, firstMs: 2000, factor: 15 ** (1 / 4), maxMs: 30_000 }, 6);
    expect(waits.map((ms) => Math.round(ms / 100) / 10)).toEqual([2, 3.9, 7.7, 15.2, 30, 30]);
  });

  it("matches pm2's sequence starting at 100 ms", () => {
    const waits = waitsOf({ atOnce: 0, firstMs: 100, factor: 1.5, maxMs: 15_000 }, 15);
    expect(waits.slice(0, 6)).toEqual([100, 150, 225, 337, 505, 757]);
    expect(waits.slice(-3)).toEqual([12_921, 15_000, 15_000]);
  });

  it('terminates for a huge restart count even when the delay does not grow', () => {
    expect(createRestartBackoff({ firstMs: 1, factor: 1.5 })(1e9)).toBe(1);
    expect(createRestartBackoff({ factor: 1 })(1e9)).toBe(1000);
  });

  it.each([{ firstMs: 0 }, { factor: 0.5 }, { firstMs: 10, maxMs: 9 }, { atOnce: -1 }])(
    'rejects the options %j',
    (options) => {
      expect(() => createRestartBackoff(options)).toThrow(/^waits\./);
    },
  );
});

describe('OTP-style restart intensity', () => {
  it.each([
    { restarts: 1, seconds: 5, exits: [0, 5], ends: 5 },
    { restarts: 1, seconds: 5, exits: [0, 6, 12], ends: undefined },
    { restarts: 3, seconds: 10, exits: [0, 3, 6, 9], ends: 9 },
    { restarts: 3, seconds: 10, exits: [0, 3, 6, 11, 12], ends: 12 },
  ])(
    'with a limit of $restarts restarts per $seconds s, gives up at time $ends given exits at times $exits',
    ({ restarts, seconds, exits, ends }) => {
      const intensity = new Intensity({ restarts, withinMs: seconds * 1000 });
      expect(exits.find((at) => intensity.isExceededAt(at * 1000))).toBe(ends);
    },
  );
});

/** Supervises programs a, b and c, and renders actions as strings: `+a` is a start, `-a` a stop. */
class SupervisionHarness {
  readonly supervision: Supervision;
  now = 0;

  constructor(rules: Partial<SupervisionRules> = {}, restart: 'permanent' | 'transient' | 'temporary' = 'permanent') {
    const waits = createRestartBackoff({ atOnce: 0 });
    this.supervision = new Supervision({ strategy: 'one', waits, resetMs: 60_000, giveUp: undefined, ...rules });
    this.supervision.set(
      ['a', 'b', 'c'].map((name) => ({ name, restart })),
      0,
    );
  }

  /** Performs actions until none are left. Started programs become ready, and stopped programs exit, immediately. */
  settle(): string {
    const done: string[] = [];
    for (let actions = this.supervision.next(this.now); actions.length > 0; actions = this.supervision.next(this.now)) {
      for (const { type, name } of actions) {
        done.push((type === 'start' ? '+' : '-') + name);
        if (type === 'start') this.supervision.ready(name, true);
        else this.supervision.exited(name, { code: 0, signal: null }, this.now);
      }
    }
    return done.join(' ');
  }

  crash(name: string, exit = CRASH): string {
    this.supervision.exited(name, exit, this.now);
    return this.settle();
  }

  wait(ms: number): string {
    this.now += ms;
    return this.settle();
  }

  stateOf(name: string): string {
    return this.supervision.stateOf(name);
  }
}

describe('Supervision', () => {
  it('strategy `one` restarts only the program that exited', () => {
    const trial = new SupervisionHarness();
    expect(trial.settle()).toBe('+a +b +c');
    expect(trial.crash('b')).toBe('');
    expect(trial.supervision.wakeAfter(0)).toBe(1000);
    expect(trial.wait(1000)).toBe('+b');
  });

  it('strategy `all` stops the other programs in reverse order, then starts all in order', () => {
    const trial = new SupervisionHarness({ strategy: 'all' });
    expect(trial.settle()).toBe('+a +b +c');
    expect(trial.crash('b')).toBe('-c -a +a');
    expect(trial.wait(1000)).toBe('+b +c');
  });

  it('strategy `rest` does not restart programs listed before the one that exited', () => {
    const trial = new SupervisionHarness({ strategy: 'rest' });
    trial.settle();
    expect(trial.crash('b')).toBe('-c');
    expect(trial.wait(1000)).toBe('+b +c');
  });

  it('starts a dependent program only once its dependency is ready', () => {
    const { supervision } = new SupervisionHarness({ strategy: 'rest' });
    expect(supervision.next(0)).toEqual([{ type: 'start', name: 'a' }]);
    expect(supervision.next(0)).toEqual([]);
    supervision.ready('a', true);
    expect(supervision.next(0)).toEqual([{ type: 'start', name: 'b' }]);
  });

  it.each([
    { restart: 'permanent', good: 'waiting', bad: 'waiting', unknown: 'waiting' },
    { restart: 'transient', good: 'exited', bad: 'waiting', unknown: 'waiting' },
    { restart: 'temporary', good: 'exited', bad: 'exited', unknown: 'exited' },
  ] as const)(
    'a $restart program is $good after success, $bad after failure, $unknown after an unknown exit',
    ({ restart, good, bad, unknown }) => {
      const trial = new SupervisionHarness({}, restart);
      trial.settle();
      trial.crash('a', { code: 0, signal: null });
      trial.crash('b', { code: 1, signal: null });
      trial.supervision.exited('c', { code: null, signal: null }, 0);
      expect(['a', 'b', 'c'].map((name) => trial.stateOf(name))).toEqual([good, bad, unknown]);
    },
  );

  it('gives up on a program that exits too often, and keeps the others running', () => {
    const trial = new SupervisionHarness({ waits: () => 0, giveUp: { restarts: 1, withinMs: 5000 } });
    trial.settle();
    expect(trial.crash('a')).toBe('+a');
    expect(trial.crash('a')).toBe('');
    expect([trial.stateOf('a'), trial.stateOf('b')]).toEqual(['failed', 'ready']);
  });

  it('strategy `all` gives up on all programs when the restart limit is exceeded', () => {
    const trial = new SupervisionHarness({ strategy: 'all', waits: () => 0, giveUp: { restarts: 1, withinMs: 5000 } });
    trial.settle();
    trial.crash('a');
    expect(trial.crash('b')).toBe('-c -a');
    expect([trial.stateOf('a'), trial.stateOf('b')]).toEqual(['stopped', 'failed']);
  });

  it('backs off a crash-looping program, even if it previously ran for a day', () => {
    const trial = new SupervisionHarness({ waits: createRestartBackoff({ firstMs: 10_000, maxMs: 300_000 }) });
    trial.settle();
    trial.wait(86_400_000);
    const waits = Array.from({ length: 5 }, () => {
      trial.crash('a');
      const wakeAt = trial.supervision.wakeAfter(trial.now);
      const waitMs = wakeAt === Infinity ? 0 : wakeAt - trial.now;
      trial.wait(waitMs);
      trial.wait(3000);
      return waitMs / 1000;
    });
    expect(waits).toEqual([0, 10, 20, 40, 80]);
  });

  it('resets the backoff after a program has run for `resetMs`', () => {
    const trial = new SupervisionHarness();
    trial.settle();
    for (const waitMs of [1000, 2000, 4000]) {
      trial.crash('a');
      expect(trial.wait(waitMs)).toBe('+a');
    }
    trial.wait(60_000);
    trial.crash('a');
    expect(trial.supervision.wakeAfter(trial.now) - trial.now).toBe(1000);
  });

  it('does not count a planned restart as a crash', () => {
    const trial = new SupervisionHarness({ giveUp: { restarts: 0, withinMs: 5000 } });
    trial.settle();
    trial.supervision.restart('a', 0);
    expect(trial.settle()).toBe('-a +a');
    expect(trial.supervision.exitCountOf('a')).toBe(0);
  });

  it.each(['rest', 'all'] as const)(
    'a planned restart also restarts the later programs with strategy %s',
    (strategy) => {
      const trial = new SupervisionHarness({ strategy });
      trial.settle();
      trial.supervision.restart('b', 0);
      expect(trial.settle()).toBe('-c -b +b +c');
    },
  );

  it('stops and removes programs that are no longer listed', () => {
    const trial = new SupervisionHarness();
    trial.settle();
    trial.supervision.set([{ name: 'b', restart: 'permanent' }], 0);
    expect(trial.settle()).toBe('-a -c');
    expect(trial.supervision.names).toEqual(['b']);
  });

  it('restarts a program that is removed and then re-added while it is stopping', () => {
    const trial = new SupervisionHarness();
    trial.settle();
    const only = (...names: string[]): void =>
      trial.supervision.set(
        names.map((name) => ({ name, restart: 'permanent' })),
        0,
      );
    only('b', 'c');
    expect(trial.supervision.next(0)).toEqual([{ type: 'stop', name: 'a' }]);
    only('a', 'b', 'c');
    trial.supervision.exited('a', CRASH, 0);
    expect(trial.settle()).toBe('+a');
  });
});

describe('recovering supervised programs', () => {
  it('after an agent takeover, restarts only the programs that had failed', () => {
    const supervision = new Supervision({ strategy: 'one', waits: () => 0, resetMs: 1000, giveUp: undefined });
    supervision.set(
      ['runs', 'done', 'failed'].map((name) => ({ name, restart: 'transient' })),
      0,
    );
    supervision.adopted('runs', 0);
    supervision.endedBefore('done', { code: 0, signal: null });
    supervision.endedBefore('failed', CRASH);
    expect(supervision.next(0)).toEqual([{ type: 'start', name: 'failed' }]);
  });

  it('resets the crash count when an operator restarts a failed program', () => {
    const supervision = new Supervision({
      strategy: 'one',
      waits: () => 0,
      resetMs: 1000,
      giveUp: { restarts: 1, withinMs: 1000 },
    });
    supervision.set([{ name: 'a', restart: 'permanent' }], 0);
    for (let round = 0; round < 2; round++) {
      for (let run = 0; run < 2; run++) {
        expect(supervision.next(0)).toEqual([{ type: 'start', name: 'a' }]);
        supervision.exited('a', CRASH, 0);
      }
      expect([supervision.stateOf('a'), supervision.next(0)]).toEqual(['failed', []]);
      supervision.restart('a', 0);
    }
  });
});

it('a crash just before a planned restart is not counted', () => {
  const trial = new SupervisionHarness();
  trial.settle();
  trial.supervision.restart('a', 0);
  expect([trial.stateOf('a'), trial.crash('a'), trial.supervision.exitCountOf('a')]).toEqual(['stopping', '+a', 0]);
});

it('a finished job does not block the programs listed after it', () => {
  const trial = new SupervisionHarness({ strategy: 'rest' }, 'transient');
  trial.supervision.next(0);
  expect(trial.crash('a', { code: 0, signal: null })).toBe('+b +c');
});

it('a planned restart does not cancel temporary programs that have yet to start', () => {
  const trial = new SupervisionHarness({ strategy: 'rest' }, 'temporary');
  trial.supervision.restart('a', 0);
  expect(trial.settle()).toBe('+a +b +c');
});

it('a program does not start until its dependencies have restarted', () => {
  const trial = new SupervisionHarness({ strategy: 'all', waits: () => 0 });
  trial.settle();
  expect(trial.crash('c')).toBe('-b -a +a +b +c');
});

describe.each(['all', 'rest'] as const)('after the strategy %s has given up', (strategy) => {
  function givenUp(last: 'permanent' | 'temporary' = 'permanent'): SupervisionHarness {
    const trial = new SupervisionHarness({
      strategy,
      waits: () => 0,
      giveUp: { restarts: last === 'permanent' ? 1 : 0, withinMs: 1000 },
    });
    trial.supervision.set(
      ['a', 'b', 'c'].map((name) => ({ name, restart: name === 'c' ? last : 'permanent' })),
      0,
    );
    trial.settle();
    if (last === 'permanent') trial.crash('b');
    trial.supervision.exited('b', CRASH, 0);
    return trial;
  }

  function restarted(trial: SupervisionHarness, name: string): string {
    trial.settle();
    trial.supervision.restart(name, 0);
    return trial.settle();
  }

  it('a restart of the failed program starts the others too', () => {
    expect(restarted(givenUp(), 'b')).toBe('+a +b +c');
  });

  it('a restart first stops the programs that are still running', () => {
    const trial = givenUp();
    trial.supervision.restart('b', 0);
    expect(trial.settle()).toBe('-c -a +a +b +c');
  });

  it('a temporary program does not run again', () => {
    expect(restarted(givenUp('temporary'), 'b')).toBe('+a +b');
  });

  it('a restart of another program does not start the failed one', () => {
    expect(restarted(givenUp(), 'a')).toBe('+a');
  });

  it('a restart resets the count of crashes', () => {
    const trial = givenUp();
    restarted(trial, 'b');
    expect(trial.crash('b')).toContain('+b');
  });
});

it('the defaults of `firstMs` and `maxMs` each adapt when only the other is set', () => {
  expect(waitsOf({ maxMs: 200 }, 3)).toEqual([0, 200, 200]);
  expect(waitsOf({ firstMs: 90_000 }, 3)).toEqual([0, 90_000, 90_000]);
});

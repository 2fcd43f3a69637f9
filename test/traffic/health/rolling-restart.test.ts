import { describe, expect, it } from 'vitest';
import { VirtualTime } from '../../support/virtual-time.ts';
import { InvalidOptionError, TimeoutError } from 'quorate/core';
import { rollingRestart, RollingRestartError, type RestartActions, type RollingRestartOptions } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';

const NODES = ['a', 'b', 'c'];

/** Three simulated nodes that log each restart action. A test may override the actions. */
class Fleet {
  readonly clock = new VirtualClock();
  readonly log: string[] = [];
  readonly versions = new Map(NODES.map((node) => [node, 1]));
  readonly well = new Set(NODES);
  readonly actions: RestartActions;

  constructor(actions: Partial<RestartActions> = {}) {
    const note = (what: string, node: string): void => void this.log.push(`${this.clock.now()} ${what} ${node}`);
    const start = (node: string, version: number): void => {
      note(`start ${version} of`, node);
      this.versions.set(node, version);
      this.clock.after(1000, () => this.well.add(node));
    };
    this.actions = {
      drain: (node) => note('drain', node),
      inFlight: () => 0,
      stop: (node) => {
        note('stop', node);
        this.well.delete(node);
      },
      start: (node) => start(node, 2),
      isHealthy: (node) => this.well.has(node),
      admit: (node) => note('admit', node),
      ...actions,
    };
  }

  /** A `startPrevious` action, which enables rollback. */
  get previous(): Pick<RestartActions, 'startPrevious'> {
    return {
      startPrevious: (node) => {
        this.log.push(`${this.clock.now()} back ${node}`);
        this.versions.set(node, 1);
        this.well.add(node);
      },
    };
  }

  /** Restarts, for at most ten minutes of virtual time; returns the error, if there is one. */
  async restart(options: RollingRestartOptions = {}, actions: Partial<RestartActions> = {}): Promise<unknown> {
    let ended: { error: unknown } | undefined;
    const settled = rollingRestart(
      NODES,
      { ...this.actions, ...actions },
      { clock: this.clock, noticeMs: 0, ...options },
    ).then(
      () => (ended = { error: undefined }),
      (error: unknown) => (ended = { error }),
    );
    for (let i = 0; i < 600 && ended === undefined; i++) await this.clock.run(1000);
    expect(ended, 'it has ended').toBeDefined();
    return (await settled).error;
  }
}

describe('rollingRestart', () => {
  it('drains, stops, starts and admits each node only after the previous node is healthy', async () => {
    const fleet = new Fleet();
    expect(await fleet.restart({ noticeMs: 2000 })).toBeUndefined();
    const one = (node: string, at: number): string[] => [
      `${at} drain ${node}`,
      `${at + 2000} stop ${node}`,
      `${at + 2000} start 2 of ${node}`,
      `${at + 3000} admit ${node}`,
    ];
    expect(fleet.log).toEqual([...one('a', 0), ...one('b', 3000), ...one('c', 6000)]);
  });

  it('polls `inFlight` every `pollMs` until the node is idle', async () => {
    const left = [5, 3, 0];
    let asked = 0;
    const fleet = new Fleet({ inFlight: (node) => (node === 'a' ? left[asked++]! : 0) });
    await fleet.restart({ pollMs: 250 });
    expect(asked).toBe(3);
    expect(fleet.log).toContain('500 stop a');
  });

  it.each([
    ['requests never finish', () => 1],
    ['no `inFlight` action is given', undefined],
  ])('stops a node after `idleDeadlineMs` if %s', async (_, inFlight) => {
    const fleet = new Fleet();
    await fleet.restart({ idleDeadlineMs: 7000 }, { inFlight: inFlight! });
    expect(fleet.log).toContain('7000 stop a');
  });

  it('moves on only after a node has been continuously healthy for `settleMs`', async () => {
    const fleet = new Fleet();
    fleet.clock.after(1500, () => fleet.well.delete('a'));
    fleet.clock.after(2000, () => fleet.well.add('a'));
    await fleet.restart({ settleMs: 3000, pollMs: 100 });
    expect(fleet.log).toContain('5000 admit a');
    expect(fleet.log).toContain('8000 drain b');
  });

  it('stops at the first failure, and reports its progress in the error', async () => {
    const fleet = new Fleet();
    const error = await fleet.restart(
      {},
      {
        start: (node) => {
          if (node === 'b') throw new Error('no such image');
          return fleet.actions.start(node);
        },
      },
    );
    expect(error).toBeInstanceOf(RollingRestartError);
    expect(error).toMatchObject({
      code: 'rolling-restart-failed',
      node: 'b',
      step: 'start',
      restarted: ['a'],
      rolledBack: [],
      notRolledBack: [],
      message: 'b failed at the step "start"; 1 of 3 servers are restarted: no such image',
    });
    expect(fleet.log.filter((line) => line.endsWith(' c'))).toEqual([]);
  });

  it('fails when a node is not healthy within healthyDeadlineMs', async () => {
    const fleet = new Fleet({ start: () => {} });
    const error = (await fleet.restart({ healthyDeadlineMs: 20_000 })) as RollingRestartError;
    expect(error).toMatchObject({ node: 'a', step: 'healthy', restarted: [] });
    expect(error.cause).toBeInstanceOf(TimeoutError);
    expect(fleet.clock.now()).toBeLessThan(22_000);
  });

  it.each(['drain', 'stop', 'start', 'admit'] as const)('fails when the step %s does not end in time', async (step) => {
    const fleet = new Fleet({ [step]: () => new Promise(() => {}) });
    const error = await fleet.restart({ stepDeadlineMs: 10_000 });
    expect(error).toMatchObject({ node: 'a', step, message: expect.stringContaining('10000 ms') as string });
  });

  it('treats a hanging `isHealthy` as unhealthy', async () => {
    const fleet = new Fleet();
    const error = await fleet.restart(
      { healthyDeadlineMs: 5000, requireOthers: false },
      {
        isHealthy: () => new Promise<boolean>(() => {}),
      },
    );
    expect(error).toMatchObject({ step: 'healthy' });
  });

  it('restarts no node while another node is unhealthy, unless `requireOthers` is false', async () => {
    const fleet = new Fleet();
    fleet.well.delete('c');
    const error = await fleet.restart();
    expect(error).toMatchObject({ node: 'a', step: 'check', restarted: [] });
    expect((error as Error).message).toContain('c is not healthy; repair it first, or set requireOthers to false');
    expect(fleet.log).toEqual([]);
    expect(await fleet.restart({ requireOthers: false })).toBeUndefined();
  });

  it.each(['drain', 'inFlight'] as const)('readmits a still running node when %s fails', async (action) => {
    const fleet = new Fleet({
      [action]: () => {
        throw new Error('not reached');
      },
    });
    const error = await fleet.restart();
    expect(error).toMatchObject({ step: action === 'drain' ? 'drain' : 'idle' });
    expect(fleet.log.at(-1)).toBe('0 admit a');
    expect(fleet.log.filter((line) => line.includes('stop'))).toEqual([]);
  });

  describe('rolling back', () => {
    it('rolls back the failed node, then the restarted nodes in reverse order', async () => {
      const fleet = new Fleet();
      const error = await fleet.restart(
        { healthyDeadlineMs: 5000 },
        {
          ...fleet.previous,
          start: (node) => (node === 'c' ? undefined : fleet.actions.start(node)),
        },
      );
      expect(error).toMatchObject({ node: 'c', step: 'healthy', restarted: [], rolledBack: ['c', 'b', 'a'] });
      expect((error as Error).message).toContain('0 of 3 servers are restarted, 3 rolled back');
      expect([...fleet.versions.values()]).toEqual([1, 1, 1]);
    });

    it('drains restarted nodes before stopping them for the rollback', async () => {
      const fleet = new Fleet();
      await fleet.restart(
        { noticeMs: 2000, healthyDeadlineMs: 5000 },
        {
          ...fleet.previous,
          start: (node) => (node === 'b' ? undefined : fleet.actions.start(node)),
        },
      );
      const back = fleet.log.slice(fleet.log.findIndex((line) => line.includes('back b')));
      const [drained, stopped] = ['drain a', 'stop a'].map((what) => back.find((line) => line.endsWith(what))!);
      expect(Number.parseInt(stopped!, 10) - Number.parseInt(drained!, 10)).toBe(2000);
    });

    it('does not roll back a node that was never stopped', async () => {
      const fleet = new Fleet();
      const error = await fleet.restart(
        {},
        {
          ...fleet.previous,
          drain: (node) => {
            if (node === 'b') throw new Error('not reached');
          },
        },
      );
      expect(error).toMatchObject({ node: 'b', step: 'drain', rolledBack: ['a'], restarted: [] });
      expect(fleet.log.some((line) => line.endsWith('back b'))).toBe(false);
    });

    it('stops at the first rollback failure, and lists that node in `notRolledBack`', async () => {
      const fleet = new Fleet();
      const error = await fleet.restart(
        { healthyDeadlineMs: 5000 },
        {
          start: (node) => (node === 'c' ? undefined : fleet.actions.start(node)),
          startPrevious: (node) => {
            if (node === 'b') throw new Error('gone');
            return fleet.previous.startPrevious!(node);
          },
        },
      );
      expect(error).toMatchObject({ rolledBack: ['c'], restarted: ['a', 'b'], notRolledBack: [{ node: 'b' }] });
      expect((error as Error).message).toContain('1 could not be');
    });
  });

  describe('with a signal', () => {
    it('does nothing if the signal is already aborted', async () => {
      const fleet = new Fleet();
      const reason = new Error('enough');
      expect(await fleet.restart({ signal: AbortSignal.abort(reason) })).toBe(reason);
      expect(fleet.log).toEqual([]);
    });

    it('readmits the draining node on abort, and rejects with the abort reason', async () => {
      const fleet = new Fleet({ inFlight: () => 1 });
      const controller = new AbortController();
      const reason = new Error('enough');
      fleet.clock.after(4500, () => controller.abort(reason));
      expect(await fleet.restart({ signal: controller.signal, noticeMs: 10_000 })).toBe(reason);
      expect(fleet.log).toEqual(['0 drain a', '4500 admit a']);
    });

    it('finishes restarting a stopped node before it honours an abort', async () => {
      const fleet = new Fleet();
      const controller = new AbortController();
      fleet.clock.after(500, () => controller.abort(new Error('enough')));
      await fleet.restart({ signal: controller.signal });
      expect(fleet.log.at(-1)).toBe('1000 admit a');
    });
  });

  it('reports each step to `onProgress`, even if the listener throws', async () => {
    const fleet = new Fleet();
    const steps: string[] = [];
    const error = await fleet.restart({
      onProgress: ({ node, step, done, total, rollingBack }) => {
        steps.push(`${node} ${step} ${done}/${total} ${rollingBack}`);
        throw new Error('a terminal that is gone');
      },
    });
    expect(error).toBeUndefined();
    const of = ['check', 'drain', 'idle', 'stop', 'start', 'healthy', 'admit'].map((step) => `b ${step} 1/3 false`);
    expect(steps.filter((step) => step.startsWith('b'))).toEqual([...of, 'b done 2/3 false']);
  });

  it('leaves no timer behind', async () => {
    const fleet = new Fleet();
    let pending = 0;
    const clock = {
      now: () => fleet.clock.now(),
      wall: () => 0,
      after: (ms: number, callback: () => void) => {
        let open = true;
        pending++;
        const end = (): void => {
          if (open) pending--;
          open = false;
        };
        const cancel = fleet.clock.after(ms, () => {
          end();
          callback();
        });
        return () => {
          end();
          cancel();
        };
      },
    };
    await fleet.restart({ clock });
    expect(pending).toBe(0);
  });

  it('rejects a string in place of the node list', async () => {
    const restarted = rollingRestart('abc' as unknown as string[], new Fleet().actions);
    await expect(restarted).rejects.toThrow('nodes is "abc"; it must be a list of names');
  });

  it('accepts actions that are methods of a class', async () => {
    const fleet = new Fleet();
    class Inherited {}
    Object.assign(Inherited.prototype, fleet.actions);
    await expect(rollingRestart([], new Inherited() as RestartActions)).resolves.toBeUndefined();
  });

  it.each(['drain', 'stop', 'start', 'isHealthy'])('refuses to begin without the action %s', async (name) => {
    const fleet = new Fleet();
    const restarted = rollingRestart(NODES, { ...fleet.actions, [name]: undefined });
    await expect(restarted).rejects.toThrow(`actions.${name} is undefined; it must be a function`);
    expect(fleet.log).toEqual([]);
  });

  it('rejects duplicate nodes and negative durations', async () => {
    const { actions } = new Fleet();
    await expect(rollingRestart(['a', 'a'], actions)).rejects.toThrow(InvalidOptionError);
    for (const option of ['noticeMs', 'idleDeadlineMs', 'healthyDeadlineMs', 'stepDeadlineMs', 'settleMs', 'pollMs'])
      await expect(rollingRestart(NODES, actions, { [option]: -1 })).rejects.toThrow(`${option} is -1`);
  });
});

describe('rollingRestart error reporting', () => {
  const failing = (message: string) => (): Promise<never> => Promise.reject(new Error(message));

  it('reports a failure to readmit a server to `onError`', async () => {
    const reported: unknown[] = [];
    const actions = { drain: failing('no drain'), admit: failing('no admit') };
    const error = await new Fleet().restart({ onError: (one) => reported.push(one) }, actions);
    expect([error, reported]).toMatchObject([{ step: 'drain' }, [{ message: 'no admit' }]]);
  });

  it('includes the last health check error in the timeout message', async () => {
    const options = { requireOthers: false, healthyDeadlineMs: 1000 };
    const error = await new Fleet().restart(options, { isHealthy: failing('connection refused') });
    expect(String(error)).toContain('within 1000 ms; the last error was: connection refused');
  });
});

it('`rollingRestart` stops no more nodes if an already restarted node becomes unhealthy', async () => {
  const stopped: string[] = [];
  const time = new VirtualTime();
  const actions = {
    drain: () => {},
    inFlight: () => 0,
    stop: (node: string) => void stopped.push(node),
    start: () => {},
    isHealthy: (node: string) => node !== 'b' || stopped.length < 3,
  };
  const error = await time.rejection(rollingRestart([...'abcd'], actions, { clock: time.clock, noticeMs: 0 }));
  expect([error, stopped]).toMatchObject([{ node: 'd', step: 'check' }, ['a', 'b', 'c']]);
});

it.each(NODES)('`rollingRestart` completes a rollback even if aborted while node %s is unhealthy', async (broken) => {
  const fleet = new Fleet();
  const controller = new AbortController();
  const isHealthy = (node: string): boolean => {
    if (node !== broken || fleet.versions.get(node) === 1) return true;
    controller.abort();
    return false;
  };
  await fleet.restart({ signal: controller.signal, healthyDeadlineMs: 200 }, { ...fleet.previous, isHealthy });
  expect(controller.signal.aborted).toBe(true);
  expect([...fleet.versions.values()]).toEqual([1, 1, 1]);
});

describe('a deadline between two polls', () => {
  it('stops a busy server on time', async () => {
    const fleet = new Fleet({ inFlight: () => 1 });
    await fleet.restart({ idleDeadlineMs: 700, pollMs: 500 });
    expect(fleet.log[1]).toBe('700 stop a');
  });

  it('fails the restart at `healthyDeadlineMs`, even if the next poll would find the server healthy', async () => {
    expect(await new Fleet().restart({ healthyDeadlineMs: 700, pollMs: 600 })).toMatchObject({
      node: 'a',
      step: 'healthy',
    });
  });
});

describe('`settleMs`', () => {
  const options = { settleMs: 20_000, healthyDeadlineMs: 3000, pollMs: 1000 };

  it('may exceed `healthyDeadlineMs`, even if the server briefly becomes unhealthy again late in the period', async () => {
    const fleet = new Fleet();
    fleet.clock.after(9500, () => fleet.well.delete('a'));
    fleet.clock.after(10_500, () => fleet.well.add('a'));
    expect(await fleet.restart(options)).toBeUndefined();
  });

  it('fails the restart of a server that keeps becoming unhealthy again', async () => {
    const fleet = new Fleet();
    let checks = 0;
    const error = await fleet.restart(options, { isHealthy: () => ++checks % 10 !== 0 });
    expect(error).toMatchObject({ node: 'a', step: 'healthy' });
  });

  it('fails a release that crashes under traffic at its first server', async () => {
    const fleet = new Fleet();
    const admit = (node: string): unknown => fleet.clock.after(15_000, () => fleet.well.delete(node));
    expect(await fleet.restart({ ...options, healthyDeadlineMs: 30_000 }, { admit })).toMatchObject({
      node: 'a',
      step: 'healthy',
    });
    expect([...fleet.well]).toEqual(['b', 'c']);
  });
});

it('a drained server without `admit` waits for another server to recover, and is then restarted', async () => {
  const clock = new VirtualClock();
  const drained = new Set<string>();
  const actions: RestartActions = {
    drain: (node) => drained.add(node),
    inFlight: () => 0,
    stop: () => {},
    start: (node) => drained.delete(node),
    isHealthy: (node) => !drained.has(node) && (node === 'a' || clock.now() < 1000 || clock.now() > 30_000),
  };
  const ended = Promise.allSettled([rollingRestart(['a', 'b'], actions, { clock, pollMs: 1000 })]);
  await clock.run(60_000);
  expect(await ended).toMatchObject([{ status: 'fulfilled' }]);
});

describe('when another server goes down during the first drain and stays down', () => {
  it.each([
    ['with `admit` gives up after 5 s', true, 5000],
    ['without `admit` gives up after `healthyDeadlineMs`', false, 60_000],
  ])('a restart %s, and stops no server', async (_, hasAdmit, ms) => {
    const fleet = new Fleet();
    if (!hasAdmit) delete fleet.actions.admit;
    const error = await fleet.restart({ pollMs: 1000 }, { ...fleet.previous, drain: () => fleet.well.delete('c') });
    expect(error).toMatchObject({ node: 'a', step: 'check' });
    expect([fleet.clock.now(), fleet.log]).toEqual([ms, hasAdmit ? ['5000 admit a'] : []]);
  });
});

it('a rollback does not stop a healthy server whose drain failed', async () => {
  const fleet = new Fleet();
  const drain = (): void => {
    if (fleet.versions.get('a') === 2) throw new Error('the balancer is unreachable');
  };
  expect(await fleet.restart({}, { ...fleet.previous, drain })).toMatchObject({ notRolledBack: [{ node: 'a' }] });
  expect(fleet.versions.get('a')).toBe(2);
});

it('a rollback drains no healthy server while a server that was never restarted is down', async () => {
  const fleet = new Fleet();
  fleet.clock.after(500, () => fleet.well.delete('c'));
  expect(await fleet.restart({ pollMs: 1000 }, fleet.previous)).toMatchObject({ notRolledBack: [{ node: 'a' }] });
  expect(fleet.log.filter((line) => line.includes('drain'))).toEqual(['0 drain a']);
});

it('a rollback leaves a server alone that crashed before it was stopped', async () => {
  const fleet = new Fleet();
  const inFlight = (node: string): number => {
    if (node === 'b' && fleet.well.delete('b')) throw new Error('connection refused');
    return 0;
  };
  const error = await fleet.restart({ requireOthers: false }, { ...fleet.previous, inFlight });
  expect(error).toMatchObject({ node: 'b', rolledBack: ['a'] });
});

it('without `startPrevious`, a server that stays drained and unhealthy after a failure is not stopped', async () => {
  const fleet = new Fleet();
  delete fleet.actions.admit;
  const inFlight = () => Promise.reject(new Error('no metrics'));
  await fleet.restart({}, { drain: (node) => fleet.well.delete(node), inFlight });
  expect(fleet.log).toEqual([]);
});

it('a rollback gives up if the new release is healthy only while it is drained', async () => {
  const fleet = new Fleet();
  let drained: string | undefined;
  const isHealthy = (node: string): boolean => fleet.versions.get('b') === 1 || node === drained;
  const drain = (node: string): unknown => (drained = node);
  const admit = (node: string): void => {
    drained = undefined;
    if (node === 'b') throw new Error('the balancer is unreachable');
  };
  const error = await fleet.restart(
    { pollMs: 1000, onError: () => {} },
    { ...fleet.previous, isHealthy, drain, admit },
  );
  expect(error).toMatchObject({ rolledBack: [], notRolledBack: [expect.anything()] });
});

it('a restarted server passes a health check that takes a second', async () => {
  const fleet = new Fleet();
  const isHealthy = () => new Promise<boolean>((resolve) => void fleet.clock.after(1000, () => resolve(true)));
  expect(await fleet.restart({ settleMs: 2000 }, { isHealthy })).toBeUndefined();
});

it.each([
  ['before', 0],
  ['during', 1000],
])('a rollback repairs a server first that crashes %s the drain of another server', async (_, crashAfterMs) => {
  const fleet = new Fleet();
  const start = (node: string): void => {
    if (node === 'c') throw new Error('the new release does not start');
    fleet.well.add(node);
  };
  const startPrevious = (node: string): void => {
    fleet.well.add(node);
    if (node !== 'c') return;
    if (crashAfterMs === 0) fleet.well.delete('a');
    else fleet.clock.after(crashAfterMs, () => fleet.well.delete('a'));
  };
  const error = await fleet.restart({ noticeMs: 2000, onError() {} }, { start, startPrevious });
  expect(error).toMatchObject({ rolledBack: ['c', 'a', 'b'], notRolledBack: [] });
});

it.each<[string, string, (fleet: Fleet) => Partial<RestartActions>]>([
  ['the check before the first restart', 'failed', () => ({ isHealthy: () => false })],
  ['the first stop', 'unknown', () => ({ stop: () => Promise.reject(new Error('no')) })],
  ['the check before the second restart', 'unknown', ({ well }) => ({ admit: () => void well.delete('c') })],
])('a rolling restart that fails at %s has the outcome %s', async (_, outcome, actionsOf) => {
  const fleet = new Fleet();
  expect(await fleet.restart({}, actionsOf(fleet))).toMatchObject({ outcome });
});

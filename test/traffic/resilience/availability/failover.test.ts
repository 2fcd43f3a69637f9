import { describe, expect, it } from 'vitest';
import { OverloadedError, QuorateError, TimeoutError } from 'quorate/core';
import { Failover, type FailoverOptions } from 'quorate/resilience';
import { RequestError } from 'quorate/rpc';
import { VirtualClock } from 'quorate/testing';
import { uncaughtDuring } from '../../../raft/node-cluster.ts';

class Regions {
  readonly clock = new VirtualClock();
  readonly switches: string[] = [];
  readonly down = new Set<string>();
  readonly failover: Failover;

  constructor(options: Partial<FailoverOptions> = {}) {
    this.failover = new Failover({
      targets: ['eu', 'us', 'asia'],
      breaker: { clock: this.clock, windowCalls: 2, openMs: 1000, random: () => 0 },
      idempotent: true,
      onSwitch: (target) => this.switches.push(target),
      ...options,
    });
  }

  /** Makes `times` calls, and returns the answering target or the error message for each. */
  async call(times: number): Promise<string[]> {
    const answers: string[] = [];
    const task = (target: string): Promise<string> =>
      this.down.has(target) ? Promise.reject(new Error(`${target} is down`)) : Promise.resolve(target);
    for (let i = 0; i < times; i++) answers.push(await this.failover.run(task).catch((error: Error) => error.message));
    return answers;
  }
}

describe('Failover', () => {
  it('fails over to the next target while the first is down, then fails back', async () => {
    const regions = new Regions();
    expect(await regions.call(2)).toEqual(['eu', 'eu']);
    regions.down.add('eu');
    expect(await regions.call(3)).toEqual(['us', 'us', 'us']);
    expect(regions.failover.status()).toEqual({
      active: ['us'],
      targets: { eu: 'open', us: 'closed', asia: 'closed' },
    });
    regions.clock.advance(1000);
    expect(await regions.call(2)).toEqual(['us', 'us']);
    regions.down.clear();
    regions.clock.advance(2000);
    expect(await regions.call(2)).toEqual(['eu', 'eu']);
    expect(regions.switches).toEqual(['us', 'eu']);
  });

  it('completes calls even if `onSwitch` throws', async () => {
    const onSwitch = (): never => {
      throw new Error('listener');
    };
    const regions = new Regions({ onSwitch });
    regions.down.add('eu');
    const uncaught = await uncaughtDuring(async () => expect(await regions.call(2)).toEqual(['us', 'us']));
    expect(uncaught).toMatchObject([{ message: 'listener' }]);
  });

  it('fails back only on switchTo() when `failback` is "manual"', async () => {
    const regions = new Regions({ failback: 'manual' });
    regions.down.add('eu');
    await regions.call(3);
    regions.down.clear();
    regions.clock.advance(100_000);
    expect(await regions.call(3)).toEqual(['us', 'us', 'us']);
    regions.failover.setAvailable('eu', true); // being available does not trigger a failback
    expect(await regions.call(1)).toEqual(['us']);
    regions.failover.switchTo('eu');
    expect(await regions.call(1)).toEqual(['eu']);
    expect(regions.switches).toEqual(['us', 'eu']);
  });

  it('spreads calls over all healthy targets in active mode', async () => {
    const regions = new Regions({ mode: 'active' });
    expect(await regions.call(6)).toEqual(['eu', 'us', 'asia', 'eu', 'us', 'asia']);
    regions.down.add('us');
    await regions.call(6);
    expect(new Set(await regions.call(6))).toEqual(new Set(['eu', 'asia']));
    expect(regions.failover.status().active).toEqual(['eu', 'asia']);
  });

  it('retries a non-idempotent call on the next target only if it had no effect', async () => {
    const regions = new Regions({ idempotent: false });
    regions.down.add('eu');
    expect(await regions.call(3)).toEqual(['eu is down', 'eu is down', 'us']);
    const refuse = (target: string): Promise<string> =>
      target === 'us' ? Promise.reject(new OverloadedError('us', 1)) : Promise.resolve(target);
    expect(await regions.failover.run(refuse)).toBe('asia');
  });

  it("rejects with the last target's error when all are down, then fails fast", async () => {
    const regions = new Regions();
    for (const target of ['eu', 'us', 'asia']) regions.down.add(target);
    expect(await regions.call(3)).toEqual(['asia is down', 'asia is down', expect.stringContaining('breaker is open')]);
  });

  it('skips a target disabled with setAvailable()', async () => {
    const regions = new Regions();
    regions.failover.setAvailable('eu', false);
    regions.clock.advance(1e9);
    expect(await regions.call(1)).toEqual(['us']);
    regions.failover.setAvailable('eu', true);
    expect(await regions.call(1)).toEqual(['eu']);
  });

  it('rejects invalid options and unknown targets', () => {
    expect(() => new Regions({ targets: [] })).toThrow('targets is an array; it must be a list of at least one name');
    expect(() => new Regions().failover.setAvailable('mars', true)).toThrow('one of: eu, us, asia');
    expect(() => new Regions().failover.switchTo('us')).toThrow("and failback: 'manual'");
  });
});

describe('Failover, when no target answers', () => {
  it('rejects with the error of the last target tried, ignoring disabled targets', async () => {
    const regions = new Regions({ breaker: {} });
    regions.down.add('eu').add('us');
    regions.failover.setAvailable('asia', false);
    expect(await regions.call(1)).toEqual(['us is down']);
    regions.failover.setAvailable('us', false);
    expect(await regions.call(1)).toEqual(['eu is down']);
    regions.failover.setAvailable('eu', false);
    regions.failover.setAvailable('us', true);
    expect(await regions.call(1)).toEqual(['us is down']);
  });

  it('does not try a third target when the second may have done the work', async () => {
    const asked: string[] = [];
    const task = (target: string): Promise<never> =>
      Promise.reject(asked.push(target) === 1 ? new OverloadedError('it', 1) : new Error('lost'));
    await expect(new Regions({ idempotent: false }).failover.run(task)).rejects.toThrow('lost');
    expect(asked).toEqual(['eu', 'us']);
  });
});

it('switchTo() throws in active mode', () => {
  const { failover } = new Regions({ mode: 'active', failback: 'manual' });
  expect(() => failover.switchTo('us')).toThrow('target is "us"');
});

it('switchTo() re-enables a disabled target', async () => {
  const failover = new Failover({ targets: ['a', 'b'], failback: 'manual' });
  failover.setAvailable('a', false);
  failover.switchTo('a');
  expect(await failover.run((target) => target)).toBe('a');
});

it.each([
  ['leaves every dead target when calls are rare', {}, 1000, 'open'],
  ['honours a large `minCalls` when calls are rare', { minCalls: 200 }, 1000, 'closed'],
  ['counts only the calls in an explicit `windowMs`', { windowMs: 10_000 }, 1000, 'closed'],
  ['keeps its target after a short burst of failures when calls are frequent', {}, 1, 'closed'],
])('Failover %s', async (_, options, gapMs, state) => {
  const clock = new VirtualClock();
  const regions = new Regions({ breaker: { clock, ...options } });
  for (let i = 0; i < 130; i++) {
    if (i === 100) regions.down.add('eu').add('us').add('asia');
    clock.advance(gapMs);
    await regions.call(1);
  }
  expect(regions.failover.status().targets).toEqual({
    eu: state,
    us: gapMs === 1 ? 'open' : state,
    asia: gapMs === 1 ? 'open' : state,
  });
});

it.each([false, true])(
  'Failover with manual failback switches away from a dead standby even if calls are rare (idempotent: %s)',
  async (idempotent) => {
    const clock = new VirtualClock();
    const regions = new Regions({ targets: ['eu', 'us'], failback: 'manual', idempotent, breaker: { clock } });
    regions.down.add('eu').add('us');
    for (let i = 0; i < 100; i++) {
      if (i === 30) regions.down.delete('eu');
      clock.advance(2000);
      await regions.call(1);
    }
    expect(regions.switches).toEqual(['us', 'eu']);
  },
);

it('Failover divides calls evenly among the remaining targets in active mode, and probes the dead one', async () => {
  const regions = new Regions({ mode: 'active' });
  regions.down.add('us');
  await regions.call(6);
  expect((await regions.call(12)).filter((target) => target === 'eu')).toHaveLength(6);
  regions.down.clear();
  regions.clock.advance(1000);
  expect(await regions.call(3)).toContain('us');
});

it('Failover reads breaker options that are getters of a class', async () => {
  class Settings {
    readonly #calls = 1;
    get windowCalls(): number {
      return this.#calls;
    }
  }
  const regions = new Regions({ breaker: new Settings() });
  regions.down.add('eu');
  await regions.call(1);
  expect(regions.switches).toEqual(['us']);
});

it.each([
  [2, 20],
  [30, 30],
])(
  "Failover with `minCalls` %d opens a target's breaker after %d infrequent failures since its last reset",
  async (minCalls, expected) => {
    const clock = new VirtualClock();
    const regions = new Regions({ breaker: { clock, minCalls } });
    regions.down.add('eu');
    for (let outage = 0; outage < 2; outage++) {
      let calls = 0;
      for (; calls < 50 && regions.failover.status().targets['eu'] === 'closed'; calls++) {
        if (calls > 0) clock.advance(60_000);
        await regions.call(1);
      }
      expect(calls).toBe(expected);
      regions.failover.setAvailable('eu', true);
    }
  },
);

describe('Failover with targets that answer `not-leader`', () => {
  async function findLeader() {
    const { failover, clock, switches } = new Regions();
    const ask = async (leader: string): Promise<string[]> => {
      const asked: string[] = [];
      const task = (target: string): void => {
        asked.push(target);
        if (target !== leader) throw new QuorateError('not-leader', 'ask the leader');
      };
      await failover.run(task).catch(() => {});
      return asked;
    };
    for (let call = 0; call < 2; call++) await ask('asia');
    return { failover, clock, switches, ask };
  }

  const leaderThrows = (leader: string, error: Error) => (target: string) =>
    Promise.reject(target === leader ? error : new QuorateError('not-leader', 'ask the leader'));

  it('switches to the leader, and stops asking the followers', async () => {
    const { ask, switches } = await findLeader();
    expect([await ask('asia'), switches.at(-1)]).toEqual([['asia'], 'asia']);
  });

  it('asks the followers as a last resort, and switches to a new leader at once', async () => {
    const { ask, switches } = await findLeader();
    expect(await ask('nobody')).toEqual(['asia', 'eu', 'us']);
    expect([(await ask('us')).at(-1), await ask('us'), switches.at(-1)]).toEqual(['us', ['us'], 'us']);
  });

  it('does not ask a follower that is unavailable', async () => {
    const { ask, failover } = await findLeader();
    failover.setAvailable('eu', false);
    expect(await ask('eu')).toEqual(['asia', 'us']);
  });

  it('stops asking a follower that has failed in another way', async () => {
    const { ask, failover } = await findLeader();
    await failover.run(() => Promise.reject(new Error('down'))).catch(() => {});
    expect(await ask('eu')).not.toContain('eu');
  });

  it('stops asking a follower that has hung until the timeout of a call', async () => {
    const { ask, failover } = await findLeader();
    const timeout = new AbortController();
    const hangAtEu = (target: string): void => {
      if (target !== 'eu') throw new QuorateError('not-leader', 'ask the leader');
      timeout.abort(new TimeoutError('the call', 2000));
      throw timeout.signal.reason;
    };
    await failover.run(hangAtEu, { signal: timeout.signal }).catch(() => {});
    expect(await ask('nobody')).not.toContain('eu');
  });

  it.each(['sold-out', 'not-found'])('asks a new leader again after it has answered `%s`', async (code) => {
    const { ask, failover } = await findLeader();
    await failover.run(leaderThrows('us', new RequestError(code, 'refused'))).catch(() => {});
    expect(await ask('us')).toContain('us');
  });

  it("throws the leader's error instead of a follower's", async () => {
    const { failover } = await findLeader();
    const busy = new RequestError('overloaded', 'busy');
    await expect(failover.run(leaderThrows('asia', busy))).rejects.toBe(busy);
  });
});

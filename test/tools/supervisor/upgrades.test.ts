import { describe, expect, it, vi } from 'vitest';
import type { Measure } from '../../../src/entries/supervisor.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { checkRollout, GATE_WAIT_PREFIX, type RolloutMember } from '../../../src/tools/supervisor/rollout/rollout.ts';
import {
  endWatchPeriod,
  Upgrades,
  withAbort,
  withRollout,
  type RolloutStatus,
} from '../../../src/tools/supervisor/rollout/upgrades.ts';

const QUICK = { canaryMs: 0, settleMs: 0, watchMs: 0 };

describe('gate results', () => {
  /** Starts an upgrade of a, b and c without pauses. The test resolves each gate check by hand. */
  function begin(gateMs = 1) {
    const clock = new VirtualClock();
    const pendingChecks: ((measure: Measure | Promise<never>) => void)[] = [];
    const gate = (): Promise<Measure> => new Promise((resolve) => pendingChecks.push(resolve));
    const from = { a: '1', b: '1', c: '1' };
    const record = { versions: from, rollout: { to: '2', from, phase: 'forward', reason: null } } as const;
    const errors: unknown[] = [];
    const upgrades = new Upgrades(record, { rollout: checkRollout(QUICK), gate, gateMs }, clock, (error) =>
      errors.push(error),
    );
    const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
    return {
      clock,
      errors,
      upgrades,
      /** Advances the upgrade by one step and returns the versions of a, b and c. */
      async look(unready = ''): Promise<string> {
        clock.advance(1);
        const members = Object.entries(upgrades.record.versions).map(([name, version]): RolloutMember => {
          const isReady = name !== unready;
          return { name, version, isReady, isLeader: false, isFinished: false, ends: 0, group: '', isAway: false };
        });
        const { versions } = upgrades.next(members);
        await settle();
        return Object.values(versions).join('');
      },
      answer(measure: Measure | Promise<never>): Promise<void> {
        pendingChecks.shift()!(measure);
        return settle();
      },
    };
  }

  /** Advances until b has the new version while an earlier gate check is still pending. */
  async function afterCanary(): Promise<ReturnType<typeof begin>> {
    const upgrade = begin();
    await upgrade.look();
    await upgrade.look();
    await upgrade.answer('good');
    expect(await upgrade.look()).toBe('221');
    return upgrade;
  }

  it('a `good` result does not apply to a member that was upgraded after the check started', async () => {
    const { look, answer } = await afterCanary();
    await answer('good');
    expect(await look()).toBe('221');
    await answer('good');
    expect(await look()).toBe('222');
  });

  it('a `good` result does not apply to a member that was unready when the check started', async () => {
    const { look, answer } = await afterCanary();
    await answer('unknown');
    await look('b');
    await answer('good');
    expect(await look()).toBe('221');
  });

  it('each newly upgraded member needs a fresh gate check', async () => {
    const { look, answer, clock } = begin(1000);
    await look();
    await look();
    await answer('good');
    expect([await look(), await look(), await look()]).toEqual(['221', '221', '221']);
    clock.advance(1000);
    await look();
    await answer('good');
    expect(await look()).toBe('222');
  });

  it('reports each error thrown by the gate, and rolls back after the fifth', async () => {
    const { look, answer, errors, upgrades } = begin();
    await look();
    for (let i = 0; i < 5; i++) {
      expect(await look()).toBe('211');
      await answer(Promise.reject(new Error('EACCES')));
    }
    expect(await look()).toBe('111');
    expect(upgrades.status?.reason).toBe('the gate failed 5 times in a row: EACCES');
    expect(errors).toMatchObject(Array(5).fill({ code: 'gate-failed', message: expect.stringContaining('EACCES') }));
  });

  it('reports an error when the gate times out or returns an invalid value, but not after `close`', async () => {
    const { look, answer, errors, clock, upgrades } = begin();
    await look();
    await look();
    await answer('fine' as Measure);
    await look();
    await clock.run(30_000);
    await look();
    upgrades.close();
    await clock.run(30_000);
    expect(errors.map(String)).toEqual([expect.stringContaining('"fine"'), expect.stringContaining('within 30000 ms')]);
  });

  it('a bad result triggers a rollback no matter when the check started', async () => {
    const { look, answer } = await afterCanary();
    await answer('bad');
    expect(await look()).toBe('121');
  });
});

it('`withRollout` replaces a rollback only if it is stuck, and keeps the versions to roll back to', () => {
  const back = { versions: {}, rollout: { to: '2', from: { a: '1' }, phase: 'back', reason: 'bad' } } as const;
  expect(withAbort(back)).toBe(back);
  for (const to of ['2', '3']) expect(() => withRollout(back, to, { a: '2' }, false)).toThrow('is still running');
  expect(withRollout(back, '3', { a: '2', b: '2' }, true).rollout).toMatchObject({ to: '3', from: { a: '1', b: '2' } });
});

it.each([
  [{ isFinished: true }, 0],
  [{ isAway: true }, 0],
  [{}, 1],
])('when an upgraded member reports %j, the rollout calls the gate %i times', async (facts, times) => {
  const clock = new VirtualClock();
  const gate = vi.fn((): Measure => 'good');
  const record = withRollout({ versions: {}, rollout: null }, '2', { a: '1' }, false);
  const usual = { isReady: true, isLeader: false, isFinished: false, isAway: false, ends: 0, group: '' };
  const upgrades = new Upgrades(record, { rollout: checkRollout(), gate, gateMs: 1 }, clock, () => {});
  upgrades.next([{ ...usual, name: 'a', version: '2', ...facts }]);
  await clock.run(0);
  expect(gate).toHaveBeenCalledTimes(times);
});

describe('a new deploy during the watch period', () => {
  function phaseAfter(members: Partial<RolloutMember>[], next = '3', overrides: Partial<RolloutStatus> = {}) {
    const rollout: RolloutStatus = {
      to: '2',
      from: {},
      phase: 'forward',
      reason: null,
      waitsFor: null,
      stuck: false,
      ...overrides,
    };
    const healthy = {
      version: '2',
      isReady: true,
      isLeader: false,
      isFinished: false,
      ends: 0,
      group: '',
      isAway: false,
    };
    const all = members.map((member, index) => ({ ...healthy, name: `${index}`, ...member }));
    return endWatchPeriod({ versions: {}, rollout }, next, all, rollout).rollout?.phase;
  }

  it.each<[string, string, Partial<RolloutMember>[]]>([
    ['done', 'one member is offline', [{}, { isReady: false, isAway: true }]],
    ['forward', 'all members are offline', [{ isReady: false, isAway: true }]],
    ['forward', 'one member is unready', [{}, { isReady: false }]],
    ['forward', 'one member has the old version', [{}, { version: '1' }]],
  ])('leaves the upgrade in phase `%s` if %s', (phase, _, members) => {
    expect(phaseAfter(members)).toBe(phase);
  });

  it('does not finish an upgrade to the same version', () => {
    expect(phaseAfter([{}], '2')).toBe('forward');
  });

  it('does not finish an upgrade that waits for its gate', () => {
    expect(phaseAfter([{}], '3', { waitsFor: `${GATE_WAIT_PREFIX} failed` })).toBe('forward');
  });

  it('does not finish an upgrade that is rolling back', () => {
    expect(phaseAfter([{}], '3', { phase: 'back' })).toBe('back');
  });
});

it('ending the watch period assigns the new version to programs that are no longer members', () => {
  const record = withRollout({ versions: { a: '2', gone: '1' }, rollout: null }, '2', { a: '1' }, false);
  const member = {
    name: 'a',
    version: '2',
    isReady: true,
    isLeader: false,
    isFinished: false,
    isAway: false,
    ends: 0,
    group: '',
  };
  expect(endWatchPeriod(record, '3', [member], null)).toMatchObject({ versions: { a: '2', gone: '2' }, deployed: '2' });
});

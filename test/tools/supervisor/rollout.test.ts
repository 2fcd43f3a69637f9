import { describe, expect, it } from 'vitest';
import {
  checkRollout,
  batchSize,
  decideFromVerdicts,
  failureTolerance,
  Rollout,
  type Measure,
  type RolloutMember,
  type RolloutOptions,
} from '../../../src/tools/supervisor/rollout/rollout.ts';

const LETTERS: Readonly<Record<string, Measure>> = { S: 'good', F: 'bad', E: 'error', I: 'unknown' };

describe("judging gate results with Argo Rollouts' limits", () => {
  it.each([
    ['S S F', 'back'],
    ['E E E E S', 'on'],
    ['E E E E E', 'back'],
    ['S I', 'wait'],
    ['', 'wait'],
  ])('the results "%s" give the verdict %s', (letters, verdict) => {
    const measures = letters === '' ? [] : letters.split(' ').map((letter) => LETTERS[letter]!);
    expect(decideFromVerdicts(measures)).toBe(verdict);
  });
});

describe('failureTolerance', () => {
  it.each([
    [5, 5, 2],
    [4, 5, 1],
    [4, 4, 1],
    [2, 3, 0],
    [1, 1, 1],
    [2, 2, 1],
    [1, 2, 0],
  ])('with %i of %i members ready, %i more may fail', (ready, count, spare) => {
    expect(failureTolerance(Array.from({ length: count }, (_, i) => ({ isReady: i < ready })))).toBe(spare);
  });
});

const RULES = { canaryMs: 60_000, settleMs: 10_000, watchMs: 600_000, readyMs: 30_000 };

/** Three members, a, b and c, of which b leads. */
class RolloutHarness {
  readonly rollout: Rollout;
  readonly members: Record<string, RolloutMember> = {};
  now = 0;

  constructor(hasGate = false, options: RolloutOptions = {}) {
    for (const name of ['a', 'b', 'c'])
      this.members[name] = {
        name,
        version: '1',
        isReady: true,
        isLeader: name === 'b',
        isFinished: false,
        ends: 0,
        group: '',
        isAway: false,
      };
    const from = { a: '1', b: '1', c: '1' };
    this.rollout = new Rollout(
      { to: '2', from, phase: 'forward', reason: null },
      checkRollout({ ...RULES, ...options }),
      hasGate,
      0,
    );
  }

  change(name: string, overrides: Partial<RolloutMember>): void {
    this.members[name] = { ...this.members[name]!, ...overrides };
  }

  /**
   * Advances the time and applies the rollout's next actions. Changed members are ready immediately unless `isReady` is
   * false.
   */
  after(seconds: number, isReady = true): string {
    this.now += seconds * 1000;
    const actions = this.rollout.next(Object.values(this.members), this.now);
    if (actions.length === 0) return this.rollout.waitsFor ?? this.rollout.record.phase;
    for (const { name, version } of actions) this.change(name, { version, isReady, ends: 0 });
    return actions.map(({ name, version }) => `${name}=${version}`).join(' ');
  }
}

describe('a rollout', () => {
  it('upgrades a canary, then the others, and the leader last, with a pause after each', () => {
    const trial = new RolloutHarness();
    expect(trial.after(0)).toBe('a=2');
    expect(trial.after(1)).toBe('a to run well for 60000 ms');
    expect(trial.after(59)).toBe('a to run well for 60000 ms');
    expect(trial.after(1)).toBe('c=2');
    trial.after(1);
    expect(trial.after(10)).toBe('b=2');
    trial.after(1);
    expect(trial.after(599)).toBe('a, b, c to run well for 600000 ms');
    expect(trial.after(1)).toBe('done');
  });

  it('upgrades an already unready member first, and waits for it to become ready', () => {
    const trial = new RolloutHarness();
    trial.after(0);
    trial.after(0);
    trial.change('c', { isReady: false });
    expect(trial.after(60)).toBe('c=2');
    trial.change('c', { isReady: false });
    expect(trial.after(0)).toBe('c to be ready');
  });

  it('rolls back when the gate reports `bad` a minute after all members were upgraded', () => {
    const trial = new RolloutHarness(true);
    const after = (seconds: number): string => {
      trial.rollout.recordVerdict('good');
      return trial.after(seconds);
    };
    const steps = [after(0), after(0), after(60), after(0), after(10), after(0), after(60)];
    expect(steps.filter((step) => step.includes('='))).toEqual(['a=2', 'c=2', 'b=2']);
    trial.rollout.recordVerdict('bad');
    expect([trial.after(0), trial.after(0), trial.after(0), trial.after(0)]).toEqual(['a=1', 'c=1', 'b=1', 'reverted']);
    expect(trial.rollout.record.reason).toBe('the gate reported that it is bad');
  });

  it('neither advances nor rolls back while the gate reports `unknown`', () => {
    const trial = new RolloutHarness(true);
    trial.after(0);
    for (let i = 0; i < 100; i++) {
      trial.rollout.recordVerdict('unknown');
      expect(trial.after(60)).toBe('the gate, which cannot say yet whether it is good');
    }
    expect(trial.rollout.record.phase).toBe('forward');
  });

  it('counts only time with a `good` gate result towards the canary period', () => {
    const trial = new RolloutHarness(true);
    trial.after(0);
    trial.rollout.recordVerdict('good');
    trial.after(0);
    trial.rollout.recordVerdict('unknown');
    trial.after(59);
    trial.rollout.recordVerdict('good');
    expect(trial.after(1)).toBe('a to run well for 60000 ms');
    expect(trial.after(60)).toBe('c=2');
  });

  it('is shown as stuck when nothing has changed for ten minutes', () => {
    const trial = new RolloutHarness(true);
    trial.after(0);
    trial.rollout.recordVerdict('unknown');
    trial.after(599);
    expect(trial.rollout.isStuckAt(trial.now)).toBe(false);
    trial.after(1);
    expect(trial.rollout.isStuckAt(trial.now)).toBe(true);
  });

  it('is shown as stuck only ten minutes after a pause should have ended', () => {
    const trial = new RolloutHarness();
    for (const seconds of [0, 0, 60, 0, 10, 5, 599]) trial.after(seconds);
    expect(trial.rollout.waitsFor).toBe('a, b, c to run well for 600000 ms');
    expect(trial.rollout.isStuckAt(trial.now)).toBe(false);
    expect(trial.rollout.isStuckAt(trial.now + 600_000)).toBe(true);
  });

  it('also rolls back a member that was added during the rollout', () => {
    const trial = new RolloutHarness();
    trial.change('d', { ...trial.members.a!, name: 'd', isReady: false });
    expect(trial.after(0)).toBe('d=2');
    trial.rollout.rollBack('an operator aborted it', trial.now);
    expect(trial.after(0)).toBe('d=1');
  });

  it('rolls back without pauses when a member does not become ready', () => {
    const trial = new RolloutHarness();
    trial.after(0, true);
    trial.after(0);
    trial.after(60, false); // upgrades c
    expect(trial.after(1)).toBe('c to be ready');
    expect(trial.after(30)).toBe('c=1');
    expect(trial.after(0)).toBe('a=1');
    expect(trial.after(0)).toBe('reverted');
    expect(trial.rollout.record.reason).toBe('c was not ready within 30000 ms');
  });

  it('rolls back when a member exits twice in a row, but not after a single exit', () => {
    const trial = new RolloutHarness();
    trial.after(0);
    trial.change('a', { ends: 1 });
    expect(trial.after(1)).toBe('a to run well for 60000 ms');
    trial.change('a', { ends: 2 });
    expect(trial.after(1)).toBe('a=1');
  });

  it('keeps a majority ready during a rollback', () => {
    const trial = new RolloutHarness();
    for (const seconds of [0, 0, 60, 0, 10]) trial.after(seconds);
    trial.rollout.rollBack('an operator aborted it', trial.now);
    expect(trial.after(0, false)).toBe('a=1');
    expect(trial.after(0)).toBe('a to be ready, before c can be stopped');
  });

  it('continues a rollback past an unready member if a majority is ready', () => {
    const trial = new RolloutHarness();
    for (const name of ['d', 'e']) trial.change(name, { ...trial.members.a!, name });
    trial.after(0);
    trial.after(0);
    trial.after(60); // upgrades c
    trial.rollout.rollBack('an operator aborted it', trial.now);
    expect(trial.after(0, false)).toBe('a=1');
    expect(trial.after(29)).toBe('a to be ready, before c can be stopped');
    expect(trial.after(1)).toBe('c=1');
  });

  it('does not wait for a member whose host is down, and keeps a majority of its group', () => {
    const trial = new RolloutHarness();
    trial.change('a', { isReady: false, isAway: true });
    expect(trial.after(0, false)).toBe('a=2');
    expect(trial.after(0)).toBe('a to be ready, before c can be stopped');
    for (const name of ['d', 'e']) trial.change(name, { ...trial.members.c!, name });
    expect(trial.after(0)).toBe('c=2');
  });

  it('ends as `reverted`, and never as stuck, after an abort is rolled back', () => {
    const trial = new RolloutHarness();
    trial.after(0);
    trial.rollout.rollBack('an operator aborted it', trial.now);
    trial.after(0);
    trial.after(0);
    expect(trial.rollout.record.phase).toBe('reverted');
    expect(trial.rollout.isStuckAt(1e9)).toBe(false);
  });

  it('does not use a finished job as the canary', () => {
    const trial = new RolloutHarness();
    trial.change('a', { isFinished: true });
    expect([trial.after(0), trial.after(0), trial.after(0)]).toEqual(['a=2', 'c=2', 'c to run well for 60000 ms']);
  });

  it('does not count finished jobs towards a majority', () => {
    const trial = new RolloutHarness();
    for (const name of ['d', 'e']) trial.change(name, { ...trial.members.a!, name, version: '2', isFinished: true });
    trial.change('a', { version: '2', isReady: false, isAway: true });
    expect(trial.after(0)).toBe('a to be ready, before c can be stopped');
  });

  it('resumes from its stored record', () => {
    const trial = new RolloutHarness();
    trial.after(0);
    const resumed = new Rollout(trial.rollout.record, checkRollout({ canaryMs: 0 }), false, 0);
    expect(resumed.next(Object.values(trial.members), 0)).toEqual([{ name: 'c', version: '2' }]);
  });
});

describe('maxUnavailable', () => {
  /** Members a, b, c and more, of which b leads. */
  function trialOf(more: string, maxUnavailable: Required<RolloutOptions>['maxUnavailable']): RolloutHarness {
    const trial = new RolloutHarness(false, { maxUnavailable });
    for (const name of more) trial.change(name, { ...trial.members.a!, name });
    return trial;
  }

  /** Runs the rollout for ten minutes and returns its batches, each as the names of its members. */
  function stepsOf(trial: RolloutHarness): string {
    const all = Array.from({ length: 60 }, () => trial.after(10));
    return all
      .filter((step) => step.includes('='))
      .map((step) => step.replace(/=\d ?/g, ''))
      .join(' ');
  }

  it('rounds a percentage down like Kubernetes, with a minimum of 1', () => {
    expect([1, 3, 4, 5, 10].map((members) => batchSize('25%', members))).toEqual([1, 1, 1, 1, 2]);
  });

  it.each([
    [1, 'a c d e f g b'],
    [2, 'a cd ef g b'],
    ['30%', 'a cd ef g b'],
    ['100%', 'a cde fg b'],
  ] as const)('a value of %s upgrades the members in the batches "%s"', (most, steps) => {
    expect(stepsOf(trialOf('defg', most))).toBe(steps);
  });

  it('keeps a majority of each group', () => {
    const trial = trialOf('defg', 4);
    for (const name of 'efg') trial.change(name, { group: 'store' });
    expect(stepsOf(trial)).toBe('a ce df g b');
  });

  it('counts members on unavailable hosts towards the limit', () => {
    const trial = trialOf('defg', 2);
    trial.change('g', { version: '2', isReady: false, isAway: true });
    expect(stepsOf(trial)).toBe('a c d e f b');
  });

  it('limits the batch size even when the members to upgrade are already unready', () => {
    const trial = trialOf('defg', 2);
    for (const name of 'cdef') trial.change(name, { isReady: false });
    expect(stepsOf(trial)).toBe('c de fa g b');
  });

  it('also applies during a rollback', () => {
    const trial = trialOf('defg', 2);
    stepsOf(trial);
    trial.rollout.rollBack('an operator aborted it', trial.now);
    expect(stepsOf(trial)).toBe('ac de fg b');
  });

  it.each([0, 1.5, '0%', '101%', '2', null])('rejects the value %j', (maxUnavailable) => {
    expect(() => checkRollout({ maxUnavailable } as RolloutOptions)).toThrow('rollout.maxUnavailable is');
  });
});

it('stateless members do not count towards the majority that a rollout preserves', () => {
  const trial = new RolloutHarness();
  for (const name of 'de') trial.change(name, { ...trial.members['a']!, name, version: '2', stateless: true });
  trial.change('c', { version: '2', isReady: false, isAway: true });
  for (let step = 0; step < 5; step++) trial.after(60);
  expect(trial.members['a']!.version).toBe('1');
});

import { describe, expect, it } from 'vitest';
import { counter, defineState, map, orderedMap, queue, type AnyState } from '../../../src/entries/state.js';
import { ChangeLog } from '../../../src/replication/state/change-log.js';
import { Programs } from '../../../src/replication/state/programs.js';
import { CALLS, StateCluster } from './cluster.js';
import { StateLog } from './state-log.js';

const state = defineState(
  { plain: map(), ordered: orderedMap(), line: queue(), sum: counter() },
  {
    put({ plain, ordered, line }, key: string) {
      plain.set(key, { list: [] });
      ordered.set(key, { list: [] });
      line.push({ list: [] });
    },
  },
  {
    sizes: ({ plain, ordered, line }) => [plain.size, ordered.size, line.size],
    frozen: ({ plain, ordered, line }) => ({
      plain: Object.isFrozen(plain.get('k')),
      ordered: Object.isFrozen(ordered.get('k')),
      line: Object.isFrozen(line.peek()),
    }),
    change(all, name: 'plain', method: string, argument: unknown) {
      Reflect.apply(Reflect.get(all[name], method) as () => unknown, all[name], [argument]);
    },
  },
);

it.each([
  ['delete', 'plain', 'k'],
  ['delete', 'ordered', 'k'],
  ['shift', 'line', null],
  ['push', 'line', 1],
  ['add', 'sum', 1],
])('a query cannot call %s of the collection %s', (method, name, argument) => {
  const log = new StateLog(state);
  log.call('put', 'k');
  expect(() => log.query('change', name, method, argument)).toThrow('no command is under way');
});

it('nothing may be changed after a command has returned, also before its changes are kept', () => {
  const changes = new ChangeLog();
  changes.during(() => changes.requireOpen());
  expect(() => changes.requireOpen()).toThrow('no command is under way');
});

describe('a snapshot', () => {
  it.each(['plain', 'ordered', 'line'])('brings back frozen values in the collection %s', async (name) => {
    const log = new StateLog(state);
    log.call('put', 'k');
    expect((await log.restored()).query('frozen')).toMatchObject({ [name]: true });
  });

  it('replaces all that the member had', async () => {
    const [behind, ahead] = [new StateLog(state), new StateLog(state)];
    behind.call('put', 'gone');
    ahead.call('put', 'k');
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield* ahead.machine.snapshot();
    }
    await behind.machine.restore(chunks());
    expect(behind.query('sizes')).toEqual([1, 1, 1]);
  });
});

it.each([
  ['fewer commands', defineState({}, { kept() {} })],
  ['as many commands, but another one', defineState({}, { kept() {}, other() {} })],
])('in a log of calls a command is unavailable once a member comes back with %s', async (_, program) => {
  const cluster = await StateCluster.start<AnyState>(defineState({}, { kept() {}, dropped() {} }), CALLS);
  await cluster.clock.run(1000);
  const leader = cluster.leader!;
  const id = leader.transport.id === 'c' ? 'b' : 'c';
  await cluster.crash(id);
  await cluster.open(id, program, CALLS);
  await cluster.clock.run(1500);
  const { dropped } = leader.state as unknown as { dropped: () => Promise<void> };
  expect(await cluster.rejection(dropped())).toMatchObject({ code: 'command-unavailable' });
});

it('a program counts as announced only with the same commands, in any order', () => {
  const programs = new Programs({ a: ['x', 'y', 'z'] }, false);
  expect(['zxy', 'xy', 'xyw', 'xyzw'].filter((names) => programs.has('a', [...names]))).toEqual(['zxy']);
});

describe('a command', () => {
  const odd = defineState(
    { line: queue<readonly number[]>() },
    {
      count: (_, ...args: unknown[]) => args.length,
      year: () => new Date(2001, 5).getFullYear(),
      negate: ({ line }, number: number) => line.push([-number]),
    },
    { inverse: ({ line }) => String(1 / (line.peek()?.[0] ?? NaN)) },
  );

  it('can make a date of a year and a month', () => {
    expect(new StateLog(odd).call('year')).toBe(2001);
  });

  it('stores 0 for -0 in a list', () => {
    const log = new StateLog(odd);
    log.call('negate', 0);
    expect(log.query('inverse')).toBe('Infinity');
  });

  it('may have an undefined argument', () => {
    const log = new StateLog(odd);
    expect(() => log.machine.checkCommand(log.callOf('count', 1, undefined).data)).not.toThrow();
  });

  it('may have 255 arguments', () => {
    expect(new StateLog(odd).call('count', ...new Array<number>(255).fill(0))).toBe(255);
  });
});

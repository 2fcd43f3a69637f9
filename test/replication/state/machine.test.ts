import { describe, expect, it } from 'vitest';
import type { QuorateError } from '../../../src/entries/core.js';
import { plainCommand } from '../../../src/entries/host/sessions.js';
import { counter, defineState, map, orderedMap, queue } from '../../../src/entries/state.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { encodeSessionCommand } from '../../../src/replication/sessions/session-command.js';
import { encodeBatch, stampedBatch } from '../../../src/replication/state/batch.js';
import { stamped } from '../../../src/replication/state/calls/stamp.js';
import { encodeCall } from '../../../src/replication/state/command.js';
import type { StateMachineOptions } from '../../../src/replication/state/machine.js';
import { UPDATES } from '../../../src/replication/state/programs.js';
import { NOT_APPLIED } from '../../../src/replication/state/updates/update-log.js';
import { StateLog } from './state-log.js';

/** From before any test has run a command. */
const platformDate = Date;

interface Order {
  count: number;
}

/** A state with one command, which has a map to change, and a query for what is in that. */
function stateWith(command: (values: Map<string, unknown>) => unknown, options?: StateMachineOptions): StateLog {
  const run = (state: { values: unknown }): never => command(state.values as Map<string, unknown>) as never;
  return new StateLog(defineState({ values: map() }, { run }, { all: ({ values }) => [...values] }), options);
}

describe('a command that throws', () => {
  it('changes nothing, and rejects with the code, message and details of the error', () => {
    const details = { missing: 3 };
    const log = stateWith((values) => {
      values.set('a', 1);
      throw Object.assign(new Error('too poor'), { code: 'no-money', details });
    });
    const refusal = { code: 'no-money', message: 'too poor', details, outcome: 'failed' };
    expect(() => log.call('run')).toThrow(expect.objectContaining(refusal));
    expect(log.query('all')).toEqual([]);
  });

  it.each<[string, unknown, string]>([
    ['an error without a code', new Error('no'), 'no'],
    ['a text', 'no', 'no'],
    ['an error with details that are no plain data', Object.assign(new Error('no'), { details: new Map() }), 'no'],
    ['nothing', undefined, 'undefined'],
    ...['code', 'message', 'details'].map((field): [string, unknown, string] => [
      `an error with a getter of ${field} that throws`,
      Object.defineProperty(new TypeError('no'), field, { get: () => expect.unreachable() }),
      field === 'message' ? 'an object without a text' : 'no',
    ]),
    ['an object that has no text', { toString: 1 }, 'an object without a text'],
  ])('rejects with code rejected after %s', (_, thrown, message) => {
    const log = stateWith(() => {
      throw thrown;
    });
    expect(() => log.call('run')).toThrow(expect.objectContaining({ code: 'rejected', message }));
  });

  it('says what to do when it has changed a value in place', () => {
    const log = stateWith((values) => {
      values.set('a', { count: 1 });
      (values.get('a') as Order).count++;
    });
    expect(() => log.call('run')).toThrow(/read only property 'count'.*set a changed copy/);
  });
});

describe('a command that cannot be one', () => {
  it('is refused when it is async, also where it changes the state later', async () => {
    let late: unknown;
    const log = stateWith(async (values) => {
      await Promise.resolve();
      try {
        values.set('a', 1);
      } catch (error) {
        late = error;
      }
    });
    expect(() => log.call('run')).toThrow(expect.objectContaining({ code: 'async-function' }));
    await Promise.resolve();
    expect(late).toMatchObject({ code: 'read-only' });
    expect(log.query('all')).toEqual([]);
  });

  it('is refused when it returns what is no plain data, and has changed nothing', () => {
    const log = stateWith((values) => {
      values.set('a', 1);
      return values.entries();
    });
    expect(() => log.call('run')).toThrow(/is an iterator; make an array of it/);
    expect(log.query('all')).toEqual([]);
  });
});

describe('a query', () => {
  const state = defineState(
    { values: map<string, number>() },
    { put: ({ values }, value: number) => values.set('a', value) },
    {
      change: ({ values }) => (values as unknown as Map<string, number>).set('a', 2) as never,
      fail() {
        throw Object.assign(new Error('not here'), { code: 'nowhere' });
      },
      time: ({ context }) => context.time,
    },
  );

  it('cannot change the state', () => {
    const log = new StateLog(state);
    expect(() => log.query('change')).toThrow(expect.objectContaining({ code: 'read-only' }));
  });

  it('rejects with what it throws', () => {
    expect(() => new StateLog(state).query('fail')).toThrow(expect.objectContaining({ code: 'nowhere' }));
  });

  it('has the time of its member, and never one before that of the last command', () => {
    const log = new StateLog(state, { clock: new VirtualClock(0, 5000) });
    expect(log.query('time')).toBe(5000);
    log.wallMs = 7000;
    log.call('put', 1);
    expect(log.query('time')).toBe(7000);
  });
});

describe('the context of a command', () => {
  const state = defineState(
    { n: counter() },
    {
      time: ({ context }) => context.time,
      all: ({ context }) => [context.index, context.id, context.random(), context.random()],
      platform: ({ context }) => [Date.now() - context.time, new Date().getTime() - context.time, Math.random()],
      dates: () => [new Date(5).getTime(), new Date() instanceof Date, Date.UTC(1970, 0, 1), typeof Date()],
    },
  );

  it('has the time of whoever proposed it, which never goes back, also in one batch and after a restart', async () => {
    const log = new StateLog(state);
    const times = (batch: StateLog, ...walls: readonly number[]): unknown[] => {
      const commands = walls.map((wallMs) => {
        batch.wallMs = wallMs;
        return batch.callOf('time');
      });
      return batch.apply(commands);
    };
    expect(times(log, 1000, 3000, 2000, 4000)).toEqual([1000, 3000, 3000, 4000]);
    expect(times(await log.restored(), 500, 5000)).toEqual([4000, 5000]);
  });

  it('has an index that grows, and ids and random numbers that differ from command to command', () => {
    const [a, b] = new StateLog(state).all(['all'], ['all']) as number[][];
    expect(b![0]).toBeGreaterThan(a![0]!);
    expect(new Set([...a!, ...b!]).size).toBe(8);
  });

  it('is the same on all members, and so is what Date and Math.random say', () => {
    const [a, b] = [new StateLog(state), new StateLog(state)];
    const calls = [['all'], ['platform'], ['all'], ['platform']] as const;
    const seen = a.all(...calls);
    expect(b.all(...calls)).toEqual(seen);
    expect(seen[1]).toEqual([0, 0, expect.any(Number)]);
    expect(a.call('dates')).toEqual([5, true, 0, 'string']);
  });

  it('leaves Date and Math.random to others as they were', () => {
    const platformRandom = Math.random;
    new StateLog(state).call('platform');
    expect([Date === platformDate, Math.random === platformRandom]).toEqual([true, true]);
  });
});

describe('in development, with onWarning', () => {
  function warningsOf(command: (values: Map<string, unknown>) => unknown): QuorateError[] {
    const warnings: QuorateError[] = [];
    const log = stateWith(command, { onWarning: (warning) => warnings.push(warning) });
    log.all(['run'], ['run'], ['run']);
    return warnings;
  }

  it('a command that counts in a variable of the program is told of once', () => {
    let runs = 0;
    const warnings = warningsOf((values) => values.set('a', ++runs));
    expect(warnings).toMatchObject([{ code: 'not-deterministic', message: /^run had a different effect/ }]);
  });

  it('a command that returns something else is told of', () => {
    let runs = 0;
    expect(warningsOf(() => ++runs)).toHaveLength(1);
  });

  it('a command that goes through a map of the program in another order is told of', () => {
    const seen = new Map([['a', 1], ['b', 2]]); // prettier-ignore
    const warnings = warningsOf((values) => {
      const [[first, value]] = seen as unknown as [[string, number]];
      seen.delete(first);
      seen.set(first, value); // as a cache does, whose order depends on who asked
      values.set('first', first);
    });
    expect(warnings).toHaveLength(1);
  });

  it('details of an error that cannot be sent are told of', () => {
    const warnings = warningsOf(() => {
      throw Object.assign(new Error('no'), { details: new Date(0) });
    });
    expect(warnings).toMatchObject([{ code: 'function-failed', message: expect.stringContaining('not plain data') }]);
  });

  it('a mistake in a command is told of once, with its line', () => {
    const warnings = warningsOf((values) => (values.get('none') as Order).count);
    expect(warnings).toMatchObject([{ code: 'function-failed', message: expect.stringContaining('machine.test.ts:') }]);
  });

  it.each<[string, () => unknown]>([
    ['Date.now()', () => Date.now()],
    ['new Date()', () => new Date().getTime()],
    ['Math.random()', () => Math.random()],
  ])('%s is told of by name', (name, command) => {
    expect(warningsOf(command)).toMatchObject([{ message: expect.stringContaining(`run calls ${name}`) }]);
  });

  it('a command that does the same each time is not, whatever it changes', () => {
    const warnings = warningsOf((values) => {
      values.set(`k${values.size}`, [1, { a: 2 }]);
      values.delete('k0');
      return values.size;
    });
    expect(warnings).toEqual([]);
  });
});

describe('programs that differ', () => {
  const older = defineState({ n: counter() }, { add: ({ n }) => n.add() });
  const newer = defineState(
    { n: counter(), names: orderedMap() },
    { add: ({ n }) => n.add(), name: ({ names }, name: string) => names.set(name, 1) },
  );
  const unavailable = { code: 'command-unavailable', message: expect.stringContaining('member b has no name') };

  it('have no command run that a member lacks, until that has it or is gone', () => {
    const log = new StateLog(newer);
    log.announce('a', ['add', 'name']);
    log.announce('b', ['add']);
    expect(() => log.call('name', 'x')).toThrow(expect.objectContaining(unavailable));
    expect(log.call('add')).toBe(1);
    log.announce('b', ['add', 'name']);
    log.call('name', 'x');
    log.announce('b', ['add']);
    expect(() => log.call('name', 'x')).toThrow(expect.objectContaining(unavailable));
    log.announce('b', null);
    log.call('name', 'x');
  });

  it('remember in snapshots what each member has', async () => {
    const log = new StateLog(newer);
    log.announce('b', ['add']);
    expect(() => log.call('name', 'x')).toThrow(expect.objectContaining(unavailable));
    expect((await log.restored()).machine.programs.all).toEqual({ b: ['add'] });
  });

  it('read each other’s snapshots, as long as nothing is in a collection that one of them lacks', async () => {
    const log = new StateLog(newer);
    log.call('add');
    expect((await log.restored(undefined, older)).call('add')).toBe(2);
    log.call('name', 'x');
    const refusal = expect.objectContaining({ code: 'unknown-collection', message: expect.stringContaining('names') });
    await expect(log.restored(undefined, older)).rejects.toThrow(refusal);
  });

  it('refuse calls of functions that the member lacks before they get into the log', () => {
    const { data } = new StateLog(newer).callOf('name', 'x');
    const refusal = expect.objectContaining({ code: 'unknown-function' });
    expect(() => new StateLog(older).machine.checkCommand(data)).toThrow(refusal);
  });

  it('end a member that meets in the log what only others can do', () => {
    const unknown = new StateLog(newer).callOf('name', 'x');
    expect(() => new StateLog(older).apply([unknown])).toThrow(expect.objectContaining({ code: 'unknown-command' }));
  });
});

describe('bytes that are no call', () => {
  const log = new StateLog(defineState({ n: counter() }, { add: ({ n }) => n.add() }));

  it.each<[string, Uint8Array]>([
    ['none', new Uint8Array(0)],
    ['a call that is cut off', Uint8Array.of(1, 3, 97)],
    ['an argument of an unknown kind', Uint8Array.of(1, 3, 97, 100, 100, 1, 9)],
  ])('are refused, and harm no member that has them in its log: %s', (_, payload) => {
    const command = log.command(payload);
    expect(() => log.machine.checkCommand(command.data)).toThrow(expect.objectContaining({ code: 'malformed' }));
    expect(log.apply([command, log.callOf('add')])).toEqual([
      expect.objectContaining({ code: 'malformed' }),
      expect.any(Number),
    ]);
  });

  it('are refused in a later format, which ends a member that has them in its log', () => {
    const command = log.command(Uint8Array.of(2, 3, 97, 100, 100, 0));
    const refusal = expect.objectContaining({ code: 'unknown-format' });
    expect(() => log.machine.checkCommand(command.data)).toThrow(refusal);
    expect(() => log.apply([command])).toThrow(refusal);
  });

  it('change nothing without the stamp of a member', () => {
    const bare = plainCommand(Uint8Array.of(1, 3, 97, 100, 100, 0));
    expect(log.machine.apply([{ index: ++log.index, data: bare }])).toEqual([{ type: 'refused', code: 'malformed' }]);
  });
});

describe('a command of a session that comes again', () => {
  const command = (sequence: number): Uint8Array => {
    const payload = encodeCall({ name: 'run', args: [sequence] });
    return encodeSessionCommand({ type: 'command', stampMs: 0, session: 1, sequence, lowest: 1, payload });
  };

  function afterFirstCommand(): StateLog {
    const log = stateWith(() => 'ran');
    const open = encodeSessionCommand({ type: 'open', stampMs: 0, id: 'ann' });
    log.apply([open, command(1)].map((data) => ({ index: ++log.index, data: stamped(data, 0) })));
    return log;
  }

  it('is not shown to a gate, nor is one that cannot be read', () => {
    const batch = encodeBatch([command(1), Uint8Array.of(0), plainCommand(Uint8Array.of(1)), command(2)]);
    expect(afterFirstCommand().machine.newCallsIn(batch)).toEqual([{ name: 'run', args: [2] }]);
  });

  it('gets its old answer after the changeover to updates, while a new one does not run', () => {
    const log = afterFirstCommand();
    log.call(UPDATES);
    const data = stampedBatch(encodeBatch([command(1), command(2)]), 0);
    expect(log.machine.apply([{ index: ++log.index, data }])).toEqual([
      [{ type: 'result', result: { value: 'ran' } }, NOT_APPLIED],
    ]);
  });
});

it('a state with a collection that cannot apply updates refuses the changeover', () => {
  const custom = { kind: 'custom', create: () => ({ records: () => [] }) };
  const log = new StateLog(defineState({ custom: custom as never }, {}));
  expect(() => log.machine.checkCommand(log.callOf(UPDATES).data)).toThrow(
    expect.objectContaining({ code: 'unknown-function' }),
  );
  expect(() => log.call(UPDATES)).toThrow(expect.objectContaining({ code: 'not-supported' }));
});

it('a clock before 1970 does not move the time of the state', () => {
  const log = stateWith(() => null);
  log.wallMs = -5;
  log.call('run');
  expect(log.machine.contents.time).toBe(0);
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

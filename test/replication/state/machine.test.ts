import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { QuorateError } from '../../../src/entries/core.ts';
import { plainCommand } from '../../../src/entries/host/sessions.ts';
import { counter, defineState, map, orderedMap, queue } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import { encodeBatch, stampedBatch } from '../../../src/replication/state/batch.ts';
import { withTimestamp } from '../../../src/replication/state/calls/stamp.ts';
import { encodeCall } from '../../../src/replication/state/command.ts';
import type { StateMachineOptions } from '../../../src/replication/state/machine.ts';
import { UPDATES } from '../../../src/replication/state/programs.ts';
import { NOT_APPLIED } from '../../../src/replication/state/updates/update-log.ts';
import { StateLog } from './state-log.ts';

/** The global `Date`, captured before any test runs a command. */
const platformDate = Date;

interface Order {
  count: number;
}

/** Creates a state with one map, a `run` command that calls `command` on it, and a query for its entries. */
function stateWith(command: (values: Map<string, unknown>) => unknown, options?: StateMachineOptions): StateLog {
  const run = (state: { values: unknown }): never => command(state.values as Map<string, unknown>) as never;
  return new StateLog(defineState({ values: map() }, { run }, { all: ({ values }) => [...values] }), options);
}

describe('a command that throws', () => {
  it("is rolled back, and rejects with the error's code, message and details", () => {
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
    ['a string', 'no', 'no'],
    ['an error whose details are not plain data', Object.assign(new Error('no'), { details: new Map() }), 'no'],
    ['nothing', undefined, 'undefined'],
    ...['code', 'message', 'details'].map((field): [string, unknown, string] => [
      `an error with a getter of ${field} that throws`,
      Object.defineProperty(new TypeError('no'), field, { get: () => expect.unreachable() }),
      field === 'message' ? 'an unprintable object' : 'no',
    ]),
    ['an object that cannot be converted to a string', { toString: 1 }, 'an unprintable object'],
  ])('rejects with the code `rejected` after throwing %s', (_, thrown, message) => {
    const log = stateWith(() => {
      throw thrown;
    });
    expect(() => log.call('run')).toThrow(expect.objectContaining({ code: 'rejected', message }));
  });

  it('suggests setting a copy if it mutated a stored value', () => {
    const log = stateWith((values) => {
      values.set('a', { count: 1 });
      (values.get('a') as Order).count++;
    });
    expect(() => log.call('run')).toThrow(/read only property 'count'.*set a changed copy/);
  });
});

describe('an invalid command', () => {
  it('is rejected if it is async, and cannot change the state afterwards', async () => {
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

  it('is rejected and rolled back if its result is not plain data', () => {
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

  it('propagates an error thrown by the query function', () => {
    expect(() => new StateLog(state).query('fail')).toThrow(expect.objectContaining({ code: 'nowhere' }));
  });

  it("sees the member's clock, but never a time before the last command", () => {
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
      temporal: ({ context }) => Temporal.Now.zonedDateTimeISO().epochMilliseconds - context.time,
      dates: () => [new Date(5).getTime(), new Date() instanceof Date, Date.UTC(1970, 0, 1), typeof Date()],
    },
  );

  it("has the proposer's time, kept monotonic within a batch and across restarts", async () => {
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

  it('has an increasing index, and a different id and random numbers for each command', () => {
    const [a, b] = new StateLog(state).all(['all'], ['all']) as number[][];
    expect(b![0]).toBeGreaterThan(a![0]!);
    expect(new Set([...a!, ...b!]).size).toBe(8);
  });

  it('is identical on all members, as are `Date` and `Math.random`', () => {
    const [a, b] = [new StateLog(state), new StateLog(state)];
    const calls = [['all'], ['platform'], ['all'], ['platform']] as const;
    const seen = a.all(...calls);
    expect(b.all(...calls)).toEqual(seen);
    expect(seen[1]).toEqual([0, 0, expect.any(Number)]);
    expect(a.call('dates')).toEqual([5, true, 0, 'string']);
  });

  it('has the same time as `Temporal.Now`', () => {
    expect(new StateLog(state).call('temporal')).toBe(0);
  });

  it('does not leave the global `Date`, `Temporal.Now` and `Math.random` replaced after the command', () => {
    const [platformRandom, platformNow] = [Math.random, Temporal.Now];
    new StateLog(state).call('platform');
    expect([Date === platformDate, Math.random === platformRandom]).toEqual([true, true]);
    expect(Temporal.Now).toBe(platformNow);
  });
});

describe('`onWarning`', () => {
  function warningsOf(command: (values: Map<string, unknown>) => unknown): QuorateError[] {
    const warnings: QuorateError[] = [];
    const log = stateWith(command, { onWarning: (warning) => warnings.push(warning) });
    log.all(['run'], ['run'], ['run']);
    return warnings;
  }

  it('warns about error details that are not plain data', () => {
    const warnings = warningsOf(() => {
      throw Object.assign(new Error('no'), { details: new Date(0) });
    });
    expect(warnings).toMatchObject([{ code: 'function-failed', message: expect.stringContaining('not plain data') }]);
  });

  it('warns once about a bug in a command, with its source line', () => {
    const warnings = warningsOf((values) => (values.get('none') as Order).count);
    expect(warnings).toMatchObject([
      { code: 'function-failed', message: expect.stringMatching(/machine\.test\.ts\S*:\d+/) },
    ]);
  });

  it('does not warn about a correct command', () => {
    const warnings = warningsOf((values) => {
      values.set(`k${values.size}`, [1, { a: 2 }]);
      values.delete('k0');
      return values.size;
    });
    expect(warnings).toEqual([]);
  });
});

describe('members running different releases', () => {
  const older = defineState({ n: counter() }, { add: ({ n }) => n.add() });
  const newer = defineState(
    { n: counter(), names: orderedMap() },
    { add: ({ n }) => n.add(), name: ({ names }, name: string) => names.set(name, 1) },
  );
  const unavailable = { code: 'command-unavailable', message: expect.stringContaining('member b has no name') };

  it('reject a command until all members define that command', () => {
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

  it("store each member's announced commands in snapshots", async () => {
    const log = new StateLog(newer);
    log.announce('b', ['add']);
    expect(() => log.call('name', 'x')).toThrow(expect.objectContaining(unavailable));
    expect((await log.restored()).machine.programs.all).toEqual({ b: ['add'] });
  });

  it("read each other's snapshots unless an unknown collection has data", async () => {
    const log = new StateLog(newer);
    log.call('add');
    expect((await log.restored(undefined, older)).call('add')).toBe(2);
    log.call('name', 'x');
    const refusal = expect.objectContaining({ code: 'unknown-collection', message: expect.stringContaining('names') });
    await expect(log.restored(undefined, older)).rejects.toThrow(refusal);
  });

  it('reject a call to an unknown function before it enters the log', () => {
    const { data } = new StateLog(newer).callOf('name', 'x');
    const refusal = expect.objectContaining({ code: 'unknown-function' });
    expect(() => new StateLog(older).machine.checkCommand(data)).toThrow(refusal);
  });

  it('throw `unknown-command` when applying a command that their own release does not define', () => {
    const unknown = new StateLog(newer).callOf('name', 'x');
    expect(() => new StateLog(older).apply([unknown])).toThrow(expect.objectContaining({ code: 'unknown-command' }));
  });
});

describe('invalid call bytes', () => {
  const log = new StateLog(defineState({ n: counter() }, { add: ({ n }) => n.add() }));

  it.each<[string, Uint8Array]>([
    ['none', new Uint8Array(0)],
    ['a truncated call', Uint8Array.of(1, 3, 97)],
    ['an argument of an unknown kind', Uint8Array.of(1, 3, 97, 100, 100, 1, 9)],
  ])('are rejected when proposed, and harmless if already in the log: %s', (_, payload) => {
    const command = log.command(payload);
    expect(() => log.machine.checkCommand(command.data)).toThrow(expect.objectContaining({ code: 'malformed' }));
    expect(log.apply([command, log.callOf('add')])).toEqual([
      expect.objectContaining({ code: 'malformed' }),
      expect.any(Number),
    ]);
  });

  it('throw `unknown-format` when proposed or applied if they use a newer format', () => {
    const command = log.command(Uint8Array.of(2, 3, 97, 100, 100, 0));
    const refusal = expect.objectContaining({ code: 'unknown-format' });
    expect(() => log.machine.checkCommand(command.data)).toThrow(refusal);
    expect(() => log.apply([command])).toThrow(refusal);
  });

  it("are refused as malformed if they lack a member's timestamp", () => {
    const bare = plainCommand(Uint8Array.of(1, 3, 97, 100, 100, 0));
    expect(log.machine.apply([{ index: ++log.index, data: bare }])).toEqual([{ type: 'refused', code: 'malformed' }]);
  });
});

describe('a retried session command', () => {
  const command = (sequence: number): Uint8Array => {
    const payload = encodeCall({ name: 'run', args: [sequence] });
    return encodeSessionCommand({ type: 'command', stampMs: 0, session: 1, sequence, lowest: 1, payload });
  };

  function afterFirstCommand(): StateLog {
    const log = stateWith(() => 'ran');
    const open = encodeSessionCommand({ type: 'open', stampMs: 0, id: 'ann' });
    log.apply([open, command(1)].map((data) => ({ index: ++log.index, data: withTimestamp(data, 0) })));
    return log;
  }

  it('is omitted from the result of `newCallsIn`', () => {
    const batch = encodeBatch([command(1), Uint8Array.of(0), plainCommand(Uint8Array.of(1)), command(2)]);
    expect(afterFirstCommand().machine.newCallsIn(batch)).toEqual([{ name: 'run', args: [2] }]);
  });

  it('still gets its cached result after the switch to replicating updates', () => {
    const log = afterFirstCommand();
    log.call(UPDATES);
    const data = stampedBatch(encodeBatch([command(1), command(2)]), 0);
    expect(log.machine.apply([{ index: ++log.index, data }])).toEqual([
      [{ type: 'result', result: { value: 'ran' } }, NOT_APPLIED],
    ]);
  });
});

it('a state cannot switch to updates if one of its collections does not support them', () => {
  const custom = { kind: 'custom', create: () => ({ records: () => [] }) };
  const log = new StateLog(defineState({ custom: custom as never }, {}));
  expect(() => log.machine.checkCommand(log.callOf(UPDATES).data)).toThrow(
    expect.objectContaining({ code: 'unknown-function' }),
  );
  expect(() => log.call(UPDATES)).toThrow(expect.objectContaining({ code: 'not-supported' }));
});

it("a clock before 1970 does not make the state's time negative", () => {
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

  it('can construct a `Date` from a year and a month', () => {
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

it('a command runs in a runtime without `Temporal`, such as Cloudflare Workers', () => {
  vi.stubGlobal('Temporal', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(new StateLog(defineState({ n: counter() }, { add: ({ n }) => n.add() })).call('add')).toBe(1);
});

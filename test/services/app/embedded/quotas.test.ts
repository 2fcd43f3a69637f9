import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { unwrapResult } from '../../../../src/replication/state/call-result.ts';
import type { Usage } from '../../../../src/replication/state/capacity.ts';
import type { AnyState } from '../../../../src/replication/state/define.ts';
import { limitsState } from '../../../../src/services/app/embedded/limits.ts';
import { sagasState } from '../../../../src/services/app/embedded/sagas.ts';
import { MemoryAccess } from '../../../../src/services/jobs/embedded/memory.ts';
import { EVENT } from '../../../../src/services/transaction/records.ts';
import { transactionState } from '../../../../src/services/transaction/store/state.ts';
import type { TransactionHistory } from '../../../../src/services/transaction/store/store.ts';

const FULL = expect.objectContaining({ code: 'store-full' }) as Error;

function open(state: AnyState, extraCommands: object = {}) {
  const clock = new VirtualClock();
  const { store } = new MemoryAccess(
    { ...state, commands: { ...state.commands, ...extraCommands } },
    new VirtualClock(),
  );
  let index = 0;
  const run = (name: string, ...args: unknown[]): unknown => {
    const result = store.run({ name, args }, ++index, clock.now());
    store.changes.keep();
    return unwrapResult(result);
  };
  const query = (name: string, ...args: unknown[]): unknown =>
    unwrapResult(store.query({ name, args }, { time: clock.now() }));
  return { clock, run, query, used: () => (query('usage') as Usage).used };
}

describe('the saga quota', () => {
  const stepsOf = (bytes: number) => [{ name: 'pay', value: 'x'.repeat(bytes) }];

  /** The commands `oldCreate`, `oldUpdate` and `oldClean` write as version 0.3 does, and ignore the quota. */
  function openSagas(maxBytes = 10_000) {
    const { create: oldCreate, update: oldUpdate, clean: oldClean } = transactionState.commands;
    const { clock, run, query, used } = open(sagasState(maxBytes), { oldCreate, oldUpdate, oldClean });
    const create = (id: string, input = '', name = 'order') => run('create', { id, name, input, dueInMs: 1e6 });
    const finish = (id: string, steps: object[], { update = 'update', input = '', thenMs = 1 } = {}) => {
      run('oldCreate', { id, name: 'order', input, dueInMs: 1e6 });
      run(update, id, 1, { state: 'committed', steps });
      clock.advance(thenMs);
    };
    const get = (...ids: string[]) => query('get', ids) as TransactionHistory[];
    const withSteps = (...ids: string[]) => get(...ids).flatMap(({ id, steps }) => (steps.length > 0 ? id : []));
    return { clock, run, used, create, finish, get, withSteps };
  }

  it('compacts the oldest finished saga, and keeps the steps of newer and open sagas', () => {
    const { run, create, finish, withSteps } = openSagas();
    create('open');
    run('update', 'open', 1, { steps: stepsOf(3000) });
    for (const id of ['old', 'new']) finish(id, stepsOf(3000));
    create('next');
    expect(withSteps('open', 'old', 'new')).toEqual(['open', 'new']);
  });

  it('recognizes a duplicate saga id even when the quota is full', () => {
    const { create } = openSagas();
    create('a', 'x'.repeat(10_000));
    expect(() => create('b')).toThrow(FULL);
    expect(create('a')).toBe(false);
  });

  it('does not give a new version of a saga its own share of the reserved space', () => {
    const { create } = openSagas();
    create('a', 'x'.repeat(10_000));
    expect(() => create('b', '', 'order~v2')).toThrow(FULL);
    expect(create('b', '', 'refund')).toBe(true);
  });

  it('keeps the reserve for other sagas when one type is far beyond the quota', () => {
    const { create } = openSagas();
    create('a', 'x'.repeat(30_000));
    expect(create('b', '', 'refund')).toBe(true);
    expect(() => [...'cdefg'].map((name) => create(name, '', name))).toThrow(FULL);
  });

  it('counts the input of a new saga against the reserve of its name', () => {
    const { create } = openSagas();
    create('a', 'x'.repeat(9500));
    expect(() => create('b', 'x'.repeat(200), 'refund')).toThrow(FULL);
  });

  it('does not count a saga as finished after an update with a stale token', () => {
    const { run, create, used } = openSagas();
    create('a', 'x'.repeat(1000));
    const before = used();
    expect([run('update', 'a', 7, { state: 'committed' }), used()]).toEqual([false, before]);
  });

  it('counts the data of a saga that is still committing as used', () => {
    const { run, create, finish, used } = openSagas();
    finish('a', stepsOf(100), { input: 'x'.repeat(100) });
    create('b', 'x'.repeat(1000));
    const before = used();
    expect([run('update', 'b', 1, { state: 'committing' }), used()]).toEqual([true, before]);
  });

  it.each(['clean', 'oldClean'])('still compacts the remaining sagas after `%s` deleted an older saga', (clean) => {
    const { run, create, finish, withSteps } = openSagas();
    finish('a', stepsOf(100));
    finish('b', stepsOf(12_000));
    finish('c', []);
    expect(run(clean, 0, 1)).toBe(1);
    expect([create('next'), withSteps('b')]).toEqual([true, []]);
  });

  it('keeps the steps of an open saga that reuses the id of a saga deleted by version 0.3', () => {
    const { run, create, finish, withSteps } = openSagas();
    finish('a', stepsOf(100), { thenMs: 0 });
    run('oldClean', 0, 1);
    create('a');
    run('update', 'a', 1, { steps: stepsOf(9500) });
    expect([create('next', '', 'refund'), withSteps('a')]).toEqual([true, ['a']]);
  });

  it.each([0, 1])('compacts more than one batch of sagas that version 0.3 finished %i ms apart', (thenMs) => {
    const { clock, create, finish, withSteps } = openSagas(200_000);
    const ids = Array.from({ length: 260 }, (_, index) => `${100 + index}`);
    for (const id of ids) finish(id, stepsOf(700), { update: 'oldUpdate', thenMs });
    clock.advance(1);
    for (let id = 0; id < 330; id++) create(`next${id}`, '', `name${id}`);
    expect(withSteps(...ids)).toEqual([]);
  });

  it('accepts a saga after a bounded compaction when usage is far above the limit', () => {
    const { create, finish, withSteps } = openSagas();
    for (const id of 'abc') finish(id, stepsOf(100_000));
    expect([create('next'), withSteps(...'abc')]).toEqual([true, ['c']]);
  });

  it('drops only inputs that are longer than 48 characters', () => {
    const { create, finish, get } = openSagas();
    for (const length of [48, 49, 12_000]) finish(`${length}`, [], { input: 'x'.repeat(length) });
    create('next');
    expect(get('48', '49').map(({ input }) => input.length)).toEqual([48, 0]);
  });

  it('keeps an event record that is not JSON', () => {
    const { create, finish, get } = openSagas();
    const steps = [{ name: `${EVENT}paid`, value: 'plain text' }];
    finish('a', steps, { input: 'x'.repeat(12_000) });
    create('next');
    expect(get('a')).toMatchObject([{ input: '', steps }]);
  });

  it('counts only the open sagas once a compacted saga is deleted', () => {
    const [sagas, fresh] = [openSagas(), openSagas()];
    sagas.finish('a', stepsOf(100), { input: 'x'.repeat(12_000) });
    for (const { create } of [sagas, fresh]) create('next');
    sagas.run('clean', 0, 9);
    expect(sagas.used()).toBe(fresh.used());
  });
});

describe('the rate limit quota', () => {
  const KEY_BYTES = 205;

  function openLimits(maxKeys: number) {
    const { clock, run, used } = open(limitsState(maxKeys * KEY_BYTES));
    /** Charges `count` consecutive keys of a limiter, and returns their previous debts in microseconds. */
    const charge = (name: string, { from = 0, count = 1, ms = 1000 } = {}) => {
      const keys = Array.from({ length: count }, (_, index) => `${name}/${100 + from + index}`);
      return run(
        'charge',
        keys.map((key) => ({ key, cost: ms * 1000, times: 1 })),
        1e9,
      );
    };
    return { clock, charge, usedKeys: () => used() / KEY_BYTES };
  }

  it.each([
    [1, 4],
    [4, 1],
    [2, 2],
  ])('counts only live buckets when %i have expired and %i have not', (expired, live) => {
    const { clock, charge, usedKeys } = openLimits(32);
    charge('a', { count: expired, ms: 10 });
    charge('b', { count: live, ms: 11 });
    clock.advance(10);
    expect(usedKeys()).toBe(live);
  });

  it("remembers the consumed tokens past a bucket's original expiry if the bucket was charged again", () => {
    const { clock, charge } = openLimits(32);
    charge('a', { count: 2 });
    charge('a');
    clock.advance(1500);
    expect(charge('a', { count: 2 })).toEqual([500_000, 0]);
  });

  it('charges existing keys, but no new keys, while another limiter uses the reserve', () => {
    const { charge } = openLimits(32);
    charge('a', { count: 32 });
    charge('b');
    expect(() => charge('a', { from: 31, count: 2 })).toThrow(FULL);
    expect(charge('a', { from: 31 })).toEqual([1_000_000]);
  });

  it('lets a limiter use the reserve again once its buckets have expired', () => {
    const { clock, charge } = openLimits(32);
    charge('b', { count: 10 });
    clock.advance(1000);
    charge('a', { count: 32 });
    expect(charge('b')).toEqual([0]);
  });

  it('gives no extra tokens to an expired bucket that the cleanup has not deleted yet', () => {
    const { clock, charge } = openLimits(1000);
    charge('a', { count: 510 });
    clock.advance(5000);
    expect([charge('a', { from: 509 }), charge('a', { from: 509 })]).toEqual([[0], [1_000_000]]);
  });
});

it('the input of a finished saga without steps counts as freeable only once', () => {
  const { clock, run, used } = open(sagasState(10_000));
  run('create', { id: 'open', name: 'order', input: 'x'.repeat(3000), dueInMs: 1e6 });
  const growth = [...'abc'].map((id) => {
    const before = used();
    clock.advance(1);
    run('create', { id, name: 'order', input: 'x'.repeat(500), dueInMs: 1e6 });
    run('update', id, 1, { state: 'committed' });
    return used() - before;
  });
  expect(new Set(growth).size).toBe(1);
});

it('compaction keeps the failure of a step only if its saga has committed', () => {
  const { run, query } = open(sagasState(10_000));
  const states = ['committed', 'aborted'];
  const steps = [{ name: 'pay', value: '{"error":{"code":"final"}}' }];
  for (const state of states) {
    run('create', { id: state, name: 'order', input: 'x'.repeat(6000), dueInMs: 1e6 });
    run('update', state, 1, { state, steps });
  }
  run('create', { id: 'next', name: 'order', input: '', dueInMs: 1e6 });
  expect(query('get', states)).toMatchObject([{ steps }, { steps: [] }]);
});

it('restarting a saga returns the bytes of its old history to the quota', () => {
  const { run, used } = open(sagasState(10_000));
  run('create', { id: 'a', name: 'order', input: '', dueInMs: 1e6 });
  const before = used();
  run('update', 'a', 1, { output: 'x'.repeat(500), steps: [{ name: 'pay', value: 'x'.repeat(500) }] });
  expect([run('restart', 'a', 1, { name: 'order', steps: [], stepCount: 1 }), used()]).toEqual([true, before]);
});

it('a saga type can use the reserve again once its sagas are deleted', () => {
  const { run } = open(sagasState(10_000));
  const create = (name: string, bytes: number) =>
    run('create', { id: name, name, input: 'x'.repeat(bytes), dueInMs: 1e6 });
  create('refund', 2000);
  run('update', 'refund', 1, { state: 'committed' });
  run('clean', 0, 9);
  create('order', 10_000);
  expect(create('refund', 0)).toBe(true);
});

it('the cleanup indexes the sagas that version 0.3 finished, so that their usage becomes exact', () => {
  const [repaired, exact] = ['oldUpdate', 'update'].map((update) => {
    const { clock, run, query, used } = open(sagasState(2 ** 30), { oldUpdate: transactionState.commands.update });
    for (let id = 0; id < 300; id++) {
      run('create', { id: `${id}`, name: 'order', input: 'x'.repeat(500), dueInMs: 1e6 });
      run(update, `${id}`, 1, { state: 'committed' });
      clock.advance(1);
    }
    for (let batch = 0; batch < 2; batch++) if (query('cleanable', 1e9) === true) run('clean', 1e9, 100);
    return [used(), query('cleanable', 1e9)];
  });
  expect(repaired).toEqual([exact![0], false]);
});

it("a rate limit key that contains slashes counts towards its limiter's quota", () => {
  const { run } = open(limitsState(10_000));
  const charge = (key: string) => run('charge', [{ key, cost: 1e6, times: 1 }], 1e9);
  charge('api/'.padEnd(9800, 'x'));
  expect(() => charge('api/users/7')).toThrow(FULL);
});

import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import {
  BranchFence,
  HalfMessages,
  MemoryTransactionStore,
  Notifications,
  openCoordinator,
  Outbox,
  saga,
  sqliteDatabase,
  type Database,
} from '../../../src/entries/transaction.ts';
import { twoPhaseCommit } from '../../../src/entries/transaction/commit.ts';
import { catchWarnings, type Warning } from '../../support/warnings.ts';
import { Cluster } from './commit/cluster.ts';

let clock: VirtualClock;
let database: Database;
let warnings: Warning[];
beforeEach(() => {
  clock = new VirtualClock(0, 1e12);
  database = sqliteDatabase(new DatabaseSync(':memory:'), { clock });
  warnings = catchWarnings();
});

const printed = (): string[] => warnings.map(({ message }) => message);

const fail = (): never => {
  throw new Error('the receiver is down');
};

it.each([
  ['an outbox', () => new Outbox(database).relay(() => {})],
  [
    'half messages',
    () =>
      new HalfMessages({ producer: 'shop', outbox: new Outbox(database), fence: new BranchFence(database) }).check(),
  ],
  ['notifications', () => new Notifications(database).relay(() => {})],
])('the relay for %s prints a warning when it cannot run and has no error handler', async (_, open) => {
  const relay = open();
  await clock.run(3000);
  await relay.close();
  expect(printed()).toEqual([
    expect.stringMatching(/^the relay of quorate_\w+ cannot continue: .*createTable\(\)/) as string,
  ]);
});

it('a failing outbox message prints its error at the first failure if there is no handler', async () => {
  const outbox = new Outbox(database);
  await outbox.createTable();
  await database.transaction(async (query) => {
    for (const key of ['a', 'b']) await outbox.add(query, { key, body: null });
  });
  await using relay = outbox.relay(fail);
  await relay.idle();
  expect(printed()).toEqual([
    expect.stringMatching(/a message of quorate_outbox failed.*attempts: 1.*the receiver is down/) as string,
  ]);
});

it('a failing notification prints its error at the first failure if there is no handler', async () => {
  const notifications = new Notifications(database);
  await notifications.createTable();
  await database.transaction((query) => notifications.add(query, { to: 'shop', about: 'order', body: null }));
  await using relay = notifications.relay(fail);
  await relay.idle();
  expect(printed()).toEqual([expect.stringMatching(/quorate_notifications fail.*the receiver is down/) as string]);
});

it('a coordinator without onProblem prints which transaction needs attention', async () => {
  const pay = saga('pay', (step) => step('card', fail), { attentionAfter: 1 });
  const coordinator = openCoordinator({ store: new MemoryTransactionStore({ clock }), clock });
  coordinator.work([pay]);
  await coordinator.start(pay, 'pay-1');
  await clock.run(2000);
  expect(printed()[0]).toMatch('transaction pay-1 needs attention: card fails: the receiver is down');
  await Promise.all([coordinator.close(), clock.run(1000)]);
});

it('a step needs attention after `attentionAfter` attempts, however short its backoff is', async () => {
  const card = vi.fn(fail);
  const pay = saga('pay', (step) => step('card', card), { attentionAfter: 3, maxPauseMs: 100 });
  const attemptsWhenTold: number[] = [];
  const onProblem = (): void => void attemptsWhenTold.push(card.mock.calls.length);
  const store = new MemoryTransactionStore({ clock });
  const coordinator = openCoordinator({ store, clock, onProblem });
  coordinator.work([pay]);
  await coordinator.start(pay, 'pay-1');
  await clock.run(2000);
  expect(attemptsWhenTold[0]).toBe(3);
  await Promise.all([coordinator.close(), clock.run(1000)]);
});

it('a commit node emits `problem` when its participant throws, or prints it without a listener', async () => {
  const cluster = new Cluster();
  const participant = { prepare: fail, commit: fail, abort: fail };
  const [a, b] = await Promise.all([cluster.open('a'), cluster.open('b', { participant })]);
  expect(await cluster.within(100, a.commit('t1', ['a', 'b']))).toBe('aborted');
  expect(printed()).toEqual([
    'a commit node has a problem: the participant fails to prepare t1, which aborts it: the receiver is down',
    'a commit node has a problem: the participant fails to abort t1: the receiver is down',
  ]);
  const problem = vi.fn();
  b.on('problem', problem);
  await cluster.within(100, a.commit('t2', ['a', 'b']));
  expect(problem).toHaveBeenCalledWith({
    transaction: 't2',
    message: 'the participant fails to prepare t2, which aborts it: the receiver is down',
  });
  expect(printed()).toHaveLength(2);
});

it('a decision log that fails for longer than an election takes is reported', async () => {
  const cluster = new Cluster();
  const decisions = {
    record: () => Promise.reject(new Error('no majority')),
    forget: fail,
    unfinished: async () => [],
  };
  const [a] = await Promise.all([cluster.open('a', { protocol: twoPhaseCommit({ decisions }) }), cluster.open('b')]);
  a.commit('t1', ['a', 'b']).catch(() => {});
  await cluster.clock.run(3000);
  expect(printed()).toEqual([]);
  await cluster.clock.run(4000);
  expect(printed()).toEqual(['a commit node has a problem: the decision log failed: no majority']);
});

it('a heuristic outcome is printed if there is no listener', async () => {
  const cluster = new Cluster();
  const [a] = await Promise.all([cluster.open('a'), cluster.open('b')]);
  cluster.ledgers.b!.ending = 'aborted';
  await cluster.within(100, a.commit('t1', ['a', 'b']));
  expect(printed()).toContain(
    'a commit node has a problem: the decision for t1 is committed, but its outcome at b is aborted: repair the data by hand',
  );
});

it('a problem passed to onProblem or onAlarm is not also logged', async () => {
  const [onProblem, onAlarm, log] = [vi.fn(), vi.fn(), vi.fn()];
  const pay = saga('pay', (step) => step('card', fail), { attentionAfter: 1 });
  const store = new MemoryTransactionStore({ clock });
  await using coordinator = openCoordinator({ store, clock, onProblem, log });
  coordinator.work([pay]);
  await expect(coordinator.run(pay, 'pay-1')).rejects.toMatchObject({ code: 'needs-attention' });
  const outbox = new Outbox(database);
  await outbox.createTable();
  await database.transaction((query) => outbox.add(query, { key: 'a', body: null }));
  await using relay = outbox.relay(fail, { alarmAfter: 1, onAlarm, log });
  await relay.idle();
  expect([onProblem, onAlarm, log].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
  expect(printed()).toEqual([]);
});

it('an abandoned notification is printed, even right after its first failure was printed', async () => {
  const notifications = new Notifications(database);
  await notifications.createTable();
  await database.transaction((query) => notifications.add(query, { to: 'shop', about: 'order', body: null }));
  await using relay = notifications.relay(fail, { pausesMs: [100] });
  await relay.idle();
  clock.advance(100);
  await relay.idle();
  expect(printed()).toEqual([expect.stringMatching('is sent again later'), expect.stringMatching('is given up')]);
});

it('a half message that cannot be released is reported, and so are the failures of its check', async () => {
  const onError = vi.fn();
  const fence = new BranchFence(database);
  const half = new HalfMessages({ producer: 'shop', outbox: new Outbox(database), fence, checkAfterMs: 0, onError });
  await Promise.all([fence.createTable(), half.createTable()]); // the outbox table is deliberately missing
  expect(await half.send({ key: 'a', body: null }, () => 'done')).toBe('done');
  await using check = half.check();
  await check.idle();
  expect(onError.mock.calls.map(([error]) => error as unknown)).toMatchObject(Array(2).fill({ code: 'missing-table' }));
  expect([await half.status(), printed()]).toMatchObject([{ waiting: 1, failing: 1 }, []]);
});

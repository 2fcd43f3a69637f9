import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, it, vi } from 'vitest';
import {
  HeldBranches,
  sqliteDatabase,
  type HeldOptions,
  type TransactionState,
} from '../../../../src/entries/transaction.ts';
import { connectionReset } from '../intercept.ts';
import { MockServer } from '../mock-server.ts';
import { Latch } from '../latch.ts';

const contextOf = (transaction: string) => ({ transaction, branch: 'credit', signal: new AbortController().signal });
const storeInState = (state: TransactionState) => ({ get: () => Promise.resolve({ state }) });

let server: MockServer;
let errors: unknown[];
beforeEach(() => {
  [server, errors] = [new MockServer('postgres'), []];
});

const open = (options: Partial<HeldOptions> = {}) =>
  new HeldBranches(server.database, {
    store: storeInState('open'),
    onError: (error) => errors.push(error),
    ...options,
  });

it.each([
  ['confirm', ['a'], 'cancel', 'branch-committed'],
  ['cancel', [], 'confirm', 'branch-lost'],
] as const)(
  '%s of a held branch is idempotent, and later work or the opposite decision is rejected',
  async (end, notes, other, code) => {
    const branch = open().branch(server.insertMarker('a'));
    expect([await branch.run(contextOf('a')), await branch.run(contextOf('a')), server.markers]).toEqual([
      'a',
      'a',
      [],
    ]);
    for (let i = 0; i < 2; i++) await branch[end](contextOf('a'));
    await expect(branch.run(contextOf('a'))).rejects.toMatchObject({ code: 'branch-ended' });
    await expect(branch[other](contextOf('a'))).rejects.toMatchObject({ code });
    await server.clock.run(100_000);
    expect([server.markers, errors]).toEqual([notes, []]);
  },
);

it('a held branch that is cancelled during its work rolls back', async () => {
  const done = new Latch();
  const branch = open().branch((query) => done.comes.then(() => server.insertMarker('a')(query)));
  const running = expect(branch.run(contextOf('a'))).rejects.toMatchObject({ code: 'branch-ended' });
  server.clock.after(100, () => done.come());
  await server.settle(Promise.all([branch.cancel(contextOf('a')), running]));
  expect(server.markers).toEqual([]);
});

it.each([
  ['committing', ['a']],
  ['aborting', []],
] as const)(
  'a held branch that receives no decision reads the store and follows the state "%s"',
  async (state, notes) => {
    const held = open({ store: storeInState(state) });
    await held.branch(server.insertMarker('a')).run(contextOf('a'));
    await server.clock.run(7999);
    expect(held.size).toBe(1);
    await server.clock.run(2);
    expect([held.size, server.markers, errors]).toEqual([0, notes, []]);
  },
);

it.each([
  ['does not answer', { get: () => new Promise<null>(() => {}) }, 16_000, /store of decisions had no answer/],
  ['cannot be reached', { get: () => Promise.reject(new Error('down')) }, 8000, /down/],
  ['has no decision', storeInState('open'), 64_000, /coordinator had no answer within 60000/],
])('a held branch rolls back and reports the reason when the store %s', async (_, store, ms, reason) => {
  const held = open({ store });
  await held.branch(server.insertMarker('a')).run(contextOf('a'));
  await server.clock.run(ms - 1);
  expect(held.size).toBe(1);
  await server.clock.run(2);
  expect([held.size, server.markers, errors.map(String)]).toEqual([0, [], [expect.stringMatching(reason)]]);
});

it.each([
  ['branch-lost', Object.assign(new Error('could not serialize access'), { code: '40001' })],
  ['commit-unknown', connectionReset()],
])('a held branch whose COMMIT fails reports %s, and does not rerun its work', async (code, error) => {
  let runs = 0;
  await open({ store: storeInState('committing') })
    .branch(() => runs++)
    .run(contextOf('a'));
  server.before = (text) => {
    if (text === 'COMMIT') throw error;
  };
  await server.clock.run(20_000);
  expect([errors, runs]).toMatchObject([[{ code }], 1]);
});

it('no more than maxOpen branches are held', async () => {
  const branch = open({ maxOpen: 1 }).branch(() => null);
  await branch.run(contextOf('a'));
  await expect(branch.run(contextOf('b'))).rejects.toMatchObject({ code: 'overloaded' });
  await branch.cancel(contextOf('a'));
  await branch.run(contextOf('b'));
});

it('held branches refuse SQLite, which has one writer', () => {
  const database = sqliteDatabase(new DatabaseSync(':memory:'));
  expect(() => new HeldBranches(database, { store: storeInState('open') })).toThrow(/use AtBranches/);
});

it('the held branches of one transaction are confirmed or cancelled independently', async () => {
  const held = open();
  const contexts = ['x', 'y', 'z'].map((name) => ({ ...contextOf('t'), branch: name }));
  const branch = held.branch((query, context) => server.insertMarker(context.branch)(query));
  for (const context of contexts) expect(await server.settle(branch.run(context))).toBe(context.branch);
  await server.settle(branch.cancel(contexts[0]!));
  await server.settle(branch.confirm(contexts[1]!));
  expect([server.markers, held.size]).toEqual([['y'], 1]);
});

it('a held branch polls the store until there is a decision', async () => {
  const states: TransactionState[] = ['open', 'open', 'committing'];
  await open({ store: { get: async () => ({ state: states.shift()! }) } })
    .branch(server.insertMarker('a'))
    .run(contextOf('a'));
  await server.clock.run(24_001);
  expect([server.markers, errors]).toEqual([['a'], []]);
});

it.each(['confirm', 'cancel', 'failure'] as const)(
  'a held branch limits lock waits in MySQL until its %s',
  async (end) => {
    server = new MockServer('mysql');
    const limits: string[] = [];
    server.before = (text) => void limits.push(...(/(?<=lock_wait_timeout = )\S+$/.exec(text) ?? []));
    const held = open({ lockTimeoutMs: 6100 });
    const branch = held.branch(() => (end === 'failure' ? Promise.reject(new Error('no')) : null));
    if (end === 'failure') await expect(branch.run(contextOf('a'))).rejects.toThrow('no');
    else {
      await branch.run(contextOf('a'));
      await branch[end](contextOf('a'));
    }
    expect([limits.slice(0, 2), held.size]).toEqual([['7', '@quorate_wait'], 0]);
  },
);

it('a held branch applies the first of two concurrent decisions', async () => {
  const branch = open().branch(server.insertMarker('a'));
  await branch.run(contextOf('a'));
  const ends = await server.settle(Promise.allSettled([branch.cancel(contextOf('a')), branch.confirm(contextOf('a'))]));
  expect([ends, server.markers]).toMatchObject([[{ status: 'fulfilled' }, { reason: { code: 'branch-lost' } }], []]);
});

it('`confirm` has an unknown outcome when the answer to COMMIT is lost', async () => {
  const branch = open().branch(server.insertMarker('a'));
  await branch.run(contextOf('a'));
  server.before = (text) => {
    if (text === 'COMMIT') throw connectionReset();
  };
  await expect(branch.confirm(contextOf('a'))).rejects.toMatchObject({ code: 'commit-unknown', outcome: 'unknown' });
});

it('a held branch that polls the store rolls back if its step failed, even if the saga committed', async () => {
  const get = vi.fn(async () => ({ state: 'committed' as const, steps: [{ name: 'credit', value: '{"error":{}}' }] }));
  const held = open({ store: { get } });
  await held.branch(server.insertMarker('a')).run(contextOf('a'));
  await server.clock.run(8001);
  expect([get.mock.calls, held.size, server.markers]).toEqual([[['a']], 0, []]);
});

it("maxHoldMs counts from the end of the branch's work", async () => {
  const held = open({ askAfterMs: 10, maxHoldMs: 30 });
  const running = held.branch(() => new Promise<void>((end) => server.clock.after(100, end))).run(contextOf('a'));
  await server.clock.run(129);
  await running;
  expect([held.size, errors]).toEqual([1, []]);
  await server.clock.run(2);
  expect(held.size).toBe(0);
});

it('a held branch whose work fails frees its slot', async () => {
  const held = open({ maxOpen: 1 });
  const error = new Error('no');
  await expect(held.branch(() => Promise.reject(error)).run(contextOf('a'))).rejects.toBe(error);
  await server.clock.run(0);
  expect(await held.branch(() => 7).run(contextOf('b'))).toBe(7);
});

it('a repeated `run` of a held branch succeeds while all slots are taken', async () => {
  const branch = open({ maxOpen: 1 }).branch(() => 7);
  await branch.run(contextOf('a'));
  expect(await server.settle(Promise.resolve(branch.run(contextOf('a'))))).toBe(7);
});

it('two queued calls of the same held branch keep only one slot', async () => {
  const branch = open({ maxOpen: 3 }).branch(() => 7);
  for (const id of 'abc') await branch.run(contextOf(id));
  const queued = Promise.all([0, 1].map(async () => branch.run({ ...contextOf('a'), branch: 'debit' })));
  for (const id of 'bc') await branch.cancel(contextOf(id));
  await queued;
  expect(await branch.run(contextOf('d'))).toBe(7);
});

it('a `maxHoldMs` below the default `askAfterMs` rolls a branch back on time', async () => {
  const held = open({ maxHoldMs: 100 });
  await held.branch(() => 7).run(contextOf('a'));
  await server.clock.run(101);
  expect(held.size).toBe(0);
});

it('the default `maxHoldMs` rises to a longer `askAfterMs`', () => {
  expect(() => open({ askAfterMs: 90_000 })).not.toThrow();
});

it('a held branch follows a commit decision that it reads just as `maxHoldMs` ends', async () => {
  const held = open({ store: storeInState('committing'), askAfterMs: 100, maxHoldMs: 100 });
  await held.branch(server.insertMarker('a')).run(contextOf('a'));
  await server.clock.run(101);
  expect([server.markers, errors]).toEqual([['a'], []]);
});

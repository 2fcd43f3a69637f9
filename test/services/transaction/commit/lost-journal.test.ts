import { describe, expect, it } from 'vitest';
import { threePhaseCommit, twoPhaseCommit, type DecisionLog } from '../../../../src/entries/transaction/commit.ts';
import { Cluster } from './cluster.ts';

const protocol = twoPhaseCommit();
const COMMIT = {
  type: 'command',
  command: { type: 'commit', transaction: 't', attempt: 5, participants: ['a', 'b'] },
} as const;

/** `b` and the coordinator `c` crash and restart. The votes are cast at 1 ms, and arrive at 2 ms. */
async function restart(atMs: number, isLost: boolean) {
  const cluster = new Cluster();
  const reports: unknown[] = [];
  const open = (id: string) => cluster.open(id, { onError: (error) => reports.push(error) });
  const [, b, c] = await Promise.all([open('a'), open('b'), open('c')]);
  c.commit('t', ['a', 'b']).catch(() => {});
  await cluster.clock.run(atMs);
  await cluster.crash(b);
  await cluster.clock.run(10);
  await cluster.crash(c);
  if (isLost) cluster.wipe('c');
  await open('c');
  const reopened = await open('b');
  await cluster.clock.run(2000);
  return { ends: ['a', 'b'].map((id) => cluster.ledgers[id]!.calls.at(-1)), reports, cluster, b: reopened };
}

describe('a two-phase commit coordinator', () => {
  it('reports `journal-lost` and leaves a transaction in doubt after losing its journal', async () => {
    const { ends, reports } = await restart(2.5, true);
    expect(ends).toEqual(['commit t', 'prepare t']);
    expect(reports[0]).toMatchObject({ code: 'journal-lost', message: expect.stringContaining('cannot tell b') });
  });

  it.each(['committed', 'aborted'] as const)(
    'lets a participant finish a lost transaction that is settled as %s',
    async (decision) => {
      const { cluster, b } = await restart(2.5, true);
      await cluster.within(2000, b.settle('t', decision, 'c lost its disk'));
      expect([b.status().inDoubt, cluster.ledgers.b!.committed.has('t')]).toEqual([[], decision === 'committed']);
    },
  );

  it.each([
    [1.5, 'abort t'],
    [2.5, 'commit t'],
  ])('reports no error if its journal survives a crash at %i ms: %s', async (atMs, end) => {
    expect(await restart(atMs, false)).toMatchObject({ ends: [end, end], reports: [] });
  });

  it('reports no lost journal for an attempt started by version 0.2.0', () => {
    const machine = protocol.create('c', protocol.initialState('c'), 7);
    const message = { type: 'ask', transaction: 't', attempt: 2 ** 32 - 1, coordinator: 'c' } as const;
    machine.step({ type: 'message', from: 'a', message }, 0);
    expect(machine.take().outputs).toEqual([]);
  });

  it.each([false, true])('holds back messages until its journal id is on disk (already on disk: %s)', (isStored) => {
    const machine = protocol.create('c', protocol.initialState('c'), 7);
    machine.take();
    if (isStored) machine.step({ type: 'stored', upTo: 1 }, 0);
    machine.step(COMMIT, 0);
    expect(machine.take().messages[0]!.after).toBe(isStored ? 0 : 1);
  });

  it.each([0, 2 ** 21 - 2, 2 ** 21 - 1, 2 ** 32 - 1])('keeps the journal id %i across a checkpoint', (identity) => {
    const [before, after] = [protocol.initialState('c'), protocol.initialState('c')];
    const first = protocol.create('c', before, identity);
    for (const record of protocol.recordsOf(before)) protocol.replay(after, protocol.parseRecord(record)!);
    const [one, other] = [first, protocol.create('c', after, 8)].map((machine) => {
      machine.step(COMMIT, 0);
      return machine.take().messages[0]!.message;
    });
    expect(protocol.parseMessage(one)).toEqual(other);
    expect(one).not.toMatchObject({ attempt: 5 });
  });

  it('remembers through a checkpoint that it has relied on a decision log', () => {
    const [before, after] = [protocol.initialState('c'), protocol.initialState('c')];
    twoPhaseCommit({ coordinators: ['c'] }).create('c', before, 7);
    for (const record of protocol.recordsOf(before)) protocol.replay(after, protocol.parseRecord(record)!);
    const machine = protocol.create('c', after, 7);
    const message = { type: 'ask', transaction: 't', attempt: 5, coordinator: 'c' } as const;
    machine.step({ type: 'message', from: 'a', message }, 0);
    expect(machine.take().outputs).toMatchObject([{ output: { type: 'logMissing' } }]);
  });

  it('does not encode its journal id in attempt numbers when it uses a decision log', () => {
    const decisions: DecisionLog = { record: async (one) => one, forget: async () => {}, unfinished: async () => [] };
    const state = protocol.initialState('c');
    protocol.create('c', state, 7);
    const machine = twoPhaseCommit({ decisions, coordinators: ['c'] }).create('c', state, 7);
    machine.step(COMMIT, 0);
    expect(machine.take().messages[0]!.message).toMatchObject({ attempt: 5 });
  });
});

it('a coordinator that once used a decision log still aborts an unknown attempt made without it', () => {
  const state = protocol.initialState('c');
  twoPhaseCommit({ coordinators: ['c'] }).create('c', state, 7);
  const crashed = protocol.create('c', structuredClone(state), 7);
  crashed.step(COMMIT, 0);
  const { attempt } = crashed.take().messages[0]!.message as { readonly attempt: number };
  const machine = protocol.create('c', state, 7);
  machine.step(
    { type: 'message', from: 'a', message: { type: 'ask', transaction: 't', attempt, coordinator: 'c' } },
    0,
  );
  expect(machine.take().messages).toMatchObject([{ message: { decision: 'aborted' } }]);
});

it('a coordinator holds back messages until its first use of a decision log is on disk', () => {
  const decisions: DecisionLog = { record: async (one) => one, forget: async () => {}, unfinished: async () => [] };
  const state = protocol.initialState('c');
  protocol.create('c', state, 7);
  const machine = twoPhaseCommit({ decisions, coordinators: ['c'] }).create('c', state, 7);
  machine.step(COMMIT, 0);
  expect(machine.take().messages[0]!.after).toBe(1);
});

it('a coordinator that once used a decision log still reports a commit that its journal holds', () => {
  const state = protocol.initialState('c');
  const first = protocol.create('c', state);
  first.step(COMMIT, 0);
  const about = { transaction: 't', attempt: 5 };
  for (const from of 'ab') first.step({ type: 'message', from, message: { type: 'vote', ...about, vote: 'yes' } }, 0);
  const machine = twoPhaseCommit({ coordinators: ['c'] }).create('c', state, 7);
  machine.step({ type: 'message', from: 'x', message: { type: 'ask', ...about, coordinator: 'c' } }, 0);
  expect(machine.take().messages.filter(({ to }) => to === 'x')).toMatchObject([
    { message: { decision: 'committed' } },
  ]);
});

it('a participant does not ask other coordinators about an attempt that carries a journal id', () => {
  const state = protocol.initialState('a');
  protocol.replay(state, {
    type: 'prepared',
    transaction: 't',
    attempt: 2 ** 32 + 5,
    coordinator: 'c',
    participants: ['a', 'b'],
  });
  const machine = twoPhaseCommit({ coordinators: ['c', 'd'] }).create('a', state);
  for (let now = 0; now < 60_000; now += 1000) machine.step({ type: 'wake' }, now);
  expect(new Set(machine.take().messages.map(({ to }) => to))).toEqual(new Set('bc'));
});

it.each([
  ['two-phase commit', protocol, ['a', 'b']],
  ['three-phase commit', threePhaseCommit(), ['a', 'b', 'd']],
])(
  'in %s, a participant that has committed and lost its journal makes no peer abort',
  async (_, used, participants) => {
    const cluster = new Cluster();
    const open = (id: string) => cluster.open(id, { protocol: used });
    const [a, b, c, d] = await Promise.all([open('a'), open('b'), open('c'), open('d')]);
    await cluster.clock.run(100);
    const call = c.commit('t', participants);
    await cluster.clock.run(2.5);
    await cluster.crash(b);
    expect(await cluster.within(10, call)).toBe('committed');
    for (const node of [a, c, d]) await cluster.crash(node);
    cluster.wipe('a');
    for (const id of 'ab') await open(id);
    await cluster.clock.run(20_000);
    expect(cluster.ledgers.b!.calls).toEqual(['prepare t']);
    for (const id of 'cd') await open(id);
    await cluster.clock.run(5000);
    expect(cluster.ledgers.b!.calls).toEqual(['prepare t', 'commit t']);
  },
);

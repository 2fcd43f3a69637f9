import { expect, it } from 'vitest';
import { threePhaseCommit, twoPhaseCommit, type Vote } from '../../../../src/entries/transaction/commit.ts';
import { Cluster } from './cluster.ts';

it('a retry waits for a sole participant that is still preparing the first attempt', async () => {
  const [cluster, vote] = [new Cluster(), Promise.withResolvers<Vote>()];
  await cluster.open('a', { participant: { prepare: () => vote.promise, commit() {}, abort() {} } });
  const coordinator = await cluster.open('c');
  await expect(cluster.within(11_000, coordinator.commit('t', ['a']))).rejects.toMatchObject({ outcome: 'unknown' });
  const retry = coordinator.commit('t', ['a']);
  await cluster.clock.run(100);
  vote.resolve('yes');
  expect(await cluster.within(100, retry)).toBe('committed');
});

it.each([false, true])(
  'three-phase participants that prepared different attempts both abort (retry crashes: %s)',
  async (crashes) => {
    const cluster = new Cluster();
    const open = (id: string) => cluster.open(id, { protocol: threePhaseCommit() });
    for (const id of 'ab') {
      await open(id);
      const coordinator = await open('c');
      coordinator.commit('t', ['a', 'b']).catch(() => {});
      await cluster.clock.run(10);
      if (id === 'a' || crashes) await cluster.crash(coordinator);
    }
    await cluster.clock.run(20_000);
    expect([...'ab'].map((id) => cluster.ledgers[id]!.calls.at(-1))).toEqual(['abort t', 'abort t']);
  },
);

it("a participant does not query the decision log if the attempt's coordinator does not use the log", () => {
  const protocol = twoPhaseCommit({ coordinators: ['log'] });
  const state = protocol.initialState('a');
  protocol.replay(state, {
    type: 'prepared',
    transaction: 't',
    attempt: 2 ** 32,
    coordinator: 'c',
    participants: ['a', 'b'],
  });
  const machine = protocol.create('a', state);
  for (let now = 0; now < 10_000; now += 500) machine.step({ type: 'wake' }, now);
  expect(new Set(machine.take().messages.map(({ to }) => to))).toEqual(new Set(['b', 'c']));
});

import { expect, it } from 'vitest';
import type { Machine } from 'quorate/core';
import { Driver } from 'quorate/host';
import * as paxos from 'quorate/paxos/core';
import * as raft from 'quorate/raft/core';
import { VirtualClock } from 'quorate/testing';

type Output = { type: string; entries?: readonly { index: number }[] };
type AnyMachine = Machine<unknown, object, Output, unknown, unknown>;

const voters = [{ id: 'a', address: null }];
const propose = (id: number) => ({ type: 'propose', id, payloads: [Uint8Array.of(id)] });

/** Runs a machine in a new driver, gives it a command, and returns the types of its outputs. */
async function run(clock: VirtualClock, machine: AnyMachine, command?: object) {
  const outputs: string[] = [];
  const driver: Driver<unknown, object, Output, unknown, unknown> = new Driver({
    ...{ machine, clock, send() {}, store: async () => {}, failed: () => outputs.push('failed') },
    deliver({ type, entries }) {
      outputs.push(type);
      if (entries) driver.input({ type: 'command', command: { type: 'applied', index: entries.at(-1)!.index } });
    },
  });
  driver.start();
  if (command !== undefined) driver.input({ type: 'command', command });
  await clock.run(3000);
  driver.close();
  return outputs;
}

function raftState() {
  const state = raft.initialState({ id: 'a' });
  raft.replay(state, { type: 'configuration', index: 1, term: 1, data: raft.configurationOf(voters) });
  return state;
}

function multiPaxosState() {
  const state = paxos.initialMultiPaxosState({ id: 'a' });
  const membership = { voters, learners: [] };
  paxos.replayMultiPaxos(state, { type: 'founding', membership, identity: 'a', admitted: true });
  return state;
}

it.each<[string, () => object, (options: { id: string }, state: never) => AnyMachine]>([
  ['Raft', raftState, raft.create],
  ['Multi-Paxos', multiPaxosState, paxos.createMultiPaxos],
])(
  'a %s leader commits in a new driver, after it was restored from a copy of its state',
  async (_, initial, create) => {
    const clock = new VirtualClock();
    let state = initial() as never;
    await run(clock, create({ id: 'a' }, state));
    for (const id of [1, 2, 3]) {
      state = structuredClone(state);
      expect(await run(clock, create({ id: 'a' }, state), propose(id))).toEqual(['accepted', 'apply']);
    }
  },
);

it('a driver holds back the effects of writes that a machine made before the driver existed', async () => {
  const [clock, sent] = [new VirtualClock(), [] as string[]];
  const machine = raft.create({ id: 'b' }, raft.initialState({ id: 'b' }));
  const entries = [{ type: 'noop', index: 1, term: 1, data: null } as const];
  const append = { term: 1, prevLogIndex: 0, prevLogTerm: 0, entries, leaderCommit: 0, round: 0 };
  machine.step({ type: 'message', from: 'a', message: { type: 'appendEntries', ...append } }, 0);
  let finishWrite = (): void => {};
  const store = () => new Promise<void>((resolve) => (finishWrite = resolve));
  new Driver({ machine, clock, store, send: (_, { type }) => sent.push(type), deliver() {}, failed() {} }).start();
  await clock.run(10);
  expect(sent).toEqual([]);
  finishWrite();
  await clock.run(10);
  expect(sent).toEqual(['appendEntriesReply']);
});

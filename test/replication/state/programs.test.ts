import { expect, it } from 'vitest';
import { defineState, type AnyState } from '../../../src/entries/state.ts';
import { Programs } from '../../../src/replication/state/programs.ts';
import { loggingCalls, StateCluster } from './cluster.ts';

it.each([
  ['fewer commands', defineState({}, { kept() {} })],
  ['a different command in its place', defineState({}, { kept() {}, other() {} })],
])('in a log of calls, a command becomes unavailable if a member restarts with %s', async (_, program) => {
  const cluster = await StateCluster.start<AnyState>(loggingCalls(defineState({}, { kept() {}, dropped() {} })));
  await cluster.clock.run(1000);
  const leader = cluster.leader!;
  const id = leader.transport.id === 'c' ? 'b' : 'c';
  await cluster.crash(id);
  await cluster.open(id, loggingCalls(program));
  await cluster.clock.run(1500);
  const { dropped } = leader.state as unknown as { dropped: () => Promise<void> };
  expect(await cluster.rejection(dropped())).toMatchObject({ code: 'command-unavailable' });
});

it('`Programs.has` is true only for exactly the commands that a member announced, in any order', () => {
  const programs = new Programs({ a: ['x', 'y', 'z'] }, false);
  expect(['zxy', 'xy', 'xyw', 'xyzw'].filter((names) => programs.has('a', [...names]))).toEqual(['zxy']);
});

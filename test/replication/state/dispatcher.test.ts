import { expect, it, onTestFinished, vi } from 'vitest';
import { TimeoutError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Dispatcher } from '../../../src/replication/state/updates/dispatcher.ts';

/** The dispatcher of the leader `a`, just after a command took 700 ms. */
async function afterSlowCommand() {
  const clock = new VirtualClock();
  const ask = vi.fn(async (member: string) => [member]);
  const peers = { id: 'a', leader: 'a', ask, reachable: (ids: string[]) => ids.filter((id) => id !== 'a') };
  const dispatcher = new Dispatcher({
    clock,
    peers,
    machine: { contents: { chain: {}, store: { scheduler: {}, canRedo: true }, speculation: { drop() {} } } },
    versions: { migrating: [], serving: [...'abcd'], migrationTarget: () => null },
    kind: { shouldSwitchBack: () => false },
  } as never);
  onTestFinished(() => dispatcher.close());
  dispatcher.answer({ $slow: 700 });
  await clock.run(0);
  return { clock, peers, ask, submit: () => dispatcher.submit([Uint8Array.of(1)]) };
}

it('the dispatcher keeps delegating commands to a busy follower that appears unreachable', async () => {
  const { clock, peers, ask, submit } = await afterSlowCommand();
  peers.reachable = (ids) => ids.filter((id) => id > 'b');
  await clock.run(500);
  await submit();
  expect(ask).toHaveBeenLastCalledWith('b', { $run: [Uint8Array.of(1)] }, { timeoutMs: 6400 });
});

it.each([
  [0, 'd'],
  [1501, 'b'],
])(
  'if followers `b` and `c` time out %i ms apart, the dispatcher delegates the next command to %s',
  async (ms, deputy) => {
    const { clock, ask, submit } = await afterSlowCommand();
    for (const pauseMs of [ms, 0]) {
      ask.mockRejectedValueOnce(new TimeoutError('the deputy', 1));
      await expect(submit()).rejects.toMatchObject({ code: 'timeout' });
      await clock.run(pauseMs);
    }
    expect(await submit()).toEqual([deputy]);
  },
);

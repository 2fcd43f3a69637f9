import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../src/entries/core.ts';
import { counter, defineState } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ClockCheck } from '../../../src/replication/state/clock-check.ts';
import { StateClock } from '../../../src/replication/state/state-clock.ts';
import { StateCluster } from './cluster.ts';

const state = defineState({ sum: counter() }, { add: ({ sum }) => sum.add() });

/** Three members, of which `c` has a clock that is off by `offset.ms`. */
async function start(ms: number) {
  const cluster = await StateCluster.start(state);
  const { clock: time } = cluster;
  const offset = { ms };
  const clock: Clock = {
    now: () => time.now(),
    after: (...a) => time.after(...a),
    wall: () => time.wall() + offset.ms,
  };
  await cluster.crash('c');
  await cluster.open('c', state, { clock });
  await time.run(31_000);
  return { cluster, offset, problems: () => cluster.replicas.get('a')!.status().problems };
}

describe('the status of a member', () => {
  it.each([
    [5000, 'its clock is 5.0 s ahead of that of a'],
    [-1500, 'its clock is 1.5 s behind that of a'],
  ])('reports `clock-differs` for a peer whose clock is off by %i ms', async (ms, message) => {
    const { problems } = await start(ms);
    expect(problems()).toMatchObject([{ member: 'c', reason: 'clock-differs', message }]);
  });

  it('tolerates a clock offset of one second', async () => {
    expect((await start(1000)).problems()).toEqual([]);
  });

  it("clears `clock-differs` once the peer's clock is corrected", async () => {
    const { cluster, offset, problems } = await start(5000);
    offset.ms = 0;
    await cluster.clock.run(30_000);
    expect(problems()).toEqual([]);
  });
});

it.each([0, 4000])(
  'a slow response is not mistaken for clock skew if the peer read its clock after %i ms',
  async (readAfterMs) => {
    const clock = new VirtualClock();
    const timeOf = (): Promise<number> => {
      const time = clock.wall() + readAfterMs;
      return new Promise((resolve) => clock.after(4000, () => resolve(time)));
    };
    const check = new ClockCheck({
      id: 'a',
      clock,
      time: new StateClock(clock),
      others: () => ['b'],
      timeOf,
      reachQuorum: async () => {},
    });
    await clock.run(10_000);
    expect(check.problems).toEqual([]);
  },
);

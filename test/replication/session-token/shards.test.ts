import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { SessionReplica } from '../../../src/replication/session-token/replica.ts';
import { formatToken, splitToken } from '../../../src/replication/session-token/token.ts';

const at = (index: number, epoch = 2) => ({ epoch, index });

/** Opens a replica at index 10 on three shards, whose first epochs ended at different indexes. */
function openReplica() {
  const clock = new VirtualClock();
  const positions: Record<string, ReturnType<typeof at>> = { x: at(10), y: at(10), z: at(10) };
  let changed = (): void => {};
  const replica = new SessionReplica({
    clock,
    positions: () => positions,
    endOf: (shard) => ({ x: 3, y: 5, z: 7 })[shard],
    onChange(listener) {
      changed = listener;
      return () => {};
    },
  });
  const reach = (shard: string, index: number): Promise<void> => {
    positions[shard] = at(index);
    changed();
    return clock.run(0);
  };
  return { replica, positions, reach };
}

describe.each([
  ['x', 3],
  ['y', 5],
  ['z', 7],
])('shard %s, in a token with three local shards and one foreign shard', (shard, end) => {
  const tokenWith = (position: ReturnType<typeof at>) =>
    formatToken({ foreign: at(99), x: at(10), y: at(10), z: at(10), [shard]: position });

  it('each of three calls waits for its own position', async () => {
    const { replica, positions, reach } = openReplica();
    const calls = [13, 11, 12].map((index) => replica.run(tokenWith(at(index)), () => positions[shard]!.index));
    for (const index of [10, 11, 12, 13]) await reach(shard, index);
    expect((await Promise.all(calls)).map(({ value }) => value)).toEqual([13, 11, 12]);
  });

  it('a call rejects with `session-lost` only if its token is past the last index of an ended epoch', async () => {
    const { replica } = openReplica();
    await expect(replica.run(tokenWith(at(end, 1)), () => 'ran')).resolves.toMatchObject({ value: 'ran' });
    await expect(replica.run(tokenWith(at(end + 1, 1)), () => 'ran')).rejects.toMatchObject({ code: 'session-lost' });
  });
});

it('`splitToken` never lowers the existing position of a child shard', () => {
  expect(splitToken('1:all=1.5;other=1.1;x=1.9;y=1.2', 'all', ['x', 'y', 'z'])).toBe('1:other=1.1;x=1.9;y=1.5;z=1.5');
});

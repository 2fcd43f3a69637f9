import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { BacklogLimit } from '../../../src/host/log/backlog-limit.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const MB = 1_000_000;

describe('a backlog limit', () => {
  /** A limit with a timeout of 10 s, after one batch was applied. */
  function after(bytes: number, ms: number): BacklogLimit {
    const limit = new BacklogLimit(10_000);
    limit.appended(1, 1, bytes, 0);
    limit.applied(1, ms);
    return limit;
  }

  it('is what can be committed in half the timeout, once a batch has timed out', () => {
    const limit = after(20 * MB, 20_000);
    expect([limit.admits(5 * MB, 20_000), limit.admits(5 * MB + 1, 20_000)]).toEqual([true, false]);
  });

  it.each([
    ['within the timeout', 20 * MB, 9999],
    ['small', 1000, 60_000],
  ])('does not exist after a batch that was %s', (_, bytes, ms) => {
    expect(after(bytes, ms).admits(1000 * MB, ms)).toBe(true);
  });

  it('rises with a fast batch', () => {
    const limit = after(20 * MB, 20_000);
    limit.appended(2, 1, MB, 20_000);
    limit.applied(2, 20_100);
    expect(limit.limitBytes).toBe(50 * MB);
  });

  it('ends after two timeouts without a slow batch, and in a new term', () => {
    expect(after(20 * MB, 20_000).admits(1000 * MB, 40_001)).toBe(true);
    const limit = after(20 * MB, 20_000);
    limit.appended(2, 2, MB, 20_000);
    expect(limit.admits(1000 * MB, 20_000)).toBe(true);
  });
});

it.each([
  ['Raft', RaftNode],
  ['Multi-Paxos', MultiPaxosNode],
])('an overloaded %s leader on a slow link refuses what it cannot commit in time', async (_, Node) => {
  const time = new VirtualTime();
  const { clock } = time;
  const [bytesPerSecond, command] = [1_000_000, new Uint8Array(50_000)];
  const network = new MemoryNetwork({ clock, latencyMs: 20, bytesPerSecond, codec: messagePackCodec() });
  const members = ['a', 'b', 'c'];
  const open = (id: string) =>
    Node.open({
      transport: network.transport(id),
      members,
      clock,
      callTimeoutMs: 2000,
      journal: new MemoryJournal(),
      stateMachine: { apply: (commands) => commands.map(() => null) },
      onError() {},
    });
  const nodes = await Promise.all(members.map(open));
  await time.settled(Promise.all(nodes.map((node) => node.ready())));
  const leader = nodes.find((node) => node.status().role === 'leader')!;
  let [results, isDone] = [[] as string[], false];
  const callers = Array.from({ length: 70 }, async () => {
    while (!isDone) {
      const result = await leader.propose(command).then(
        () => 'ok',
        ({ code }) => code,
      );
      results.push(result);
      if (result !== 'ok') await new Promise<void>((resolve) => clock.after(200, resolve));
    }
  });
  await clock.run(15_000);
  results = [];
  await clock.run(5000);
  expect(new Set(results)).toEqual(new Set(['ok', 'overloaded']));
  const acknowledgedBytes = results.filter((result) => result === 'ok').length * command.length;
  expect(acknowledgedBytes / (5 * bytesPerSecond)).toBeGreaterThan(0.8);
  isDone = true;
  await time.settled(Promise.all([...callers, ...nodes.map((node) => node.close())]));
});

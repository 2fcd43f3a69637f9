import { setTimeout } from 'node:timers/promises';
import { systemClock } from 'quorate/core';
import { defineState, map, openClient, openReplica, orderedMap } from 'quorate/state';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { Scratch } from '../cluster/scratch.ts';
import type { Case, Suite } from '../harness.ts';
import { StepProfiler } from '../large-state/steps.ts';

/*
 * Measures how a replicated state scales with watches and expiring entries. A member and its client share this process.
 * The watches read keys and ranges that no write touches, so a write should cost the same with any number of them.
 */

const EXPIRING_KEYS = 1_000_000;
/** How long commands are timed while the expired keys are deleted. */
const DELETING_MS = 20_000;
const FILL_KEYS = 100;
const CALLERS = 16;

const state = defineState(
  { values: map<string, number>(), byUser: orderedMap<[user: string, seat: number], true>() },
  {
    book({ values, byUser }, user: string) {
      values.set(user, 1);
      byUser.set([user, 1], true);
    },
    fill({ values }, from: number, expiresAt: number) {
      for (let number = from; number < from + FILL_KEYS; number++) values.set(`key-${number}`, number, { expiresAt });
    },
  },
  {
    of: ({ values, byUser }, user: string) => [values.has(user), [...byUser.keys({ prefix: [user] })]],
    size: ({ values }) => values.size,
  },
);

/** Runs `work` from several concurrent callers until it returns `false`. */
async function runConcurrently(work: () => Promise<unknown> | false): Promise<void> {
  const caller = async (): Promise<void> => {
    for (let call = work(); call !== false; call = work()) await call;
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}

/** Returns CPU nanoseconds per write. */
async function measureWrites(watches: number, seconds: number): Promise<number> {
  const network = new MemoryNetwork({ maxQueuedMessages: 1_000_000 });
  const parts = { transport: network.transport('a'), journal: new MemoryJournal() };
  await using member = await openReplica({ ...parts, members: { a: null }, state });
  await using client = openClient({ transport: network.transport('client'), members: ['a'], state });
  for (let at = 0; at < watches; at++) {
    const watch = client.watch('of', [`user-${at}`]);
    await watch.next();
    void watch.next();
  }
  while (member.status().state.watches < watches) await setTimeout(10);
  const [before, end] = [process.cpuUsage(), performance.now() + 1000 * seconds];
  let writes = 0;
  await runConcurrently(() => performance.now() < end && client.state.book(`user-${writes++ % 10_000}-unwatched`));
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / writes;
}

/** All keys expire in the same millisecond. The member's clock jumps to that time once they are stored. */
async function measureExpiry(): Promise<{ readonly ms: number; readonly longestStepMs: number }> {
  const scratch = new Scratch('state-growth');
  const journal = await openFileJournal({ directory: scratch.directory, cluster: 'bench', node: 'a' });
  let clockOffsetMs = 0;
  const clock = {
    ...systemClock,
    now: () => systemClock.now() + clockOffsetMs,
    wall: () => systemClock.wall() + clockOffsetMs,
  };
  const member = await openReplica({
    transport: new MemoryNetwork().transport('a'),
    journal,
    members: { a: null },
    state,
    clock,
  });
  const expiresAt = Date.now() + 3_600_000;
  let filled = 0;
  await runConcurrently(
    () => filled < EXPIRING_KEYS && member.state.fill((filled += FILL_KEYS) - FILL_KEYS, expiresAt),
  );
  await member.node.snapshot();
  const steps = new StepProfiler();
  clockOffsetMs = 3_600_000;
  while (member.local.size() === EXPIRING_KEYS) await setTimeout(5);
  let ms = 0;
  for (const end = performance.now() + DELETING_MS; performance.now() < end; await setTimeout(5)) {
    const start = performance.now();
    await member.state.book('ann');
    ms = Math.max(ms, performance.now() - start);
  }
  const result = { ms, longestStepMs: await steps.longest() };
  await member.close();
  await journal.close();
  await scratch.end();
  return result;
}

const suite: Suite = () => {
  let expiry: Awaited<ReturnType<typeof measureExpiry>>;
  return [
    ...[0, 1000, 10_000].map((count): Case => ({
      name: `a write beside ${count} watches, processor time`,
      unit: 'ns/op',
      measure: (seconds) => measureWrites(count, seconds),
    })),
    {
      name: 'a million keys expire, slowest command',
      unit: 'ms',
      measure: async () => (expiry = await measureExpiry()).ms,
    },
    { name: 'a million keys expire, longest step', unit: 'ms', measure: () => expiry.longestStepMs },
  ];
};

export default suite;

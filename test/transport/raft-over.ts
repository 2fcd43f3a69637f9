import { expect } from 'vitest';
import type { Transport } from '../../src/entries/core.ts';
import { RaftNode, type RaftNodeOptions } from '../../src/entries/raft.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { Lines } from '../e2e/process/lines.ts';

const LINES = 20;
const TIMEOUT_MS = 10_000;

/** Opens a Raft node on each transport, and checks that proposed lines replicate to all of them. */
export async function replicateOver(
  transports: readonly Transport[],
  options: Partial<Omit<RaftNodeOptions<number>, 'transport' | 'members'>> = {},
): Promise<void> {
  const members = Object.fromEntries(transports.map((transport) => [transport.id, transport.status().address]));
  const machines = transports.map(() => new Lines());
  const nodes = await Promise.all(
    transports.map((transport, i) =>
      RaftNode.open<number>({
        transport,
        members,
        journal: new MemoryJournal(),
        stateMachine: machines[i]!,
        electionTimeoutMs: 150,
        ...options,
      }),
    ),
  );
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const lines = Array.from({ length: LINES }, (_, i) => `line ${i}`);
    for (const line of lines) await proposeToLeader(nodes, line, signal);
    await until(signal, () => machines.every((machine) => machine.lines.length >= LINES));
    // A retry may propose a line twice.
    for (const machine of machines) expect([...new Set(machine.lines)]).toEqual(lines);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
}

/** Proposes a line to the current leader, retrying until it is acknowledged. */
async function proposeToLeader(nodes: readonly RaftNode<number>[], line: string, signal: AbortSignal): Promise<void> {
  for (;;) {
    await until(signal, () => nodes.some((node) => node.status().role === 'leader'));
    const leader = nodes.find((node) => node.status().role === 'leader')!;
    const done = await leader.propose(new TextEncoder().encode(line)).then(
      () => true,
      () => false,
    );
    if (done) return;
  }
}

/** Polls the condition on each event loop turn until it holds or the signal aborts. */
async function until(signal: AbortSignal, condition: () => boolean): Promise<void> {
  while (!condition()) {
    signal.throwIfAborted();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

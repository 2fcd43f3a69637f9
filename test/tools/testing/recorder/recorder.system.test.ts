import { describe, expect, it } from 'vitest';
import type { Journal, NodeId, Transport } from '../../../../src/entries/core.ts';
import type { RaftNodeOptions } from '../../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import {
  RecordingTransport,
  replayRecording,
  transportCases,
  VirtualClock,
  zabReplayRules,
  type Recording,
  type ReplayResult,
} from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../../src/entries/zab.ts';
import { memorySupports } from '../conformance/memory-supports.ts';
import { runCases } from '../conformance/run-cases.ts';
import { openNode, recordedRun, replayOnFreshNode } from './recorder-setup.ts';

function follower(recordings: readonly Recording[]): Recording {
  return recordings.find(({ events }) => events.some((event) => event.type === 'receive' && isAppend(event.message)))!;
}

function isAppend(message: unknown): boolean {
  return (message as { type?: unknown }).type === 'appendEntries';
}

describe('a recording', () => {
  it('reports a mismatch when the replayed node behaves differently', async () => {
    const recording = follower([await recordedRun('b'), await recordedRun('c')]);
    const impatient = await replayOnFreshNode(recording, { electionTimeoutMs: 150 });
    expect(impatient.mismatch).toMatch(/expected .*, got /);
    const silent = await replayOnFreshNode(recording, { journal: hangingJournal(new MemoryJournal()) });
    expect(silent.mismatch).toMatch(
      /message \d+ to . on channel raft \(at [\d.]+ ms\): expected .*, got nothing within/,
    );
  });
});

/** Makes a journal's appends hang, so its node cannot send replies that depend on a write. */
function hangingJournal(journal: Journal): Journal {
  let appended = 0;
  const append: Journal['append'] = (records) => {
    // The first append bootstraps the cluster.
    return appended++ === 0 ? journal.append(records) : new Promise(() => {});
  };
  return new Proxy(journal, {
    get(target, name) {
      if (name === 'append') return append;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? (value as () => unknown).bind(target) : value;
    },
  });
}

describe('zabReplayRules', () => {
  async function replayedOnZab(recording: Recording, options: Partial<RaftNodeOptions> = {}): Promise<ReplayResult> {
    const [clock, network] = [new VirtualClock(), new MemoryNetwork()];
    const transport = network.transport('a');
    const open = (id: NodeId): Transport => network.transport(id);
    const result = replayRecording(recording, { open, clock, pace: 'both', ...zabReplayRules() });
    await using _node = await openNode(transport, clock, options, ZabNode);
    await clock.run(30_000);
    return await result;
  }

  it('accepts a follower whose election timer fires at different times', async () => {
    const recording = await recordedRun('a', ZabNode); // with equal histories the highest id wins, so a is a follower
    const { mismatch, compared } = await replayedOnZab(recording, { seed: 8, electionTimeoutMs: 400 });
    expect(mismatch).toBeNull();
    expect(compared).toBeGreaterThan(10);
  });

  it('detects a follower that does not acknowledge the new epoch', async () => {
    const recording = await recordedRun('a', ZabNode);
    const events = recording.events.filter((event) => !JSON.stringify(event).includes('leaderInfo'));
    const { mismatch } = await replayedOnZab({ ...recording, events });
    expect(mismatch).toMatch(/on channel zab\/zab.*expected .*ackEpoch/);
  });
});

describe('RecordingTransport conformance', () => {
  const clock = new VirtualClock();
  const network = (): { open: (id: NodeId) => Transport } => {
    const memory = new MemoryNetwork({ maxQueuedMessages: 300 });
    return { open: (id) => new RecordingTransport(memory.transport(id), { clock }) };
  };
  const skipped = new Set(['bounds the queue of a peer, and counts what it drops']); // it would encode 20 MB as base64
  runCases(transportCases({ network }, memorySupports).filter(({ name }) => !skipped.has(name)));
});

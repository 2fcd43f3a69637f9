import { spawn, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { NodeId, Transport } from '../../../src/entries/core.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { parseRecording, RecordingTransport, VirtualClock, type Recording } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { isThorough } from '../../support/budget.ts';
import { bundledForTests } from './bundle.ts';
import { Lines } from './lines.ts';

/** A generous limit on the lifetime of each child process. */
const TIMEOUT_MS = 30_000;
const SERVER = fileURLToPath(new URL('./raft-server.ts', import.meta.url));
const program = bundledForTests([SERVER, 'test/support/commands/replay.ts']);
const OPTIONS = {
  members: { a: null, b: null, c: null },
  electionTimeoutMs: 300,
  newCluster: true,
  snapshotEveryEntries: 10,
  trailingEntries: 2,
  maxTrailingEntries: 2,
  snapshotChunkBytes: 50,
} as const;

/** A cluster in one process on virtual time, whose member `a` is recorded. */
class RecordedCluster {
  readonly clock = new VirtualClock();
  readonly #network = new MemoryNetwork({ latencyMs: 2, clock: this.clock, codec: messagePackCodec() });
  readonly recorder = new RecordingTransport(this.#network.transport('a'), { clock: this.clock });
  readonly nodes = new Map<NodeId, RaftNode<number>>();

  async start(seed: number): Promise<void> {
    const transports: Transport[] = [this.recorder, this.#network.transport('b'), this.#network.transport('c')];
    for (const transport of transports) {
      const parts = { transport, journal: new MemoryJournal(), stateMachine: new Lines(), clock: this.clock };
      this.nodes.set(transport.id, await RaftNode.open<number>({ ...OPTIONS, ...parts, seed }));
    }
  }

  leader(): RaftNode<number> {
    return [...this.nodes.values()].find((node) => node.status().role === 'leader')!;
  }

  /** Proposes `count` lines on the leader, one every `everyMs`, or all at once if that is 0. */
  async write(count: number, everyMs: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      void this.leader()
        .propose(new TextEncoder().encode(`line ${i}`))
        .catch(() => {});
      if (everyMs > 0) await this.clock.run(everyMs);
    }
    await this.clock.run(100);
  }

  async cutOff(ms: number, meanwhile: () => Promise<void>): Promise<void> {
    for (const other of ['b', 'c']) this.#network.disconnect('a', other);
    await meanwhile();
    await this.clock.run(ms);
    for (const other of ['b', 'c']) this.#network.connect('a', other);
    await this.clock.run(200);
  }

  async stopLeader(): Promise<void> {
    const leader = this.leader();
    this.nodes.delete(leader.status().id);
    await leader.close();
    await this.clock.run(1500);
  }

  async stop(): Promise<void> {
    for (const node of this.nodes.values()) await node.close();
  }
}

/**
 * Records an election, single and batched writes, a partition of `a` that ends with a snapshot, and a leader change.
 */
async function record(seed: number): Promise<RecordingTransport> {
  const cluster = new RecordedCluster();
  await cluster.start(seed);
  await cluster.clock.run(1000);
  await cluster.write(5, 15);
  await cluster.write(8, 0);
  await cluster.cutOff(50, () => cluster.write(30, 0));
  await cluster.stopLeader();
  await cluster.write(5, 15);
  await cluster.stop();
  return cluster.recorder;
}

/**
 * Whether `a` stayed a follower and received no pre-vote close to its election timeout. Near that timeout, a fresh
 * server could legitimately answer differently.
 */
function isReplayable(recording: Recording): boolean {
  const sent = typesOf(recording, 'send');
  let lastContactAt = -Infinity;
  let leastSilence = Infinity;
  for (const event of recording.events) {
    if (event.type !== 'receive') continue;
    const { type } = event.message as { type: string };
    if (type === 'appendEntries' || type === 'installSnapshot') lastContactAt = event.at;
    if (type === 'preVote') leastSilence = Math.min(leastSilence, event.at - lastContactAt);
  }
  return !sent.has('appendEntries') && !sent.has('requestVote') && leastSilence > 1.3 * OPTIONS.electionTimeoutMs;
}

function typesOf({ events }: Recording, type: 'send' | 'receive'): Set<string> {
  const messages = events.flatMap((event) => (event.type === type ? [event.message as { type: string }] : []));
  return new Set(messages.map((message) => message.type));
}

/** Starts a process that is killed when the test ends. */
function start(name: string, args: readonly string[]): ChildProcess {
  const child = spawn(process.execPath, [program(name), ...args], {
    stdio: 'pipe',
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  const ended = new Promise((done) => child.once('close', done));
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  return child;
}

/** Starts the server `a` on a free port, and returns where it listens. */
async function startServer(directory: string): Promise<{ child: ChildProcess; address: string }> {
  const child = start('raft-server', ['a', join(directory, 'journal'), JSON.stringify(OPTIONS)]);
  const address = await new Promise<string>((done, fail) => {
    createInterface({ input: child.stdout! }).once('line', done);
    child.stderr!.once('data', (data: Buffer) => fail(new Error(data.toString())));
    child.once('close', (code) => fail(new Error(`the server ended early, with ${code}`)));
  });
  return { child, address };
}

interface ReplayOutcome {
  readonly code: number | null;
  readonly result: { readonly mismatch: string | null; readonly compared: number };
}

/** Replays a recording against a server whose journal is in `directory`, and waits for both processes to exit. */
async function runReplay(recording: string, directory: string): Promise<ReplayOutcome> {
  const path = join(directory, 'run.jsonl');
  writeFileSync(path, recording);
  const server = await startServer(directory);
  const child = start('replay', [
    path,
    ...['--connect', server.address, '--rules', 'raft', '--pace', 'both', '--json'],
  ]);
  const captured = { output: '', errors: '' };
  child.stdout!.on('data', (data: Buffer) => (captured.output += data.toString()));
  child.stderr!.on('data', (data: Buffer) => (captured.errors += data.toString()));
  const code = await exitCodeOf(child);
  if (captured.output === '') throw new Error(captured.errors);
  server.child.stdin!.end();
  expect(await exitCodeOf(server.child)).toBe(0);
  return { code, result: JSON.parse(captured.output) };
}

function exitCodeOf(child: ChildProcess): Promise<number | null> {
  return new Promise((done) => child.once('close', done));
}

let text: string;

beforeAll(async () => {
  for (let seed = 1; seed < 50 && text === undefined; seed++) {
    const recorder = await record(seed);
    if (isReplayable(recorder.recording())) text = recorder.toText();
  }
});

describe('the recording of a Raft server', () => {
  it('contains every type of message that a follower receives', () => {
    const recording = parseRecording(text);
    expect(recording.cut).toBe(false);
    expect(typesOf(recording, 'receive')).toEqual(
      new Set(['introduction', 'introductionReply', 'preVote', 'requestVote', 'appendEntries', 'installSnapshot']),
    );
  });

  it('replays over TCP against a fresh server with a real clock and disk', async () => {
    const { code, result } = await runReplay(text, await temporaryDirectory());
    expect(result).toMatchObject({ node: 'a', mismatch: null });
    expect(result.compared).toBeGreaterThan(50);
    expect(code).toBe(0);
  });

  it.runIf(isThorough)('reports a mismatch when replayed against a server with an existing journal', async () => {
    const directory = await temporaryDirectory();
    const election = text.slice(0, text.indexOf('appendEntries')).replace(/.*$/, '');
    await runReplay(election, directory);
    const { code, result } = await runReplay(text, directory);
    expect(result.mismatch).toMatch(
      /message 1 to . on channel raft, stream preVoteReply .*at \.term: expected 1, saw \d/,
    );
    expect(code).toBe(1);
  });
});

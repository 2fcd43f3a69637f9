/**
 * Runs three nodes in one process, with file journals and default options. Proposes the requested number of entries,
 * and samples memory at regular intervals.
 */
import { statSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { CommittedCommand, StateMachine } from 'quorate/host';
import { RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { answer } from '../child.ts';

/** The parameters of a run. */
export interface MemoryQuestion {
  readonly directory: string;
  readonly entries: number;
  /** The number of entries between samples. */
  readonly every: number;
  readonly valueBytes: number;
}

/** Resource usage once all nodes have applied `entries` entries. */
export interface MemorySample {
  readonly entries: number;
  /** The JavaScript heap plus array buffers, after garbage collection. */
  readonly heapBytes: number;
  readonly rssBytes: number;
  /** The total size of the three journals. */
  readonly diskBytes: number;
}

/** The result of a {@link MemoryQuestion}. */
export interface MemoryAnswer {
  readonly entriesPerSecond: number;
  readonly samples: readonly MemorySample[];
}

const IDS = ['a', 'b', 'c'];
/** The number of proposals in flight. */
const WINDOW = 4096;
const POLL_MS = 10;

/** A constant-size state machine that counts entries, and checks that each is applied once and in order. */
class Counter implements StateMachine<null> {
  count = 0;

  apply(commands: readonly CommittedCommand[]): null[] {
    return commands.map(({ data }) => {
      const sequence = new DataView(data.buffer, data.byteOffset).getUint32(0);
      if (sequence !== this.count) throw new Error(`applied ${sequence}, not ${this.count}`);
      this.count++;
      return null;
    });
  }

  *snapshot(): Iterable<Uint8Array> {
    yield new TextEncoder().encode(String(this.count));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
    this.count = Number(text);
  }
}

interface Server {
  readonly node: RaftNode<null>;
  readonly counter: Counter;
}

async function open(directory: string): Promise<Server[]> {
  const network = new MemoryNetwork();
  const members = Object.fromEntries(IDS.map((id) => [id, null]));
  return Promise.all(
    IDS.map(async (id) => {
      const journal = await openFileJournal({ directory: join(directory, id), cluster: 'bench', node: id });
      const counter = new Counter();
      const node = await RaftNode.open({ transport: network.transport(id), journal, stateMachine: counter, members });
      node.on('failed', (error) => {
        console.error(error);
        process.exit(1);
      });
      return { node, counter };
    }),
  );
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await setTimeout(POLL_MS);
}

async function measure({ directory, entries, every, valueBytes }: MemoryQuestion): Promise<MemoryAnswer> {
  const servers = await open(directory);
  const leads = ({ node }: Server): boolean => node.status().role === 'leader';
  await until(() => servers.some(leads));
  const leader = servers.find(leads)!;
  const samples: MemorySample[] = [];
  let milliseconds = 0;
  for (let from = 0; from < entries; from += every) {
    const to = Math.min(from + every, entries);
    const start = performance.now();
    await propose(leader.node, from, to, valueBytes);
    milliseconds += performance.now() - start;
    await until(() => servers.every(({ counter }) => counter.count === to));
    samples.push(await sample(to, directory));
  }
  return { entriesPerSecond: (entries / milliseconds) * 1000, samples };
}

/** Proposes the entries numbered `from` to `to` (exclusive), and waits for their results. */
async function propose(node: RaftNode<null>, from: number, to: number, valueBytes: number): Promise<void> {
  let next = from;
  const client = async (): Promise<void> => {
    while (next < to) {
      const data = new Uint8Array(valueBytes);
      new DataView(data.buffer).setUint32(0, next++);
      await node.propose(data);
    }
  };
  await Promise.all(Array.from({ length: WINDOW }, client));
}

async function sample(entries: number, directory: string): Promise<MemorySample> {
  for (let i = 0; i < 3; i++) {
    gc!();
    await setTimeout(POLL_MS); // array buffers are freed in the background
  }
  const { heapUsed, external, rss } = process.memoryUsage();
  return { entries, heapBytes: heapUsed + external, rssBytes: rss, diskBytes: sizeOf(directory) };
}

function sizeOf(directory: string): number {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((file) => file.isFile());
  return files.reduce((sum, file) => sum + statSync(join(file.parentPath, file.name)).size, 0);
}

answer(measure);

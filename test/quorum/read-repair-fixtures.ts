import { expect } from 'vitest';
import { seededRandom, type NodeId } from '../../src/entries/core.ts';
import {
  gather,
  majority,
  readWrite,
  readWriteCounts,
  readWriteGrid,
  type ReadWriteSystem,
} from '../../src/entries/quorum.ts';
import { HistoryRecorder, type History, type RegisterInput } from '../../src/entries/testing.ts';
import { CountingClock } from './scripted.ts';

export const three = readWrite({ read: majority(['a', 'b', 'c']), write: majority(['a', 'b', 'c']) });

/** A register version. A writer picks a number above every number it has read; writer ids break ties. */
interface Version {
  readonly number: number;
  readonly writer: number;
  readonly value: string;
}

export const compare = (a: Version, b: Version): number => a.number - b.number || a.writer - b.writer;

const ids = ['a', 'b', 'c', 'd', 'e', 'f'];

/** Systems, and how many of their members may crash. */
const registers: readonly (readonly [systems: ReadWriteSystem, crashes: number])[] = [
  [three, 1],
  [readWrite({ read: majority(ids.slice(0, 5)), write: majority(ids.slice(0, 5)) }), 2],
  [readWriteCounts(ids.slice(0, 5), { read: 2, write: 4 }), 1],
  [readWriteCounts(ids.slice(0, 4), { read: 3, write: 2 }), 1],
  [readWriteGrid([ids.slice(0, 2), ids.slice(2, 4), ids.slice(4)]), 1],
];

/** In-memory replicas behind a network with random delays. Some replicas crash at random times. */
class Cluster {
  readonly clock = new CountingClock();
  readonly #random: () => number;
  readonly #versions = new Map<NodeId, Version>();
  readonly #crashed = new Set<NodeId>();

  constructor(members: readonly NodeId[], crashes: number, random: () => number) {
    this.#random = random;
    for (const id of members) this.#versions.set(id, { number: 0, writer: 0, value: 'none' });
    const from = Math.floor(random() * members.length);
    for (let i = 0; i < crashes; i++) {
      const crashing = members[(from + i) % members.length]!;
      this.clock.after(random() * 600, () => this.#crashed.add(crashing));
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(this.#random() * ms, resolve));
  }

  readonly read = (member: NodeId): Promise<Version> => this.#call(member, 100, () => this.#versions.get(member)!);

  readonly write = (member: NodeId, version: Version): Promise<void> =>
    this.#call(member, 300, () => {
      if (compare(version, this.#versions.get(member)!) > 0) this.#versions.set(member, version);
    });

  async #call<Value>(member: NodeId, slowMs: number, handle: () => Value): Promise<Value> {
    await this.#networkDelay(slowMs);
    const value = this.#crashed.has(member) ? new Promise<never>(() => {}) : handle();
    await this.#networkDelay(slowMs);
    return value;
  }

  /** Delays are either short or long, so that writes stay partially applied for a while. */
  #networkDelay(slowMs: number): Promise<void> {
    return this.sleep(this.#random() < 0.4 ? slowMs : 10);
  }
}

export type Reader = (cluster: Cluster, systems: ReadWriteSystem) => Promise<Version>;

async function writeOnce(cluster: Cluster, { read, write }: ReadWriteSystem, writer: number, value: string) {
  const { clock } = cluster;
  const { yes } = await gather(cluster.read, read, { clock, timeoutMs: 1000 });
  const number = Math.max(...[...yes.values()].map((version) => version.number)) + 1;
  await gather((member) => cluster.write(member, { number, writer, value }), write, { clock, timeoutMs: 1000 });
}

/** Runs two writers and three readers, and returns the recorded history. */
export async function recordHistory(seed: number, reader: Reader): Promise<History<RegisterInput, unknown>> {
  const random = seededRandom(seed);
  const [system, crashes] = registers[seed % registers.length]!;
  const cluster = new Cluster(system.read.members, crashes, random);
  const recorder = new HistoryRecorder<RegisterInput, unknown>({ clock: cluster.clock });
  const client = async (name: string, operate: (i: number) => Promise<unknown>): Promise<void> => {
    for (let i = 0; i < 6; i++) {
      await cluster.sleep(60);
      await operate(i).catch(() => {}); // its outcome is in the history
    }
    done.add(name);
  };
  const done = new Set<string>();
  for (const writer of [1, 2]) {
    void client(`writer ${writer}`, (i) => {
      const value = `${writer}.${i}`;
      return recorder.record(`writer ${writer}`, { op: 'write', value }, () =>
        writeOnce(cluster, system, writer, value),
      );
    });
  }
  for (const name of ['x', 'y', 'z']) {
    const read = async (): Promise<unknown> => (await reader(cluster, system)).value;
    void client(name, () => recorder.record(name, { op: 'read' }, read));
  }
  await cluster.clock.run(20_000);
  expect([done.size, cluster.clock.armed]).toEqual([5, 0]);
  return recorder.history();
}

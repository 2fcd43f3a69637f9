import assert from 'node:assert/strict';
import { seededRandom, type JournalRecord } from '../../../src/entries/core.ts';
import { counter, map } from '../../../src/entries/merge.ts';
import { openMergeReplica, type MergeReplica } from '../../../src/entries/merge/replica.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';

export const current = { openMergeReplica, shape: { counts: map(counter()) } };

/** Replicas whose journals can be copied and restored. */
export class RestartingGroup {
  readonly clock = new VirtualClock();
  readonly replicas = new Map<string, MergeReplica<typeof current.shape>>();
  readonly records = new Map<string, JournalRecord[]>();
  readonly isolated = new Set<string>();
  readonly #transports = new Map<string, ReturnType<typeof createTransport>>();
  ids: readonly string[];
  readonly random: () => number;

  constructor(ids: string, seed = 1) {
    this.ids = ids.split('');
    this.random = seededRandom(seed);
  }

  counts(id: string) {
    return this.replicas.get(id)!.data.counts;
  }

  async stop(id: string): Promise<void> {
    void this.replicas
      .get(id)
      ?.close()
      .then(() => this.replicas.delete(id));
    while (this.replicas.has(id)) await this.clock.run(20);
    await this.#transports.get(id)?.close();
    this.#transports.delete(id);
  }

  /** Restarts a replica on its own journal, or on a backup. */
  async restart(id: string, backup?: readonly JournalRecord[], version = current): Promise<void> {
    await this.stop(id);
    const records = [...(backup ?? this.records.get(id) ?? [])];
    this.records.set(id, records);
    const journal = new MemoryJournal();
    const append = journal.append.bind(journal);
    if (records.length > 0) await append(records);
    journal.append = (more) => {
      records.push(...more);
      return append(more);
    };
    const { clock, random, isolated } = this;
    const transport = createTransport({
      id,
      address: id,
      cluster: 'test',
      maxMessageBytes: 1_000_000,
      send: (packet, to) => {
        if (!isolated.has(id) && !isolated.has(to.id))
          clock.after(1 + random() * 10, () => this.#transports.get(to.id)?.receive(packet));
      },
    });
    this.#transports.set(id, transport);
    const members = Object.fromEntries(this.ids.map((member) => [member, member]));
    const options = { transport, journal, members, clock, random, compareEveryMs: 1000, onError: () => {} };
    this.replicas.set(id, await version.openMergeReplica({ ...options, shape: version.shape }));
  }

  async restartAll(): Promise<void> {
    for (const id of this.ids) await this.restart(id);
  }

  async heal(): Promise<void> {
    this.isolated.clear();
    await this.clock.run(8000);
  }
}

/**
 * Checks a random history against a model. Each addition is another power of two, so a value shows which additions it
 * contains, and a deletion must remove exactly those.
 */
export async function checkHistory(seed: number, versions = [current]): Promise<void> {
  const group = new RestartingGroup('abc', seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(group.random() * items.length)]!;
  const backups: JournalRecord[][] = [[]];
  let [expected, bit] = [0n, 1n];
  async function verify(): Promise<void> {
    await group.heal();
    for (const id of group.ids) assert.equal(group.counts(id).get('n').value, Number(expected), `seed ${seed}`);
  }
  await group.restartAll();
  for (let step = 0; step < 60; step++) {
    const id = pick(group.ids);
    const action = pick(['add', 'add', 'restart', 'restart', 'restart', 'delete', 'reset', 'cut', 'crash', 'restore']);
    if (action === 'delete' || action === 'reset') {
      expected &= ~BigInt(group.counts(id).get('n').value);
      group.counts(id).delete('n');
    }
    if (action === 'add' || action === 'reset') {
      group.counts(id).get('n').add(Number(bit));
      expected |= bit;
      bit *= 2n;
    } else if (action === 'restart') {
      await group.stop(id);
      if (id === 'a') backups.push([...group.records.get(id)!]);
      await group.restart(id, undefined, pick(versions));
    } else if (action === 'crash') {
      await group.replicas.get(id)!.flush();
      group.isolated.add(id);
      await group.restart(id, [...group.records.get(id)!], pick(versions));
      group.isolated.delete(id);
    } else if (action === 'restore') {
      await verify();
      await group.restart('a', pick(backups), pick(versions));
    } else if (action === 'cut' && !group.isolated.delete(id)) group.isolated.add(id);
    await group.clock.run(pick([0, 5, 10, 20, 40, 1500]));
  }
  await verify();
  for (const id of group.ids) await group.stop(id);
}

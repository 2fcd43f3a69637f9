import { describe, expect, it, vi } from 'vitest';
import type { Journal } from '../../../src/entries/core.ts';
import { RegisterNode } from '../../../src/entries/paxos.ts';
import { initialRegisterState, replayRegister, type RegisterRecord } from '../../../src/entries/paxos/core.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { encodeCheckpoint, recoverRegisters } from '../../../src/paxos/register/journal.ts';
import { recordsOf } from '../../../src/paxos/register/state.ts';
import { openForTest, temporaryDirectory } from '../../storage/temporary-journal.ts';
import { changes, newCluster } from './node-cluster.ts';
import { ballot } from './script.ts';

const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);

/** The size of a journal in bytes. */
async function sizeOf(journal: Journal): Promise<number> {
  let bytes = 0;
  for await (const item of journal.replay()) {
    if (item.type === 'record') bytes += item.record.data.length;
    else for await (const chunk of item.chunks) bytes += chunk.length;
  }
  return bytes;
}

describe('register checkpoint', () => {
  const accepted = { key: 'k', accepted: ballot(3, 'b'), value: 1, applied: { b: 3 } };
  const cases: readonly { readonly what: string; readonly record: RegisterRecord }[] = [
    { what: 'what was promised for registers that are not there', record: { type: 'fence', ballot: ballot(7, 'b') } },
    { what: 'what was promised for one register', record: { type: 'promised', key: 'k', ballot: ballot(7, 'b') } },
    {
      what: 'what was accepted, and promised above it',
      record: { type: 'accepted', ...accepted, next: ballot(7, 'b') },
    },
    { what: 'which ballots this node may have used', record: { type: 'reserved', ballot: ballot(7, 'a') } },
    { what: 'that this node takes part', record: { type: 'admitted' } },
  ];

  it.each(cases)('preserves $what', async ({ record }) => {
    const options = { id: 'a', members: ['a', 'b', 'c'], changes };
    const state = initialRegisterState(options);
    replayRegister(state, record);
    const journal = new MemoryJournal();
    await journal.checkpoint('registers', encodeCheckpoint(state), { keepFrom: Infinity, carry: [] });
    expect(await recoverRegisters(journal, 'registers', options)).toEqual(state);
  });
});

describe('recovering registers from a journal', () => {
  const options = { id: 'a', members: ['a', 'b', 'c'], changes };
  const records: readonly RegisterRecord[] = [{ type: 'admitted' }, { type: 'reserved', ballot: ballot(7, 'a') }];

  /** A journal that replays its checkpoint in 3-byte chunks, without the last `missingBytes`. */
  async function chunkedJournal(missingBytes: number): Promise<Journal> {
    const state = initialRegisterState(options);
    for (const record of records) replayRegister(state, record);
    const bytes: number[] = [];
    for await (const chunk of encodeCheckpoint(state)) bytes.push(...chunk);
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < bytes.length - missingBytes; at += 3) yield Uint8Array.from(bytes.slice(at, at + 3));
    };
    const journal = new MemoryJournal();
    journal.replay = async function* () {
      yield { type: 'checkpoint', group: 'registers', chunks: chunks() };
    };
    return journal;
  }

  it('reads a checkpoint that arrives in small chunks', async () => {
    const state = await recoverRegisters(await chunkedJournal(0), 'registers', options);
    expect(state).toMatchObject({ admitted: true, reserved: ballot(7, 'a') });
  });

  it('rejects a truncated checkpoint', async () => {
    const journal = await chunkedJournal(3);
    await expect(recoverRegisters(journal, 'registers', options)).rejects.toMatchObject({ code: 'malformed' });
  });

  it('ignores a replayed record that is older than the restored state', () => {
    const about = { key: 'k', value: null, applied: {}, next: null };
    const state = initialRegisterState(options);
    replayRegister(state, { type: 'accepted', ...about, accepted: ballot(5, 'b') });
    replayRegister(state, { type: 'collected', key: 'k', accepted: ballot(3, 'b'), floor: ballot(3, 'b') });
    expect(state.registers.k).toMatchObject({ accepted: ballot(5, 'b') });
  });
});

describe('RegisterNode journal', () => {
  it('restores a node from the checkpoint and the later records on disk', async () => {
    const directory = await temporaryDirectory();
    const start = async (): Promise<{ node: RegisterNode<typeof changes>; journal: Journal }> => {
      const journal = await openForTest(directory);
      const transport = new MemoryNetwork().transport('a');
      const options = { transport, journal, members: { a: null }, changes, checkpointEveryBytes: 10_000 };
      return { node: await RegisterNode.open(options), journal };
    };
    const first = await start();
    const checkpoint = vi.spyOn(first.journal, 'checkpoint');
    for (let i = 0; i < 50; i++) {
      await Promise.all(KEYS.map((key) => first.node.change(key, 'add', 1)));
      await checkpoint.mock.results.at(-1)?.value; // otherwise records would pile up during a slow checkpoint
    }
    await first.node.delete('k0');
    await first.node.stop();
    const size = await sizeOf(first.journal);
    expect(size).toBeGreaterThan(0);
    expect(size).toBeLessThan(20_000); // of 150,000 that were written
    await first.journal.close();

    const second = await start();
    expect(await Promise.all(KEYS.map((key) => second.node.read(key)))).toEqual([null, ...Array<number>(19).fill(50)]);
    await second.node.close();
  });

  it('can be replaced by a checkpoint while registers change', async () => {
    const cluster = newCluster({ checkpointEveryBytes: 1 });
    const [a, b] = await cluster.startAll();
    for (let i = 0; i < 5; i++) {
      await cluster.settled(Promise.all(KEYS.map((key) => (i % 2 ? a : b).change(key, 'add', 1))));
      await cluster.settled(a.delete(KEYS[i]!));
    }
    await cluster.stopAll();
    const [, , c] = await cluster.startAll();
    const values = await cluster.settled(Promise.all(KEYS.map((key) => c.read(key))));
    expect(values).toEqual([4, 3, 2, 1, null, ...Array<number>(15).fill(5)]);
  });

  it('rejects with `malformed` at startup if it contains an unknown record', async () => {
    const cluster = newCluster();
    const journal = cluster.journal('a');
    await journal.append([{ group: 'registers', index: 0, data: Uint8Array.of(0x81, 0xa1, 0x78, 1) }]);
    await expect(cluster.start('a', journal)).rejects.toMatchObject({ code: 'malformed' });
  });
});

it('garbage-collecting a register during a checkpoint does not drop other registers', () => {
  const options = { id: 'a', members: ['a'], changes };
  const state = initialRegisterState(options);
  const restored = initialRegisterState(options);
  const collected = { type: 'collected', key: 'l', accepted: null, floor: ballot(1, 'a') } as const;
  for (const key of 'klm') replayRegister(state, { type: 'promised', key, ballot: ballot(1, 'a') });
  for (const record of recordsOf(state)) {
    replayRegister(restored, record);
    replayRegister(state, collected);
  }
  replayRegister(restored, collected);
  expect(Object.keys(restored.registers)).toEqual(['k', 'm']);
  expect(restored).toMatchObject({ registerCount: 2, floor: collected.floor });
});

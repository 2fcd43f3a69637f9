import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../src/entries/testing.js';

type Disk = SimulatedDisk<number, string>;

function disk(...records: readonly number[]): Disk {
  const fresh: Disk = new SimulatedDisk(() => {});
  fresh.append(records, () => {});
  fresh.completeNext();
  return fresh;
}

function replace(on: Disk, checkpoint: string, keepFrom: number, ...carry: readonly number[]): void {
  on.replace({ checkpoint, keep: (record) => record >= keepFrom, carry }, () => {});
  on.completeNext();
}

it('completes an append only once it is durable', () => {
  const on: Disk = new SimulatedDisk(() => {});
  let done = 0;
  on.append([1, 2], () => done++);
  expect([done, on.records, on.pending(), on.idle]).toEqual([0, [], [1, 2], false]);
  on.completeNext();
  expect([done, on.records, on.pending(), on.idle]).toEqual([1, [1, 2], [], true]);
});

it('a checkpoint replaces the records that `keep` rejects', () => {
  const on = disk(1, 2, 3, 4);
  replace(on, 'up to 2', 3, 100);
  expect([on.checkpoint, on.records]).toEqual(['up to 2', [100, 3, 4]]);
});

it('applies a checkpoint and a later append in order', () => {
  const on = disk(1, 2);
  on.replace({ checkpoint: 'up to 1', keep: (record) => record > 1, carry: [] }, () => {});
  on.append([3], () => {});
  on.completeNext();
  on.completeNext();
  expect([on.checkpoint, on.records]).toEqual(['up to 1', [2, 3]]);
});

it('applies a checkpoint entirely or not at all in a crash', () => {
  const seen = new Set<string>();
  for (let draw = 0; draw < 1; draw += 0.05) {
    const on = disk(1, 2);
    on.replace({ checkpoint: 'up to 1', keep: (record) => record > 1, carry: [] }, () => {});
    on.crash(() => draw);
    seen.add(JSON.stringify([on.checkpoint, on.records]));
  }
  expect([...seen].sort()).toEqual(['["up to 1",[2]]', '[null,[1,2]]']);
});

it('reports how many pending operations and records survived a crash', () => {
  const on = disk();
  on.append([1, 2, 3, 4], () => {});
  expect(on.crash(() => 0.9)).toEqual({ operations: 1, records: 0 });
  on.append([5, 6], () => {});
  const draws = [0.1, 0.5];
  expect(on.crash(() => draws.shift()!)).toEqual({ operations: 0, records: 1 });
  expect(on.records).toEqual([1, 2, 3, 4, 5]);
});

it('a crash that loses one append also loses all later appends', () => {
  const on = disk(1);
  on.append([2], () => {});
  on.append([3], () => {});
  const draws = [0.5, 0.9];
  on.crash(() => draws.shift()!);
  expect(on.records).toEqual([1]);
});

it('has no checkpoint and no records when it is wiped', () => {
  const on = disk(1, 2);
  replace(on, 'up to 1', 2);
  on.wipe();
  expect([on.checkpoint, on.records]).toEqual([null, []]);
});

it('truncates a torn tail once, and keeps records appended afterwards', () => {
  const on = disk(1, 2);
  on.flipBits(1);
  on.open();
  on.append([3], () => {});
  on.completeNext();
  expect([on.open(), on.records]).toEqual([true, [1, 3]]);
});

it('refuses to open with a corrupt middle record, even if the last record is corrupt too', () => {
  const on = disk(1, 2, 3);
  on.flipBits(0.5);
  on.flipBits(1);
  expect(on.open()).toBe(false);
});

it('a bit flip makes only the affected record unreadable', () => {
  const on = disk(1, 2, 3);
  on.flipBits(0.5);
  expect([on.readable([1]), on.readable([1, 2]), on.readable([3])]).toEqual([true, false, true]);
  expect(on.checkpointReadable).toBe(true);
});

it('still opens after a bit flip when the disk holds a single record', () => {
  const on = disk(1);
  on.flipBits(0);
  expect(on.open()).toBe(true);
});

it('refuses to open with a corrupt checkpoint until the checkpoint is replaced', () => {
  const on = disk(1, 2);
  replace(on, 'up to 1', 2);
  on.flipBits(0);
  expect([on.checkpointReadable, on.open()]).toEqual([false, false]);
  replace(on, 'up to 2', 3);
  expect([on.checkpointReadable, on.open()]).toEqual([true, true]);
});

it('opens again once a checkpoint has dropped the corrupt record', () => {
  const on = disk(1, 2, 3);
  on.flipBits(0);
  expect(on.open()).toBe(false);
  replace(on, 'up to 1', 2);
  expect([on.open(), on.records]).toEqual([true, [2, 3]]);
});

it('refuses to open when a checkpoint keeps a corrupt record, even as the last record', () => {
  const on = disk(7, 8, 1);
  on.flipBits(0.5);
  replace(on, 'checkpoint', 8, 100);
  expect([on.records, on.open()]).toEqual([[100, 8], false]);
});

it('does not mistake a corrupt checkpoint without records for a torn write', () => {
  const on = disk(1);
  replace(on, 'up to 1', 2);
  on.flipBits(1);
  expect(on.open()).toBe(false);
});

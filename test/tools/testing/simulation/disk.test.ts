import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../src/entries/testing.ts';

type Disk = SimulatedDisk<number, string>;

function disk(...records: readonly number[]): Disk {
  const fresh: Disk = new SimulatedDisk(() => {});
  fresh.append(records, () => {});
  fresh.completeNext();
  return fresh;
}

function replace(target: Disk, checkpoint: string, keepFrom: number, ...carry: readonly number[]): void {
  target.replace({ checkpoint, keep: (record) => record >= keepFrom, carry }, () => {});
  target.completeNext();
}

it('a simulated disk completes an append only once the records are durable', () => {
  const target: Disk = new SimulatedDisk(() => {});
  let done = 0;
  target.append([1, 2], () => done++);
  expect([done, target.records, target.pending(), target.idle]).toEqual([0, [], [1, 2], false]);
  target.completeNext();
  expect([done, target.records, target.pending(), target.idle]).toEqual([1, [1, 2], [], true]);
});

it('a checkpoint replaces the records that `keep` rejects', () => {
  const target = disk(1, 2, 3, 4);
  replace(target, 'up to 2', 3, 100);
  expect([target.checkpoint, target.records]).toEqual(['up to 2', [100, 3, 4]]);
});

it('a simulated disk applies a checkpoint and a later append in order', () => {
  const target = disk(1, 2);
  target.replace({ checkpoint: 'up to 1', keep: (record) => record > 1, carry: [] }, () => {});
  target.append([3], () => {});
  target.completeNext();
  target.completeNext();
  expect([target.checkpoint, target.records]).toEqual(['up to 1', [2, 3]]);
});

it('a simulated disk applies a checkpoint entirely or not at all in a crash', () => {
  const seen = new Set<string>();
  for (let draw = 0; draw < 1; draw += 0.05) {
    const target = disk(1, 2);
    target.replace({ checkpoint: 'up to 1', keep: (record) => record > 1, carry: [] }, () => {});
    target.crash(() => draw);
    seen.add(JSON.stringify([target.checkpoint, target.records]));
  }
  expect([...seen].sort()).toEqual(['["up to 1",[2]]', '[null,[1,2]]']);
});

it('a simulated disk reports how many pending operations and records survived a crash', () => {
  const target = disk();
  target.append([1, 2, 3, 4], () => {});
  expect(target.crash(() => 0.9)).toEqual({ operations: 1, records: 0 });
  target.append([5, 6], () => {});
  const draws = [0.1, 0.5];
  expect(target.crash(() => draws.shift()!)).toEqual({ operations: 0, records: 1 });
  expect(target.records).toEqual([1, 2, 3, 4, 5]);
});

it('a crash that loses one append also loses all later appends', () => {
  const target = disk(1);
  target.append([2], () => {});
  target.append([3], () => {});
  const draws = [0.5, 0.9];
  target.crash(() => draws.shift()!);
  expect(target.records).toEqual([1]);
});

it("`wipe` removes a simulated disk's checkpoint and records", () => {
  const target = disk(1, 2);
  replace(target, 'up to 1', 2);
  target.wipe();
  expect([target.checkpoint, target.records]).toEqual([null, []]);
});

it('a simulated disk truncates a torn tail once, and keeps records appended afterwards', () => {
  const target = disk(1, 2);
  target.flipBits(1);
  target.open();
  target.append([3], () => {});
  target.completeNext();
  expect([target.open(), target.records]).toEqual([true, [1, 3]]);
});

it('a simulated disk fails to open when both a middle record and the last record are corrupt', () => {
  const target = disk(1, 2, 3);
  target.flipBits(0.5);
  target.flipBits(1);
  expect(target.open()).toBe(false);
});

it('a bit flip makes only the affected record unreadable', () => {
  const target = disk(1, 2, 3);
  target.flipBits(0.5);
  expect([target.readable([1]), target.readable([1, 2]), target.readable([3])]).toEqual([true, false, true]);
  expect(target.checkpointReadable).toBe(true);
});

it('a simulated disk with a single record still opens after a bit flip', () => {
  const target = disk(1);
  target.flipBits(0);
  expect(target.open()).toBe(true);
});

it('a simulated disk fails to open until its corrupt checkpoint is replaced', () => {
  const target = disk(1, 2);
  replace(target, 'up to 1', 2);
  target.flipBits(0);
  expect([target.checkpointReadable, target.open()]).toEqual([false, false]);
  replace(target, 'up to 2', 3);
  expect([target.checkpointReadable, target.open()]).toEqual([true, true]);
});

it('a simulated disk opens again once a checkpoint has dropped the corrupt record', () => {
  const target = disk(1, 2, 3);
  target.flipBits(0);
  expect(target.open()).toBe(false);
  replace(target, 'up to 1', 2);
  expect([target.open(), target.records]).toEqual([true, [2, 3]]);
});

it('a simulated disk fails to open when a checkpoint retains a corrupt record as the last record', () => {
  const target = disk(7, 8, 1);
  target.flipBits(0.5);
  replace(target, 'checkpoint', 8, 100);
  expect([target.records, target.open()]).toEqual([[100, 8], false]);
});

it('a simulated disk without records does not mistake a corrupt checkpoint for a torn write', () => {
  const target = disk(1);
  replace(target, 'up to 1', 2);
  target.flipBits(1);
  expect(target.open()).toBe(false);
});

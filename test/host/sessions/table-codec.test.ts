import { expect, it } from 'vitest';
import { joinBytes } from '../../../src/core/bytes.ts';
import { SnapshotReader } from '../../../src/host/sessions/snapshot-reader.ts';
import { encodeTable, readTable } from '../../../src/host/sessions/table-codec.ts';
import { newSession, SessionTable } from '../../../src/host/sessions/table.ts';
import { splitChunks } from './ledger.ts';

it("a session table's rules, limits, time and sessions survive a snapshot round trip", async () => {
  const table = new SessionTable();
  table.upgradeRules(2);
  Object.assign(table.time, {
    nowMs: 5000,
    cappedAtMs: 4000,
    refusedClock: { usedAtMs: 3000, aheadMs: -10, furthestMs: 20 },
  });
  const spare = { ...newSession(7, 'a', { usedAtMs: 4500, aheadMs: 30, furthestMs: 70 }), isEvictable: true };
  table.add(spare);
  const read = await readTable(new SnapshotReader(splitChunks(joinBytes([...encodeTable(table)]), 10)));
  expect([read.rules, read.limits, { ...read.time }, ...read.sessions()]).toEqual([
    ...[table.rules, table.limits, { ...table.time }],
    spare,
  ]);
});

it("bytes read from a snapshot do not retain the whole chunk's buffer", async () => {
  const reader = new SnapshotReader(splitChunks(new Uint8Array(10_000), 10_000));
  expect((await reader.bytes('a result', 2)).buffer.byteLength).toBe(2);
});

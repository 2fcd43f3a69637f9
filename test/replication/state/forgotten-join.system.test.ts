import { mkdtempSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { defineState, map } from '../../../src/entries/state.ts';
import { openMember } from '../../../src/entries/state/node.ts';
import { encodeRecord } from '../../../src/raft/leader-log/record-codec.ts';
import { wasStartedWithoutJoin } from '../../../src/replication/state/node/forgotten-join.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';

const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
const directory = mkdtempSync(join(tmpdir(), 'quorate-join-'));
const shared = { state: defineState({ orders: map() }, {}), group: 'shop', log: () => {} };
const member = await openMember({ ...shared, id: 'a', members: { a }, directory });
afterAll(async () => {
  await member.close();
  rmSync(directory, { recursive: true });
});

const itemOf = (record: Parameters<typeof encodeRecord>[1]) => ({
  type: 'record',
  record: encodeRecord('shop', record),
});
const identity = (admitted: boolean) => itemOf({ type: 'identity', identity: 'x', admitted, introduced: false });
const data = {
  voters: [
    { id: 'a', address: a },
    { id: 'c', address: null },
  ],
  outgoing: [],
  learners: [],
};
const configuration = itemOf({ type: 'configuration', index: 1, term: 0, data });
const waiting = [identity(false), configuration];

function mayDiscard(items: readonly object[], members: Record<string, string>): Promise<boolean> {
  const journal = { replay: ({ group }: { group: string }) => (group === 'shop' ? items : []) };
  return wasStartedWithoutJoin(journal as never, { ...shared, id: 'b', members });
}

it('the journal of a non-member that waits for admission may be discarded', async () => {
  expect(await mayDiscard(waiting, { b })).toBe(true);
});

it.each([
  ['was admitted', [...waiting, identity(true)]],
  ['has no identity', [configuration]],
  ['has a snapshot', [...waiting, { type: 'snapshot' }]],
  ['has an unreadable record', [...waiting, { type: 'record', record: {} }]],
])('the journal of a non-member is kept if it %s', async (_, items) => {
  expect(await mayDiscard(items, { a, b })).toBe(false);
});

it('checking whether a journal may be discarded leaves no connection to the cluster open', async () => {
  const connect = vi.spyOn(Socket.prototype, 'connect');
  onTestFinished(() => connect.mockRestore());
  await mayDiscard(waiting, { b });
  expect(new Set(connect.mock.contexts.map((socket) => (socket as Socket).writable))).toEqual(new Set([false]));
});

it('a non-member that waits for admission keeps its journal when it restarts without `join`', async () => {
  const own = { ...shared, id: 'b', directory: mkdtempSync(join(tmpdir(), 'quorate-join-')) };
  onTestFinished(() => rmSync(own.directory, { recursive: true }));
  await (await openMember({ ...own, members: { a, b } })).close();
  await using restarted = await openMember({ ...own, members: { b } });
  expect(restarted.node.status().addresses).toEqual({ a, b });
});

it('`join` does not discard a journal that holds data of another group', async () => {
  const own = { ...shared, id: 'b', directory: mkdtempSync(join(tmpdir(), 'quorate-join-')) };
  onTestFinished(() => rmSync(own.directory, { recursive: true }));
  const first = await openMember({ ...own, members: { a, b } });
  const records = [1, 2].map((index) => encodeRecord('other', { type: 'configuration', index, term: 0, data }));
  await first.journal.append(records).finally(() => first.close());
  await using joined = await openMember({ ...own, members: { b }, join: true });
  expect(await joined.journal.read('other', 1, 2)).toHaveLength(2);
});

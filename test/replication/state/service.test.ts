import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { StateService, TIME_OF_DAY } from '../../../src/replication/state/service.ts';

const bytes = Uint8Array.of(1);
const { signal } = new AbortController();

/** Sets up member a, whose release is too old for the data, and which has not yet learned that d is a member. */
function outdatedMember() {
  const refusal = () => new QuorateError('not-served', 'outdated');
  const peers = {
    id: 'a',
    all: [...'abc'],
    refresh: () => void peers.all.push('d'),
    reachable: (ids: string[]) => ids.slice(1),
    ask: vi.fn(async (id: string) => id),
  };
  const log = { read: vi.fn(), status: () => ({ addresses: { a: 'a:1' } }) };
  const node = { status: vi.fn(() => ({ id: 'a', leader: 'a' })), changeMembers: vi.fn(), transferLeadership: vi.fn() };
  const cluster = { node, serveBackup: vi.fn() };
  const onRequest = vi.fn(() => 'other');
  const service = new StateService({
    log,
    transport: {},
    clock: new VirtualClock(),
    peers,
    cluster,
    onRequest,
    machine: { time: { localTime: () => 7 } },
    versions: { refusalOfQuery: refusal, refusalOfCall: refusal, serving: [...'abc'] },
    dispatcher: { answer: () => 'dispatched' },
  } as never);
  const answer = (body: unknown, from = 'client', isInside = true) => service.answer(body, isInside, { from, signal });
  return { answer, peers, log, onRequest, ...cluster };
}

it('a member answers metadata requests, but hides member addresses on a client-only transport', () => {
  const { answer } = outdatedMember();
  expect([TIME_OF_DAY, 'members'].map((body) => answer(body))).toEqual([7, { a: 'a:1' }]);
  expect(answer('members', 'b', false)).toEqual({ a: null });
});

it("a member accepts proposed updates only from members, and only on the members' transport", () => {
  const { answer, onRequest } = outdatedMember();
  const body = { $propose: bytes };
  expect([answer(body, 'd'), answer(body, 'b', false)]).toEqual(['dispatched', 'other']);
  expect(onRequest).toHaveBeenCalledWith(body, signal);
  expect(() => answer(body)).toThrow('does not know client');
});

it('an outdated member forwards queries round-robin, unless they were already forwarded', async () => {
  const { answer } = outdatedMember();
  const body = { query: bytes };
  expect(await Promise.all([answer(body), answer(body), answer(body, 'b', false)])).toEqual([...'bcb']);
  await expect(answer(body, 'b')).rejects.toThrow('outdated');
});

it('an outdated member forwards a watch request to another member', async () => {
  const { answer, peers, log } = outdatedMember();
  const body = { $watch: bytes, digest: 'seen', round: 7 };
  await answer(body);
  expect(log.read).toHaveBeenCalledWith({ signal });
  expect(peers.ask).toHaveBeenCalledWith('b', { ...body, round: 0 }, expect.objectContaining({ timeoutMs: 40_000 }));
});

it("a member passes a request's abort signal to membership changes, leadership transfers and backups", async () => {
  const { answer, node, serveBackup } = outdatedMember();
  for (const $cluster of ['change', 'transfer', 'backup']) await answer({ $cluster, to: 'b', change: 1, step: 2 });
  expect(node.changeMembers).toHaveBeenCalledWith(1, { signal });
  expect(node.transferLeadership).toHaveBeenCalledWith('b', { signal });
  expect(serveBackup).toHaveBeenCalledWith(2, node, signal);
});

it('a follower rejects an admin request with `not-leader`, naming the leader', async () => {
  const { answer, node } = outdatedMember();
  node.status.mockReturnValue({ id: 'a', leader: 'c' });
  await expect(answer({ $cluster: 'backup' })).rejects.toMatchObject({ code: 'not-leader', leader: 'c' });
});

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { counter, defineState } from '../../../src/entries/state.ts';
import { DEFAULT_LIMITS } from '../../../src/host/sessions/limits.ts';
import { Caller } from '../../../src/replication/state/caller.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { ids, StateCluster } from './cluster.ts';

const adds = defineState({ adds: counter() }, { add: ({ adds }) => adds.add() }, { adds: ({ adds }) => adds.value });

/** Opens a client whose only member receives messages but never responds. */
function clientOfSilentMember(options: object = {}) {
  const cluster = new StateCluster<typeof adds>();
  const channel = cluster.network.transport('a').channel('raft/calls');
  channel.listen({ message: () => {} });
  return { cluster, client: cluster.client(adds, { members: ['a'], ...options }) };
}

describe('an unanswered query', () => {
  it('times out after `callTimeoutMs` when the member is silent', async () => {
    const { cluster, client } = clientOfSilentMember({ callTimeoutMs: 300 });
    expect(await cluster.rejection(client.state.adds())).toMatchObject({
      code: 'timeout',
      outcome: 'failed',
      message: expect.stringContaining('adds had no answer within 300 ms'),
    });
    expect(cluster.clock.now()).toBe(300);
  });

  it.each(['client', 'member'])('times out on a %s when the leader has lost its majority', async (who) => {
    const cluster = new StateCluster<typeof adds>();
    for (const id of ids) await cluster.open(id, adds, { callTimeoutMs: 300 });
    await cluster.until(() => cluster.leader !== undefined);
    const leader = cluster.leader!;
    const { id } = leader.transport;
    const { state } = who === 'member' ? leader : cluster.client(adds, { members: [id], callTimeoutMs: 300 });
    for (const other of ids) if (other !== id) cluster.network.disconnect(id, other);
    const began = cluster.clock.now();
    expect(await cluster.rejection(state.adds())).toMatchObject({ code: 'timeout' });
    expect(cluster.clock.now() - began).toBeLessThanOrEqual(310);
  });

  it('rejects as soon as its signal aborts', async () => {
    const { cluster, client } = clientOfSilentMember();
    const given = new AbortController();
    cluster.clock.after(50, () => given.abort(new Error('enough')));
    await expect(cluster.settled(client.with({ signal: given.signal }).adds())).rejects.toThrow('enough');
    expect(cluster.clock.now()).toBe(50);
  });

  it('rejects immediately if the client closes during a backoff', async () => {
    const cluster = new StateCluster<typeof adds>();
    const client = cluster.client(adds);
    const asked = client.with({ signal: new AbortController().signal }).adds();
    cluster.clock.after(5000, () => void client.close());
    expect(await cluster.rejection(asked)).toMatchObject({ code: 'closed' });
    expect(cluster.clock.now()).toBe(5000);
  });
});

describe('Caller', () => {
  function start() {
    const time = new VirtualTime();
    const route = {
      propose: vi.fn(),
      ask: vi.fn<(...args: unknown[]) => Promise<unknown>>(),
      news: () => new AbortController().signal,
    };
    const caller = new Caller({
      definition: adds,
      route: route as never,
      clock: time.clock,
      random: () => 0.5,
      callTimeoutMs: 1000,
      reporter: new Reporter({}),
      reporting: {},
    });
    onTestFinished(() => caller.close());
    return { time, route, caller, state: caller.calls<typeof adds>() };
  }

  it('does not retry a command whose session expired after an attempt with an unknown outcome', async () => {
    const { time, route, state } = start();
    route.propose
      .mockResolvedValueOnce({ type: 'opened', session: 1, used: false, limits: DEFAULT_LIMITS, rules: 2 })
      .mockRejectedValueOnce(new QuorateError('timeout', 'late', { outcome: 'unknown' }))
      .mockResolvedValueOnce({ type: 'refused', code: 'session-expired' });
    expect(await time.rejection(state.add())).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
    expect(route.propose).toHaveBeenCalledTimes(3);
  });

  it('stops redirecting a query to new leaders once an attempt has an unknown outcome', async () => {
    const { time, route, state } = start();
    for (const outcome of ['failed', 'unknown'] as const)
      route.ask.mockRejectedValueOnce(new QuorateError('not-leader', 'replaced', { outcome }));
    route.ask.mockResolvedValue({ value: 7 });
    expect(await time.settled(state.adds())).toBe(7);
    expect(route.ask.mock.calls.map(([, , , follows]) => follows)).toEqual([true, true, false]);
  });

  it('rejects all pending queries on close', async () => {
    const { route, caller, state } = start();
    route.ask.mockReturnValue(new Promise(() => {}));
    const calls = Promise.allSettled([state.adds(), state.adds(), state.adds()]);
    await caller.close();
    expect(await calls).toMatchObject(Array(3).fill({ reason: { code: 'closed', outcome: 'failed' } }));
  });
});

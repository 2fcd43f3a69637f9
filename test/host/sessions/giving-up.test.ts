import type { EventEmitter } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { OverloadedError, type Codec } from '../../../src/entries/core.ts';
import { openRequests, type CommittedCommand } from '../../../src/entries/host.ts';
import { openSession, withSessions, type Proposer } from '../../../src/entries/host/sessions.ts';
import { PROTOCOLS, startCluster } from './session-cluster.ts';

/** A cluster whose members record the first byte of each command, and check it with `check`. */
async function recording(check: (byte: number, id: string) => void, options = {}) {
  const applied: Record<string, number[]> = {};
  const machine = (id: string) => {
    const bytes: number[] = (applied[id] = []);
    const apply = (commands: readonly CommittedCommand[]) => commands.map(({ data }) => bytes.push(data[0]!));
    return withSessions({ apply, checkCommand: (command) => check(command[0]!, id) });
  };
  return { applied, ...(await startCluster({ machine, ...options })) };
}

function rejectZero(byte: number): void {
  if (byte === 0) throw new Error('the amount must be positive');
}

/** A proposer that loses the answer to the first attempt of the first command. */
function losingFirstAnswer(route: Proposer, onLoss: () => void, isApplied: boolean): Proposer {
  let calls = 0;
  return {
    async propose(command) {
      if (++calls !== 2) return route.propose(command); // the first call opens the session
      if (isApplied) await route.propose(command);
      onLoss();
      throw new OverloadedError('a test', 1, { outcome: 'unknown' });
    },
  };
}

describe('a remote session whose command `checkCommand` rejects', () => {
  it.each(PROTOCOLS)('fails that command, and applies the others once and in order on %s', async (_, Node) => {
    const { clock, settle, connect, applied, reported } = await recording(rejectZero, { Node });
    const session = await settle(openSession(connect().route, { clock, maxOutstanding: 1 }));
    const results = await settle(
      Promise.allSettled([1, 0, 2, 0, 3].map((byte) => session.propose(Uint8Array.of(byte)))),
    );
    const message = expect.not.stringContaining('amount');
    const rejected = { reason: { code: 'command-rejected', outcome: 'failed', message } };
    expect(results).toMatchObject([{ value: 1 }, rejected, { value: 2 }, rejected, { value: 3 }]);
    expect(reported).toEqual(Array(2).fill(new Error('the amount must be positive')));
    await clock.run(500);
    expect(Object.values(applied)).toEqual(Array(3).fill([1, 2, 3]));
  });

  it('fails the command if the check throws a string', async () => {
    const { clock, settle, connect } = await recording(() => {
      throw 'no' as unknown as Error;
    });
    const session = await settle(openSession(connect().route, { clock }));
    await expect(settle(session.propose(Uint8Array.of(1)))).rejects.toMatchObject({ code: 'command-rejected' });
  });

  it.each([
    ['reports an unknown outcome if an earlier attempt is unanswered', false, { reason: { outcome: 'unknown' } }],
    ['gets the cached result if an earlier attempt was applied', true, { value: 1 }],
  ])('%s', async (_, isApplied, expected) => {
    let isRejecting = false;
    const { clock, settle, connect } = await recording(() => rejectZero(isRejecting ? 0 : 1));
    const proposer = losingFirstAnswer(connect().route, () => (isRejecting = true), isApplied);
    const session = await settle(openSession(proposer, { clock }));
    expect(await settle(Promise.allSettled([session.propose(Uint8Array.of(1))]))).toMatchObject([expected]);
  });

  it('retries if the check throws a temporary error', async () => {
    const check = vi.fn().mockImplementationOnce(() => {
      throw new OverloadedError('orders', 1);
    });
    const { clock, settle, connect } = await recording(check);
    const session = await settle(openSession(connect().route, { clock }));
    expect(await settle(session.propose(Uint8Array.of(1)))).toBe(1);
  });
});

it('a remote session retries a server error that does not come from `checkCommand`', async () => {
  let failures = 0;
  const { clock, settle, connect, applied } = await recording(rejectZero, {
    wrap: (log: Proposer & { status(): unknown }) => ({
      status: () => log.status(),
      async propose(command: Uint8Array) {
        const answer = await log.propose(command);
        if (answer.type === 'result' && ++failures < 10) throw new Error('the audit log is down');
        return answer;
      },
    }),
  });
  const session = await settle(openSession(connect().route, { clock }));
  expect(await settle(session.propose(Uint8Array.of(7)))).toBe(1);
  expect(applied['a']).toEqual([7]);
});

it.each([
  ['gives up with an unknown outcome', new Map(), { reason: { code: 'internal', outcome: 'unknown' } }],
  ['gets the cached result if that can be encoded', 'cached', { value: 'cached' }],
])('a session whose result the transport cannot encode %s', async (_, decoded, expected) => {
  const resultCodec: Codec = { encode: () => Uint8Array.of(1), decode: () => decoded };
  const apply = vi.fn((commands: readonly unknown[]) => commands.map(() => new Map()));
  const machine = () => withSessions({ apply }, { resultCodec });
  const { clock, settle, connect } = await startCluster({ machine, ids: ['a'] });
  const session = await settle(openSession(connect().route, { clock }));
  expect(await settle(Promise.allSettled([session.propose(Uint8Array.of(1))]))).toMatchObject([expected]);
  expect(apply).toHaveBeenCalledOnce();
});

describe('a session gives up', () => {
  it('on a command that is too large, and continues with the next', async () => {
    const { clock, settle, connect } = await recording(() => {});
    const session = await settle(openSession(connect().route, { clock }));
    const tooLarge = session.propose(new Uint8Array(40 * 1024 ** 2));
    await expect(settle(tooLarge)).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
    expect(await settle(session.propose(Uint8Array.of(1)))).toBe(1);
  });

  it('on members whose state machine has no sessions', async () => {
    const machine = () => ({ apply: (commands: readonly unknown[]) => commands.map(() => 1) }) as never;
    const { clock, settle, connect } = await startCluster({ machine });
    await expect(settle(openSession(connect().route, { clock }))).rejects.toMatchObject({ code: 'malformed' });
  });

  it.each(['requests', 'transport'] as const)("once the client's %s is closed", async (part) => {
    const { clock, settle, connect } = await recording(() => {});
    const client = connect();
    const session = await settle(openSession(client.route, { clock }));
    await client[part].close();
    await expect(settle(session.propose(Uint8Array.of(1)))).rejects.toMatchObject({ code: 'closed' });
  });

  it.each(PROTOCOLS)('on a local %s node that has failed', async (_, Node) => {
    const apply = (): never => {
      throw new Error('broken');
    };
    const { clock, settle, servers } = await startCluster({ machine: () => withSessions({ apply }), Node, ids: ['a'] });
    (servers[0]!.node as unknown as EventEmitter).on('failed', () => {});
    const session = await settle(openSession(servers[0]!.node, { clock }));
    await expect(settle(session.propose(Uint8Array.of(1)))).rejects.toMatchObject({ outcome: 'unknown' });
  });
});

it('a route tries again after its first request was refused by a local limit', async () => {
  const { clock, network, settle, connect } = await recording(() => {});
  const handler = () => new Promise((resolve) => clock.after(1000, () => resolve(null)));
  openRequests(network.transport('reports').channel('clients'), { clock, handler });
  const { requests, route } = connect({ maxPending: 3 });
  await clock.run(10);
  for (let count = 0; count < 3; count++) void requests.request('reports', count);
  const session = await settle(openSession(route, { clock }));
  expect(await settle(session.propose(Uint8Array.of(1)))).toBe(1);
});

it('a session on a follower that forwards gives up on a command that only the leader rejects', async () => {
  let leader: string | null = null;
  const check = (byte: number, id: string): void => rejectZero(id === leader ? byte : 1);
  const { clock, settle, servers } = await recording(check, { forwardProposals: true });
  leader = servers[0]!.node.status().leader;
  const session = await settle(openSession(servers.find(({ id }) => id !== leader)!.node, { clock }));
  const results = await settle(Promise.allSettled([0, 1].map((byte) => session.propose(Uint8Array.of(byte)))));
  expect(results).toMatchObject([{ reason: { code: 'command-rejected', outcome: 'failed' } }, { value: 1 }]);
});

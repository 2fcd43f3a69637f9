import { describe, expect, it } from 'vitest';
import type { QuorateError } from '../../../src/entries/core.ts';
import { NotLeaderError } from '../../../src/entries/host.ts';
import { defineState, openClient } from '../../../src/entries/state.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { ids, loggingCalls, StateCluster } from './cluster.ts';
import { store } from './replica-setup.ts';

describe('the members of a state', () => {
  it('each serve commands and queries, whether leader or follower', async () => {
    const cluster = await StateCluster.start(store);
    for (const [i, id] of ids.entries()) await cluster.settled(cluster.replicas.get(id)!.state.put(id, i));
    for (const replica of cluster.replicas.values()) {
      expect(await cluster.settled(Promise.all(ids.map((id) => replica.state.get(id))))).toEqual([0, 1, 2]);
    }
  });

  it('reject with the code and outcome of the error that a command throws', async () => {
    const cluster = await StateCluster.start(store);
    for (const replica of cluster.replicas.values()) {
      await expect(cluster.settled(replica.state.refuse())).rejects.toMatchObject({
        code: 'refused',
        outcome: 'failed',
      });
    }
  });

  describe.each(['command', 'query'] as const)('an error thrown by a %s', (name) => {
    let runs = 0;
    const fail = (_: unknown, code: string): never => {
      runs++;
      throw Object.assign(new Error('of the function'), { code });
    };
    const failing = defineState({}, { command: fail }, { query: fail });

    it.each(['timeout', 'session-expired', 'overloaded'])(
      "reaches the caller without retries, even if its code is the library's own %s",
      async (code) => {
        const cluster = await StateCluster.start(failing);
        runs = 0;
        const call = cluster.settled(cluster.client(failing).state[name](code));
        await expect(call).rejects.toMatchObject({ code, message: 'of the function' });
        expect(runs).toBeLessThanOrEqual(ids.length);
      },
    );

    it("includes the caller's stack", async () => {
      const cluster = await StateCluster.start(failing);
      const programOfUser = async (): Promise<unknown> => await cluster.client(failing).state[name]('refused');
      const error = await cluster.settled(programOfUser().catch((thrown: unknown) => thrown));
      expect((error as Error).stack).toContain('programOfUser');
    });
  });

  it('restore from a snapshot plus the log entries after it', async () => {
    const cluster = await StateCluster.start(store);
    const client = cluster.client(store);
    await cluster.settled(client.state.put('a', 1));
    await cluster.settled(cluster.replicas.get('a')!.node.snapshot());
    await cluster.settled(client.state.put('b', 2));
    await cluster.crash('a');
    const again = await cluster.open('a', store);
    expect(await cluster.settled(Promise.all([again.state.get('a'), again.state.get('b')]))).toEqual([1, 2]);
  });

  it("serve `reads: 'local'` queries without a majority", async () => {
    const cluster = await StateCluster.start(store);
    await cluster.settled(cluster.replicas.get('a')!.state.put('k', 1));
    await cluster.clock.run(1000);
    await cluster.crash('b');
    await cluster.crash('c');
    expect(await cluster.settled(cluster.replicas.get('a')!.with({ reads: 'local' }).get('k'))).toBe(1);
  });
});

describe('members that also serve a second network', () => {
  it("serve that network's clients across a leader crash", async () => {
    const cluster = await StateCluster.start(store);
    const { clock } = cluster;
    const outside = new MemoryNetwork({ clock });
    for (const [id, replica] of cluster.replicas) replica.serve(outside.transport(id));
    const client = openClient({ transport: outside.transport('browser'), members: ['a'], state: store, clock });
    await cluster.settled(client.state.put('k', 1));
    await cluster.crash(cluster.leader!.node.status().id);
    expect(await cluster.settled(client.state.get('k'))).toBe(1);
    expect(client.status().members).toEqual(ids);
  });
});

describe('a client of a state', () => {
  it.each(ids)('has no `knownLeader` until a command succeeds (first member contacted: %s)', async (first) => {
    const cluster = await StateCluster.start(store);
    const client = cluster.client(store, { members: [first] });
    expect(client.status().knownLeader).toBeNull();
    await cluster.settled(client.state.get('k'));
    expect(client.status().knownLeader).toBeNull();
    await cluster.settled(client.state.put('k', 1));
    await cluster.settled(client.state.get('k'));
    expect(client.status().knownLeader).toBe(cluster.leader!.transport.id);
  });

  it('does not mistake a member that serves local reads for the leader after a crash', async () => {
    const cluster = await StateCluster.start(store);
    const client = cluster.client(store);
    await cluster.settled(client.state.put('k', 1));
    await cluster.crash(client.status().leader);
    await cluster.settled(client.with({ reads: 'local' }).get('k'));
    expect(client.status().knownLeader).toBeNull();
    await cluster.settled(client.state.put('k', 2));
    expect(client.status().knownLeader).toBe(cluster.leader!.transport.id);
  });

  it("includes the last attempt's failure in its timeout error", async () => {
    const cluster = new StateCluster<typeof store>();
    const client = cluster.client(store, { callTimeoutMs: 5000 });
    const calls: Promise<unknown>[] = [client.state.put('k', 1), client.state.get('k')];
    for (const call of calls) {
      await expect(cluster.settled(call)).rejects.toMatchObject({
        code: 'timeout',
        outcome: 'failed',
        message: expect.stringMatching(/had no answer within 5000 ms.*cannot be reached now/),
      });
    }
  });

  it.each(['newCommand', 'newQuery'] as const)(
    'includes the call site in the stack of an `unknown-function` error: %s',
    async (name) => {
      const newer = defineState({}, { newCommand() {} }, { newQuery() {} });
      const cluster = await StateCluster.start(store as unknown as typeof newer);
      const client = cluster.client(newer);
      async function programOfUser(): Promise<void> {
        await client.state[name]();
      }
      const refused = programOfUser().catch((error: unknown) => error);
      const { code, stack } = (await cluster.settled(refused)) as QuorateError;
      expect(code).toBe('unknown-function');
      expect(stack).toMatch(/^RequestError: this member has no function new[^]+programOfUser/);
    },
  );

  it('rejects a call on abort, and all pending calls on close', async () => {
    const cluster = new StateCluster<typeof store>();
    const client = cluster.client(store);
    const given = new AbortController();
    const calls: Promise<unknown>[] = [
      client.with({ signal: given.signal }).put('k', 1),
      client.with({ signal: given.signal }).get('k'),
    ];
    await cluster.clock.run(100);
    given.abort(new Error('enough'));
    for (const call of calls) await expect(cluster.settled(call)).rejects.toThrow('enough');
    const open: Promise<unknown>[] = [client.state.put('k', 1), client.state.get('k')];
    await cluster.clock.run(100);
    const closed = client.close();
    for (const call of open) await expect(cluster.settled(call)).rejects.toMatchObject({ code: 'closed' });
    await cluster.settled(closed);
    await expect(client.state.get('k')).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('a rolling upgrade of a log of calls', () => {
  const newer = defineState(
    store.collections,
    { ...store.commands, sum: ({ adds, values }) => adds.value + values.size },
    store.queries,
  );

  it('makes a new command available once all members have it', async () => {
    const cluster = await StateCluster.start(loggingCalls(store as unknown as typeof newer));
    const client = cluster.client(newer);
    await cluster.settled(client.state.add());
    for (const id of ids) {
      await cluster.crash(id);
      const refused = client.state.sum().catch((error: unknown) => error);
      expect(await cluster.settled(refused)).toMatchObject({ outcome: 'failed' });
      await cluster.open(id, loggingCalls(newer));
      await cluster.clock.run(3000);
    }
    expect(await cluster.settled(client.state.sum())).toBe(1);
  });

  it('does not wait for a removed member to gain a new command', async () => {
    catchWarnings();
    const cluster = await StateCluster.start(loggingCalls(store as unknown as typeof newer));
    await cluster.clock.run(3000);
    const gone = ids.find((id) => id !== cluster.leader!.node.status().id)!;
    await cluster.settled(cluster.leader!.node.changeMembers({ type: 'remove', member: gone }));
    await cluster.clock.run(3000);
    const replica = cluster.leader!;
    expect(replica.node.status().members).toHaveLength(2);
    for (const id of ids.filter((one) => one !== gone)) {
      await cluster.crash(id);
      await cluster.open(id, loggingCalls(newer));
      await cluster.clock.run(3000);
    }
    expect(await cluster.settled(cluster.leader!.state.sum())).toBe(0);
  });
});

describe('member hooks', () => {
  it("`ask()` from a client or member reaches the leader's `onRequest`", async () => {
    const cluster = new StateCluster<typeof store>();
    for (const id of ids) {
      const onRequest = (body: unknown): string => {
        const { leader } = cluster.replicas.get(id)!.node.status();
        if (leader !== id) throw new NotLeaderError(leader);
        return `${id} got ${String(body)}`;
      };
      await cluster.open(id, store, { onRequest });
    }
    await cluster.until(() => cluster.leader !== undefined);
    const leader = cluster.leader!.node.status().id;
    for (const asking of [cluster.client(store), ...cluster.replicas.values()]) {
      let answer: unknown;
      for (let attempt = 0; attempt < 5 && answer === undefined; attempt++) {
        answer = await cluster.settled(asking.ask('this').catch(() => undefined));
      }
      expect(answer).toBe(`${leader} got this`);
    }
  });

  it('`onApplied` sees the local state after each apply, until unsubscribed', async () => {
    const cluster = await StateCluster.start(store);
    const [member] = cluster.replicas.values();
    const seen: unknown[] = [];
    const end = member!.onApplied(() => void seen.push(member!.local.adds()));
    await cluster.settled(member!.state.add());
    await cluster.until(() => member!.local.adds() === 1);
    end();
    const before = seen.length;
    await cluster.settled(member!.state.add());
    await cluster.until(() => member!.local.adds() === 2);
    expect(seen.at(-1)).toBe(1);
    expect(seen).toHaveLength(before);
  });
});

it('a query on a lagging follower sees an already acknowledged command', async () => {
  const { cluster, late } = await StateCluster.startWithLateFollower(store);
  const client = cluster.client(store, { members: [late.transport.id] });
  await cluster.settled(client.state.adds());
  const readers = [
    () => late.state.adds(),
    () => client.state.adds(),
    async () => (await late.watch('adds').next()).value,
  ];
  const seen = [];
  for (const read of readers) seen.push(await cluster.settled(cluster.leader!.state.add().then(read)));
  expect(seen).toEqual([1, 2, 3]);
});

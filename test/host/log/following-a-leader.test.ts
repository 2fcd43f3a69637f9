import { describe, expect, it, onTestFinished } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { CookieSessions, HealthGate, OutlierEjection, retrying } from '../../../src/entries/balancer/layers.ts';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { isTemporary, type Clock, type QuorateError, type Transport } from '../../../src/entries/core.ts';
import { openRequests, type Requests } from '../../../src/entries/host.ts';
import { LeaderRoute, openSession, serveClients, withSessions } from '../../../src/entries/host/sessions.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { NotLeaderError, RaftNode, type AnyStateMachine, type LogNode } from '../../../src/entries/raft.ts';
import { Failover, Retry, RetryBudget } from '../../../src/entries/resilience.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { seedsFor } from '../../support/budget.ts';

const IDS = ['a', 'b', 'c'];
const members = { a: null, b: null, c: null };

type Propose = (command: Uint8Array) => Promise<unknown>;
interface Member {
  readonly node: LogNode;
  readonly transport: Transport;
  readonly applied: string[];
}
interface Client {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly requests: Requests;
  /** Returns any member that runs. */
  readonly anyNode: () => LogNode;
}

/** Retries for at least ten seconds, with a budget that lets every call wait for the election. */
function electionRetry(clock: Clock): Retry {
  const budget = new RetryBudget({ ratio: 40, windowMs: 30_000, now: () => clock.now() });
  return new Retry({ maxAttempts: 40, maxBackoffMs: 500, budget, isRetryable: isTemporary, clock });
}

const clients = {
  forwarding({ clock, anyNode }: Client): Propose {
    const retry = electionRetry(clock);
    return (command) => retry.run(() => anyNode().propose(command));
  },
  failover({ clock, requests }: Client): Propose {
    const retry = electionRetry(clock);
    const failover = new Failover({ targets: IDS, breaker: { maxOpenMs: 500, clock } });
    return (command) => retry.run(() => failover.run((id) => requests.request(id, command)));
  },
  balancer({ clock, requests }: Client): Propose {
    const cluster = new RoundRobin(IDS);
    const budget = new RetryBudget({ ratio: 50, windowMs: 30_000, now: () => clock.now() });
    const options = { maxAttempts: 50, backoffMs: 100, maxBackoffMs: 500, budget, clock };
    return (command) => retrying(cluster, (id, { signal }) => requests.request(id, command, { signal }), options);
  },
  session({ clock, transport, requests }: Client): Propose {
    const route = new LeaderRoute({ transport, requests, members: IDS });
    const session = openSession(route, { callTimeoutMs: 30_000, clock });
    return async (command) => (await session).propose(command);
  },
};

/** Writes 20 commands a second, while leaders are killed, restarted and, on Raft, asked to hand over. */
async function writeThroughElections(protocol: string, kind: keyof typeof clients, seed: number) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs: 5, codec: messagePackCodec() });
  const journals = new Map(IDS.map((id) => [id, new MemoryJournal()]));
  const running = new Map<string, Member>();
  async function start(id: string): Promise<void> {
    const applied: string[] = [];
    const plain: AnyStateMachine = { apply: (commands) => commands.map(({ data }) => applied.push(data.join())) };
    const stateMachine: AnyStateMachine = kind === 'session' ? withSessions(plain) : plain;
    const transport = network.transport(id);
    const options = { transport, journal: journals.get(id)!, stateMachine, members, clock, seed };
    const node = await (protocol === 'Raft'
      ? RaftNode.open({ ...options, forwardProposals: kind === 'forwarding' })
      : MultiPaxosNode.open(options));
    onTestFinished(() => node.close());
    serveClients(openRequests(transport.channel('clients'), { clock }), node);
    running.set(id, { node, transport, applied });
  }
  for (const id of IDS) await start(id);
  const transport = network.transport('client');
  const requests = openRequests(transport.channel('clients'), { clock });
  let count = 0;
  const anyNode = () => [...running.values()][count % running.size]!.node;
  const propose = clients[kind]({ clock, transport, requests, anyNode });
  const [acknowledged, errors]: [string[], QuorateError[]] = [[], []];
  async function writeFor(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 50) {
      await clock.run(43);
      const command = Uint8Array.of(++count >> 8, count);
      propose(command).then(
        () => acknowledged.push(command.join()),
        (error: QuorateError) => errors.push(error),
      );
      await clock.run(7); // the command is under way when the next fault comes
    }
  }
  const leader = () => [...running].find(([id, { node }]) => node.status().leader === id)!;
  for (let round = 0; round < 3; round++) {
    await writeFor(6000);
    const [id, killed] = leader();
    running.delete(id);
    await Promise.all([killed.node.close(), killed.transport.close()]);
    await writeFor(round === 0 ? 40_000 : 8000);
    await start(id);
    await writeFor(500);
    const { node } = leader()[1];
    if (node instanceof RaftNode) void node.transferLeadership(id).catch(() => {});
  }
  await writeFor(2000);
  await clock.run(40_000);
  return { count, acknowledged, errors, applied: leader()[1].applied };
}

describe.each(seedsFor(1, 10))('with seed %i', (seed) => {
  it.each([
    ['Raft', 'forwarding'],
    ['Raft', 'failover'],
    ['Raft', 'balancer'],
    ['Raft', 'session'],
    ['Multi-Paxos', 'balancer'],
    ['Multi-Paxos', 'failover'],
    ['Multi-Paxos', 'session'],
  ] as const)('a client of %s with %s lasts through elections', async (protocol, kind) => {
    const { count, acknowledged, errors, applied } = await writeThroughElections(protocol, kind, seed);
    expect(acknowledged.length + errors.length).toBe(count);
    const stored = new Set(applied);
    expect(stored.size).toBe(applied.length);
    expect(acknowledged.filter((command) => !stored.has(command))).toEqual([]);
    // Only a session can repeat a command that a leader took with it.
    expect(errors.filter(({ outcome }) => kind === 'session' || outcome === 'failed')).toEqual([]);
    expect(errors.length).toBeLessThan(count / 10);
  });
});

describe('a member that has answered `not-leader` for long', () => {
  const answer = (leader: string) => (id: string) => {
    if (id !== leader) throw new NotLeaderError(leader);
    return id;
  };

  it('gets calls from `Failover` as soon as it leads', async () => {
    const failover = new Failover({ targets: IDS, breaker: { clock: new VirtualClock() } });
    for (let call = 0; call < 100; call++) await failover.run(answer('c'));
    expect(await failover.run(answer('a'))).toBe('a');
  });

  it('costs `retrying` neither attempts nor budget under the default limits', async () => {
    const balancer = new RoundRobin([...'abcde']);
    for (let call = 0; call < 200; call++) expect(await retrying(balancer, answer('e'), { backoffMs: 0 })).toBe('e');
  });

  it('ends `retrying` after one round if no member leads, and counts against a limit that the user has set', async () => {
    const asked: string[] = [];
    const send = (id: string) => (asked.push(id), answer('z')(id));
    await expect(retrying(new RoundRobin([...'abcde']), send, { backoffMs: 0 })).rejects.toThrow(NotLeaderError);
    await expect(retrying(new RoundRobin([...'vwxy']), send, { backoffMs: 0, maxAttempts: 2 })).rejects.toThrow();
    expect(asked.join('')).toBe('abcdevw');
  });

  it('uses up the default budget of `retrying` when the only untried member is down', async () => {
    const balancer = new HealthGate(new RoundRobin());
    for (const id of IDS) balancer.add(id);
    balancer.setHealthy('c', false);
    const [asked, clock] = [[] as string[], new VirtualClock()];
    const send = (id: string) => (asked.push(id), answer('c')(id));
    await Promise.allSettled(Array.from({ length: 1000 }, () => retrying(balancer, send, { clock, maxAttempts: 10 })));
    expect(asked.length).toBe(2 * 1000 + 100 + 1000 / 5); // one round each, and the budget's retries
  });

  it('is passed over by `retrying` on cookie sessions', async () => {
    const sessions = new CookieSessions(new RoundRobin(IDS), { name: 'server' });
    expect(await retrying(sessions, { headers: {} }, answer('c'))).toBe('c');
  });

  it('is not ejected from a balancer by `retrying`', async () => {
    const balancer = new OutlierEjection(new RoundRobin());
    for (const id of IDS) balancer.add(id);
    const budget = new RetryBudget({ ratio: 3 });
    for (let call = 0; call < 30; call++) await retrying(balancer, answer('c'), { budget, backoffMs: 0 });
    expect(new Set(IDS.map(() => balancer.pick().node))).toEqual(new Set(IDS));
  });
});

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { isQuorateError, seededRandom } from 'quorate/core';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { VirtualClock } from 'quorate/testing';
import { PaxosHost } from '../../../examples/core-host/paxos-host.ts';
import { RaftHost } from '../../../examples/core-host/raft-host.ts';
import { seedsFor } from '../../support/budget.ts';
import { StressNetwork, type NetworkConditions } from '../network.ts';
import { LOSSLESS } from './scenarios.ts';
import { CORES } from './subjects.ts';

it.each(['main', 'disk', 'host', 'raft-host', 'paxos-host'])(
  'the guide shows the %s.ts that these tests run',
  (name) => {
    const code = readFileSync(`examples/core-host/${name}.ts`, 'utf8');
    expect(readFileSync('docs/guide/hosting-a-core.md', 'utf8')).toContain(`\`\`\`ts\n${code}\`\`\`\n`);
  },
);

describe.each(CORES)('%s at two fifths of the capacity', (_, { it, open }) => {
  it.each(Object.entries(LOSSLESS))('of %s commits all, and sends each byte about once', async (_, network) => {
    await using cluster = await open(network);
    const { committed, copies } = await cluster.run({ bytes: 1e6, everyMs: 1000 }, 12_000);
    expect(committed).toBe(12);
    expect(copies).toBeLessThanOrEqual(1.2);
  });
});

/** Servers that keep the list of their commands. Their disks take 3 ms, and lose the writes in progress in a crash. */
function servers(open: typeof RaftHost.open | typeof PaxosHost.open, conditions: NetworkConditions, seed = 1) {
  const clock = new VirtualClock();
  const network = new StressNetwork(clock, conditions, seed);
  const disks = new Map<string, MemoryStore>();
  const running = new Map<string, { host: RaftHost | PaxosHost; list: number[]; isUp: boolean }>();
  const [errors, addresses]: [string[], string[]] = [[], []];
  async function start(id: string, members = ['a', 'b', 'c']): Promise<void> {
    const journal = new MemoryJournal({ store: disks.get(id) ?? disks.set(id, new MemoryStore()).get(id)! });
    const server = { list: [] as number[], isUp: true };
    delayWrites(journal, clock, () => server.isUp);
    const application = {
      apply: (commands: Uint8Array[]) => commands.map((data) => server.list.push(Number(Buffer.from(data)))),
      snapshot: () => Buffer.from(JSON.stringify(server.list)),
      restore: (data: Uint8Array) => void (server.list = JSON.parse(Buffer.from(data).toString())),
    };
    const tuning = { seed, trailingEntries: 3, maxTrailingEntries: 3, logMemoryBytes: 200, electionTimeoutMs: 300 };
    const onError = (error: unknown) => errors.push(isQuorateError(error) ? error.code : String(error));
    const transport = network.connect(id);
    transport.setAddress = (member, address) => void addresses.push(`${member} at ${address}`);
    const parts = { transport, journal, clock, application, onError };
    const [host] = await Promise.all([open({ ...parts, members, snapshotEveryEntries: 25, tuning }), clock.run(10)]);
    running.set(id, Object.assign(server, { host }));
  }
  function crash(id: string): void {
    running.get(id)!.isUp = false;
    running.get(id)!.host.close();
    running.delete(id);
  }
  const leader = () => [...running].find(([id, { host }]) => host.leader === id)?.[1].host;
  return { clock, network, disks, running, errors, addresses, start, crash, leader };
}

/** Delays appends and checkpoints alike, so that they keep their order. */
function delayWrites(journal: MemoryJournal, clock: VirtualClock, isUp: () => boolean): void {
  for (const method of ['append', 'checkpoint'] as const) {
    const write = journal[method].bind(journal) as (...args: unknown[]) => Promise<void>;
    journal[method] = (...args: unknown[]) =>
      new Promise<void>((resolve) => clock.after(3, () => void (isUp() && resolve(write(...args)))));
  }
}

describe.each([
  ['Raft', RaftHost.open],
  ['Multi-Paxos', PaxosHost.open],
] as const)("the guide's host of %s", (_, open) => {
  it.each(seedsFor(6, 100))('loses no command and serves no stale read through crashes, seed %i', async (seed) => {
    const conditions = { jitterMs: 20, loss: 0.02, redelivery: 0.01, maxMessageBytes: 2048 };
    const { clock, network, running, errors, start, crash, leader } = servers(open, conditions, seed);
    const random = seededRandom(seed);
    const pick = () => 'abc'[Math.floor(3 * random())]!;
    const [acknowledged, stale] = [new Map<number, number>(), [] as number[]];
    for (const id of 'abc') await start(id);
    for (let command = 0; command < 1500; command++) {
      const proposed = leader()?.propose(Buffer.from(`${command}`));
      proposed?.then((length) => acknowledged.set(length as number, command)).catch(() => {});
      const [reader, least] = [running.get(pick()), Math.max(0, ...acknowledged.keys())];
      reader?.host.read().then(
        () => reader.list.length < least && stale.push(command),
        () => {},
      );
      const [id, fault] = [pick(), random()];
      if (fault < 0.005 && running.has(id)) crash(id);
      else if (fault < 0.03 && !running.has(id)) await start(id);
      else if (fault > 0.995) network.cuts.add(`${id}>${pick()}`);
      else if (fault > 0.98) network.cuts.clear();
      await clock.run(20);
    }
    network.cuts.clear();
    for (const id of [...running.keys()]) crash(id);
    for (const id of 'abc') await start(id);
    await clock.run(30_000);
    const [list, ...others] = [...running.values()].map((server) => server.list);
    expect([others, stale]).toEqual([[list, list], []]);
    expect([...acknowledged].filter(([length, command]) => list![length - 1] !== command)).toEqual([]);
    expect(acknowledged.size).toBeGreaterThan(200);
    expect(errors.filter((error) => !/^(checkpoint-under-way|timeout|closed)$|snapshot/.test(error))).toEqual([]);
  });

  it('adds a server that starts without members, and gives it a snapshot', async () => {
    const { clock, running, start, leader } = servers(open, {});
    await start('a', ['a']);
    await clock.run(1000);
    const proposed = Array.from({ length: 40 }, (_, i) => leader()!.propose(Buffer.from(`${i}`)));
    await Promise.all([...proposed, clock.run(500)]);
    await start('b', []);
    const change = leader()!.changeMembers({ type: 'add', member: { id: 'b', address: null }, as: 'voter' });
    await Promise.all([change, clock.run(3000)]);
    expect(running.get('b')!.list).toHaveLength(40);
  });

  it('takes another membership change after a new server has not answered', async () => {
    const { clock, start, leader } = servers(open, {});
    await start('a', ['a']);
    await clock.run(1000);
    const add = leader()!.changeMembers({ type: 'add', member: { id: 'b', address: null }, as: 'voter' });
    await Promise.all([expect(add).rejects.toMatchObject({ code: 'timeout' }), clock.run(11_000)]);
    const remove = leader()!.changeMembers({ type: 'remove', member: 'b' });
    await Promise.all([expect(remove).resolves.toBeUndefined(), clock.run(1000)]);
  });

  it('tells its transport the address of a new member, also after a restart', async () => {
    const { clock, addresses, start, crash, leader } = servers(open, {});
    await start('a', ['a']);
    await clock.run(1000);
    const add = leader()!.changeMembers({ type: 'add', member: { id: 'b', address: 'b:1' }, as: 'learner' });
    await Promise.all([add, clock.run(1000)]);
    expect(addresses.splice(0)).toContain('b at b:1');
    crash('a');
    await start('a', ['a']);
    await clock.run(1000);
    expect(addresses).toContain('b at b:1');
  });

  it('stops a server that comes back without its disk', async () => {
    const { clock, disks, errors, start, crash } = servers(open, {});
    for (const id of 'abc') await start(id);
    await clock.run(2000);
    crash('c');
    disks.delete('c');
    await start('c');
    await clock.run(2000);
    expect(errors).toEqual(['journal-lost']);
  });
});

it("the guide's host of Raft transfers leadership", async () => {
  const { clock, running, start, leader } = servers(RaftHost.open, {});
  for (const id of 'abc') await start(id);
  await clock.run(2000);
  const [successor, { host }] = [...running].find(([, server]) => server.host !== leader())!;
  await Promise.all([(leader() as RaftHost).transferLeadership(successor), clock.run(100)]);
  expect(leader()).toBe(host);
});

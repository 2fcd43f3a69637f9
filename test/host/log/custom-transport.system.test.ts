import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import type { LogNodeOptions, ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { createTransport, type CustomTransport } from '../../../src/entries/transport/custom.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import { line, LogCluster, numberedLines, write } from '../../support/log-cluster.ts';
import { asPreviousRelease } from '../../transport/previous-release.ts';

type Options = LogNodeOptions<string> & {
  electionTimeoutMs?: number;
  heartbeatIntervalMs?: number;
  trailingEntries?: number;
};
type Open = (options: Options) => Promise<ReplicatedLog<string>>;

const LIMIT = 20_000;

const REFUSALS: [string, () => unknown][] = [
  ['answers 413', () => ({ status: 413 })],
  ['rejects', () => Promise.reject(new Error('max_payload exceeded'))],
];

/** Starts three members on a fake network that calls `carrier.refuse` for packets above its size limit. */
async function start(open: Open, declared: { maxMessageBytes?: number } = {}) {
  const errors: string[] = [];
  const onError = (error: unknown): void => void errors.push((error as Error).message);
  const carrier = {
    limit: LIMIT,
    unlimited: '',
    isPreviousRelease: false,
    refuse: (): unknown => undefined,
    change: (packet: Uint8Array) => packet,
  };
  const transports = new Map<string, CustomTransport>();
  const openOnCarrier: Open = (options) => {
    const transport: CustomTransport = createTransport({
      ...declared,
      id: options.transport.id,
      onError,
      send: (packet, to) =>
        packet.length > carrier.limit && to.id !== carrier.unlimited
          ? carrier.refuse()
          : carrier.isPreviousRelease
            ? asPreviousRelease(packet, transports.get(to.id)!.receive, transport.receive)
            : transports.get(to.id)?.receive(carrier.change(packet)),
    });
    transports.set(transport.id, transport);
    return open({ ...options, transport, onError });
  };
  const cluster = new LogCluster(openOnCarrier, ['a', 'b', 'c'], {
    electionTimeoutMs: 500,
    heartbeatIntervalMs: 200,
    trailingEntries: 0,
  });
  const now = vi.spyOn(performance, 'now').mockImplementation(() => cluster.clock.now());
  onTestFinished(async () => {
    now.mockRestore();
    for (const id of [...cluster.running.keys()]) await cluster.stop(id);
  });
  for (const id of ['a', 'b', 'c']) await cluster.start(id);
  await cluster.run(2000);
  const leader = await cluster.leader();
  const late = cluster.others(leader.id)[0]!;
  const fallBehind = async (lacks: string) => {
    await cluster.stop(late);
    await cluster.run(1000);
    await write(cluster, leader, ...numberedLines(20, 'x'.repeat(3000)));
    if (lacks === 'a snapshot') await cluster.settled(leader.node.snapshot());
    return cluster.start(late);
  };
  return { cluster, leader, late, carrier, errors, fallBehind };
}

describe.each<[string, Open]>([
  ['RaftNode', (options) => RaftNode.open(options)],
  ['ZabNode', (options) => ZabNode.open(options)],
  ['PrimaryBackupNode', (options) => openOnStore(options)],
  ['MultiPaxosNode', (options) => MultiPaxosNode.open(options)],
])('%s on a custom transport', (name, open) => {
  describe.each(['entries', 'a snapshot'])('with a member that lacks %s', (lacks) => {
    it('keeps messages within the declared `maxMessageBytes`', async () => {
      const { cluster, errors, fallBehind } = await start(open, { maxMessageBytes: LIMIT - 1000 });
      const { notebook } = await fallBehind(lacks);
      await cluster.run(2000);
      expect([notebook.lines.length, errors]).toEqual([20, []]);
    });

    it('sends smaller messages after a 413, which it reports once', async () => {
      const { cluster, leader, carrier, errors, fallBehind } = await start(open);
      carrier.refuse = () => ({ status: 413 });
      const { notebook } = await fallBehind(lacks);
      await cluster.run(25_000);
      expect([notebook.lines.length, leader.node.status().problems]).toEqual([20, []]);
      expect(errors.filter((error) => error.includes('status 413'))).toHaveLength(1);
    });

    it('lists the lagging member in `problems` while large packets are silently dropped', async () => {
      const { cluster, leader, late, carrier, errors, fallBehind } = await start(open);
      await fallBehind(lacks);
      await cluster.run(14_000);
      expect(leader.node.status().problems).toContainEqual(
        expect.objectContaining({ member: late, isRunning: true, remedy: expect.stringContaining('maxMessageBytes') }),
      );
      carrier.limit = Infinity;
      await cluster.run(12_000);
      expect([leader.node.status().problems, errors]).toEqual([[], [expect.stringContaining('does not advance')]]);
    });

    it('reports no error if the lagging member is merely slow', async () => {
      const { cluster, errors, fallBehind } = await start(open, { maxMessageBytes: LIMIT - 1000 });
      const { notebook, journal } = await fallBehind(lacks);
      const after = (ms: number) => sleep(cluster.clock, ms);
      const restore = notebook.restore.bind(notebook);
      notebook.restore = (chunks) => after(10_000).then(() => restore(chunks));
      journal.beforeAppend = () => after(2000);
      await cluster.run(15_000);
      expect([notebook.lines.length, errors]).toEqual([20, []]);
    });
  });

  it('reports a snapshot transfer that stalls after its first chunk', async () => {
    const { cluster, carrier, errors, fallBehind } = await start(open, { maxMessageBytes: LIMIT - 1000 });
    await fallBehind('a snapshot');
    carrier.change = (packet) => {
      if (packet.length > 10_000) carrier.limit = 10_000;
      return packet;
    };
    await cluster.run(14_000);
    expect(errors).toEqual([expect.stringContaining('does not advance')]);
  });

  it('reports no error during the slow restore of a single-chunk snapshot', async () => {
    const { cluster, carrier, errors, fallBehind } = await start(open);
    carrier.limit = Infinity;
    const { notebook } = await fallBehind('a snapshot');
    const restore = notebook.restore.bind(notebook);
    notebook.restore = (chunks) => sleep(cluster.clock, 10_000).then(() => restore(chunks));
    await cluster.run(12_000);
    expect([notebook.lines.length, errors]).toEqual([20, []]);
  });

  it('resumes a snapshot soon after a long outage', async () => {
    const { cluster, late, carrier, fallBehind } = await start(open, { maxMessageBytes: LIMIT - 1000 });
    await fallBehind('a snapshot');
    carrier.limit = 10_000;
    await cluster.run(1000);
    await cluster.stop(late);
    await cluster.run(35_000);
    carrier.limit = LIMIT;
    const { notebook } = await cluster.start(late);
    await cluster.run(3000);
    expect(notebook.lines).toHaveLength(20);
  });

  it('still commits commands near the size limit after a batch is rejected with HTTP 413', async () => {
    const { cluster, leader, carrier } = await start(open);
    carrier.refuse = () => ({ status: 413 });
    await cluster.settled(
      Promise.all(numberedLines(3, 'x'.repeat(7000)).map((text) => leader.node.propose(line(text)))),
    );
    await write(cluster, leader, ...numberedLines(3, 'x'.repeat(LIMIT - 200)));
    await cluster.run(1000);
    for (const { notebook } of cluster.running.values())
      expect([notebook.lines.length, notebook.restored]).toEqual([6, 0]);
  });

  it('sends a command again after a single 413', async () => {
    const { cluster, leader, carrier } = await start(open);
    carrier.refuse = () => ({ status: 413 });
    for (const text of numberedLines(3, 'x'.repeat(LIMIT))) {
      carrier.limit = LIMIT;
      const proposal = leader.node.propose(line(text));
      await cluster.run(10);
      carrier.limit = Infinity;
      await cluster.settled(proposal);
      await cluster.run(1000);
    }
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toHaveLength(3);
  });

  it('commits commands that only a minority rejects as too large', async () => {
    const { cluster, leader, late, carrier } = await start(open);
    carrier.refuse = () => ({ status: 413 });
    carrier.unlimited = late;
    for (const text of numberedLines(3, 'x'.repeat(LIMIT))) {
      await write(cluster, leader, text);
      await cluster.run(7000);
    }
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toHaveLength(3);
  });

  it.each(REFUSALS)('commits a large command without an election on a carrier that %s', async (_, refuse) => {
    const { cluster, leader, carrier } = await start(open);
    carrier.refuse = refuse;
    await write(cluster, leader, 'x'.repeat(2e6), 'small');
    await cluster.run(1000);
    expect((await cluster.leader()).id).toBe(leader.id);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toHaveLength(2);
  });

  it.each(REFUSALS)(
    'refuses only a large command if the followers run 1.1.0, and the carrier %s',
    async (_, refuse) => {
      const { cluster, leader, carrier } = await start(open);
      Object.assign(carrier, { refuse, isPreviousRelease: true });
      const propose = () => leader.node.propose(line('x'.repeat(LIMIT)));
      const failure = propose().catch(String);
      await cluster.run(4000);
      await write(cluster, await cluster.leader(), 'small');
      expect(await cluster.settled(failure)).toMatch(/20000 bytes.*maxMessageBytes/);
      if (name === 'PrimaryBackupNode') return; // backups alone are not a quorum
      expect(await cluster.failure(propose())).toMatchObject({ code: 'too-large' });
      await cluster.run(60_000);
      expect(await cluster.failure(propose())).toMatchObject({ code: 'not-leader' });
    },
  );

  it('rejects a command too large for `maxMessageBytes`, and remains leader', async () => {
    const { cluster, leader } = await start(open, { maxMessageBytes: LIMIT - 1000 });
    const most = LIMIT - 1000 - 4096;
    await expect(leader.node.propose(line('x'.repeat(most + 1)))).rejects.toThrow('maxMessageBytes');
    await write(cluster, leader, 'x'.repeat(most));
  });

  it('reports corrupted packets, and clears the problem once packets arrive intact', async () => {
    const { cluster, carrier, errors } = await start(open);
    carrier.change = (packet) => Buffer.from(String(packet));
    await cluster.run(3000);
    const [id, { node }] = [...cluster.running].find(([id, { node }]) => node.status().leader !== id)!;
    expect(String(await cluster.failure(node.ready!({ timeoutMs: 10 })))).toContain('damaged');
    carrier.change = (packet) => packet;
    await cluster.run(5000);
    expect(node.status().problems).toEqual([]);
    expect(errors.filter((error) => error.includes(`reach ${id} damaged`))).toHaveLength(1);
  });
});

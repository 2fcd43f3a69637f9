import { describe, expect, it } from 'vitest';
import { line, many, write } from '../../log/log-cluster.js';
import { startCluster } from './node-setup.js';

describe('a node of Multi-Paxos', () => {
  it('whose disk is slower than those of the others has little waiting there, and all in the end', async () => {
    const cluster = await startCluster({ maxOpenBytes: 20_000, maxAcceptBytes: 5000 });
    const leader = await cluster.leader();
    const { journal, notebook } = cluster.get(cluster.others(leader.id)[0]!);
    let disk = Promise.resolve();
    let waiting = 0;
    let most = 0;
    journal.beforeAppend = () => {
      const bytes = journal.appended.at(-1)!.reduce((sum, { data }) => sum + data.length, 0);
      waiting += bytes;
      most = Math.max(most, waiting);
      const write = (): Promise<void> => new Promise((resolve) => void cluster.clock.after(bytes / 200, resolve));
      disk = disk.then(write).then(() => void (waiting -= bytes));
      return disk;
    };
    const proposals = many(300).map(async (text, i) => {
      await new Promise<void>((resolve) => void cluster.clock.after(i, resolve));
      return leader.node.propose(line(text.padEnd(1000)));
    });
    await cluster.settled(Promise.all(proposals));
    expect(most).toBeGreaterThan(10_000);
    expect(most).toBeLessThan(30_000);
    await cluster.until('the slow one has all', () => notebook.lines.length === 300);
  });
});

describe('a snapshot', () => {
  it('arrives though the log goes on growing faster than a snapshot travels', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 10 });
    const leader = await cluster.leader();
    const away = cluster.others(leader.id)[0]!;
    await cluster.stop(away);
    await cluster.run(100);
    await write(cluster, leader, ...many(40).map((line) => line.padEnd(150_000)));
    const { notebook } = await cluster.start(away);
    const hasCaughtUp = (): boolean => leader.notebook.lines.length - notebook.lines.length < 10;
    for (let count = 0; count < 50 && !hasCaughtUp(); count++) await write(cluster, leader, ...many(10));
    expect(notebook.restored).toBe(1);
    expect(hasCaughtUp()).toBe(true);
  });
});

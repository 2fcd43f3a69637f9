import { describe, expect, it } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { RaftNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { budget } from '../../support/budget.ts';
import { line, numberedLines, startLogCluster, type MemberOptions } from '../../support/log-cluster.ts';

type Options = RaftNodeOptions<string>;
type Node = RaftNode<string> | ZabNode<string> | PrimaryBackupNode<string>;
type Open = (options: Options) => Promise<Node>;

/** Returns an opener for primary-backup nodes that share a store and commit with a majority. */
function primaryBackupOpener(): Open {
  let store: ReturnType<typeof memoryStore> | undefined;
  return (options) => {
    store ??= memoryStore({ clock: options.clock! });
    return PrimaryBackupNode.open({ ...options, store, key: 'record', acks: 1 });
  };
}

const codesOf = async (calls: readonly Promise<unknown>[]): Promise<string[]> =>
  (await Promise.allSettled(calls)).map((one) =>
    one.status === 'fulfilled' ? 'ok' : (one.reason as { code: string }).code,
  );

const protocols: [string, () => Open][] = [
  ['Raft', () => (options) => RaftNode.open(options)],
  ['Zab', () => (options) => ZabNode.open(options)],
  ['a primary with backups', primaryBackupOpener],
];

// All three inherit lead() from one class.
describe.each(protocols.slice(0, budget(1, 3)))('lead() on %s', (_, opener) => {
  async function start(options: MemberOptions<Options> = {}) {
    const cluster = await startLogCluster<Node, Options>(opener(), options);
    return { cluster, leader: await cluster.leader() };
  }

  async function startLeading(options: MemberOptions<Options> = {}) {
    const { cluster, leader } = await start(options);
    return { cluster, leader, turn: await cluster.settled(leader.node.lead()) };
  }

  it('has all members apply updates in the order in which they were sent', async () => {
    const { cluster, leader, turn } = await startLeading();
    const sent = [];
    for (const text of numberedLines(9)) {
      sent.push(turn.send(line(text)));
      if (sent.length % 3 === 0) await cluster.run(1);
    }
    await cluster.settled(Promise.all(sent));
    await cluster.run(50);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(numberedLines(9));
    expect(turn.epoch).toBe(leader.node.status().term);
  });

  it('resolves only after earlier proposals are applied', async () => {
    const { cluster, leader } = await start();
    await cluster.run(50);
    void leader.node.propose(line('before'));
    expect(await cluster.settled(leader.node.lead().then(() => [...leader.notebook.lines]))).toEqual(['before']);
  });

  it('waits until a proposal delayed by slow follower disks is applied', async () => {
    const { cluster, leader } = await start();
    await cluster.run(50);
    // Followers answer heartbeats at once, and entries only when their disks have them.
    for (const id of cluster.others(leader.id)) {
      const { journal } = cluster.get(id);
      const append = journal.append.bind(journal);
      journal.append = (records) =>
        new Promise<void>((done) => cluster.clock.after(30, done)).then(() => append(records));
    }
    void leader.node.propose(line('slow'));
    expect(await cluster.settled(leader.node.lead().then(() => [...leader.notebook.lines]))).toEqual(['slow']);
  });

  it("resolves on a follower once it leads and has applied the former primary's updates", async () => {
    const { cluster, leader, turn } = await startLeading();
    const seen = cluster.others(leader.id).map(async (id) => {
      const { node, notebook } = cluster.get(id);
      return { epoch: (await node.lead()).epoch, lines: [...notebook.lines] };
    });
    await cluster.settled(turn.send(line('old')));
    await cluster.stop(leader.id);
    const next = await cluster.settled(Promise.any(seen));
    expect(next.lines).toEqual(['old']);
    expect(next.epoch).toBeGreaterThan(turn.epoch);
  });

  it("aborts the leadership's signal when the node stops leading", async () => {
    const { cluster, leader, turn } = await startLeading();
    await cluster.settled(leader.node.transferLeadership());
    expect(turn.signal.reason).toMatchObject({ code: 'leadership-ended' });
  });

  it('rejects updates from an earlier leadership after the node is re-elected', async () => {
    const { cluster, leader, turn } = await startLeading();
    const successor = await cluster.settled(leader.node.transferLeadership());
    await cluster.run(50);
    await cluster.settled(cluster.get(successor).node.transferLeadership(leader.id));
    await expect(turn.send(line('late'))).rejects.toMatchObject({ code: 'leadership-ended', outcome: 'failed' });
  });

  it('rejects an update sent after `close` with an error saying that the node was closed', async () => {
    const { cluster, leader, turn } = await startLeading();
    await cluster.stop(leader.id);
    await expect(turn.send(line('late'))).rejects.toThrow('since the node was closed');
  });

  it('rejects an update sent after a disk failure with an error saying that the node has failed', async () => {
    const { cluster, leader, turn } = await startLeading({ onError() {} });
    leader.journal.append = () => Promise.reject(new Error('the disk is full'));
    await cluster.settled(codesOf([turn.send(line('lost'))]));
    await expect(turn.send(line('late'))).rejects.toThrow('since the node has failed');
  });

  it('rejects all updates that follow an oversized update', async () => {
    const { cluster, leader, turn } = await startLeading({ maxUncommittedBytes: 1000 });
    const sent = [line('first'), new Uint8Array(2000), line('third')].map((update) => turn.send(update));
    expect(await cluster.settled(codesOf(sent))).toEqual(['ok', 'too-large', 'leadership-ended']);
    expect(leader.notebook.lines).toEqual(['first']);
  });

  it('rejects a small update that follows an `overloaded` update in the same tick', async () => {
    const { cluster, leader, turn } = await startLeading({ maxUncommittedBytes: 1000 });
    const sent = ['a'.repeat(500), 'b'.repeat(500), 'c'].map((text) => turn.send(line(text)));
    expect(await cluster.settled(codesOf(sent))).toEqual(['ok', 'overloaded', 'leadership-ended']);
    expect(leader.notebook.lines).toHaveLength(1);
  });

  it('rejects an update sent one microtask after an update that fails with `overloaded`', async () => {
    const { cluster, leader, turn } = await startLeading({ maxUncommittedBytes: 1000 });
    const sent = [];
    for (const text of ['a'.repeat(500), 'b'.repeat(500), 'c']) {
      sent.push(turn.send(line(text)));
      await Promise.resolve(); // makes each update a separate proposal
    }
    expect(await cluster.settled(codesOf(sent))).toEqual(['ok', 'overloaded', 'leadership-ended']);
    expect(leader.notebook.lines).toHaveLength(1);
  });

  it('can be called again after a rejected update, and continues after the accepted updates', async () => {
    const { cluster, leader, turn } = await startLeading({ maxUncommittedBytes: 1000 });
    void codesOf([turn.send(line('taken')), turn.send(new Uint8Array(2000))]);
    const next = await cluster.settled(leader.node.lead());
    expect(leader.notebook.lines).toEqual(['taken']);
    await cluster.settled(next.send(line('next')));
    expect(leader.notebook.lines).toEqual(['taken', 'next']);
  });

  it('rejects direct and forwarded proposals until the leadership is closed', async () => {
    const { cluster, leader, turn } = await startLeading({ forwardProposals: true });
    const follower = cluster.get(cluster.others(leader.id)[0]!);
    const propose = () => codesOf([leader, follower].map(({ node }) => node.propose(line('other'))));
    expect(await cluster.settled(propose())).toEqual(['leadership-open', 'leadership-open']);
    turn.close();
    expect(await cluster.settled(propose())).toEqual(['ok', 'ok']);
  });

  it('blocks a second call until the first leadership is closed', async () => {
    const { cluster, leader, turn } = await startLeading();
    let hasBegun = false;
    const second = leader.node.lead().then(() => (hasBegun = true));
    await cluster.run(300);
    expect(hasBegun).toBe(false);
    turn.close();
    await cluster.settled(second);
  });

  it('accepts proposals again when the call is aborted before it resolves', async () => {
    const { cluster, leader } = await start();
    const given = new AbortController();
    const call = leader.node.lead({ signal: given.signal });
    given.abort(new Error('enough'));
    await expect(call).rejects.toThrow('enough');
    await cluster.settled(leader.node.propose(line('other')));
  });

  it('ends the leadership and rejects waiting calls when the node closes', async () => {
    const { cluster, leader, turn } = await startLeading();
    const waiting = codesOf([leader.node.lead()]);
    await cluster.stop(leader.id);
    expect(await waiting).toEqual(['closed']);
    expect(turn.signal.reason).toMatchObject({ code: 'closed' });
  });

  it('never applies an update without its predecessor while primaries are partitioned', async () => {
    const { cluster } = await start({ maxUncommittedBytes: 2000 });
    const count = async ({ node, notebook }: ReturnType<typeof cluster.get>): Promise<void> => {
      for (;;) {
        const turn = await node.lead();
        for (let next = notebook.lines.length + 1; !turn.signal.aborted; next++) {
          turn.send(line(`line ${next}`)).catch(() => {});
          await new Promise<void>((resolve) => cluster.clock.after(2, resolve));
        }
      }
    };
    for (const member of cluster.running.values()) count(member).catch(() => {}); // runs until the node closes
    for (let cut = 0; cut < 4; cut++) {
      const { id } = await cluster.leader();
      await cluster.run(30);
      cluster.isolate(id);
      await cluster.leader([id]);
      cluster.rejoin(id);
    }
    await cluster.run(50);
    for (const { notebook } of cluster.running.values()) {
      expect(notebook.lines).toEqual(numberedLines(Math.max(40, notebook.lines.length)));
    }
  });
});

import { describe, expect, it, vi } from 'vitest';
import { twoPhaseCommit, type CommitNode } from '../../../../src/entries/transaction/commit.ts';
import { Latch } from '../latch.ts';
import { Cluster } from './cluster.ts';

const quick = { protocol: twoPhaseCommit({ prepareTimeoutMs: 1000, retryMs: 100 }) };

/** Three nodes; `c` coordinates `a` and `b`. */
async function open(): Promise<{ cluster: Cluster; a: CommitNode; b: CommitNode; c: CommitNode }> {
  const cluster = new Cluster();
  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((id) => cluster.open(id, quick)));
  return { cluster, a: a!, b: b!, c: c! };
}

/** Leaves `a` and `b` in doubt: both have voted yes, and the coordinator has crashed. */
async function inDoubt(): Promise<Awaited<ReturnType<typeof open>>> {
  const nodes = await open();
  const { cluster, a, b, c } = nodes;
  const call = c.commit('t', ['a', 'b']);
  call.catch(() => {});
  await cluster.clock.run(1.5); // the prepares have arrived, the votes have not
  await cluster.crash(c);
  await cluster.clock.run(5);
  expect([a.status().inDoubt, b.status().inDoubt]).toEqual([['t'], ['t']]);
  return nodes;
}

describe('two-phase commit', () => {
  it('a participant that voted yes remembers it after a crash', async () => {
    const { cluster, a } = await inDoubt();
    await cluster.crash(a);
    expect((await cluster.open('a', quick)).status().inDoubt).toEqual(['t']);
  });

  it('a restarted node aborts prepared work for which it never voted', async () => {
    const cluster = new Cluster();
    const a = await cluster.open('a', quick);
    await cluster.crash(a);
    cluster.ledgers.a!.prepare('t');
    await cluster.open('a', quick);
    await cluster.clock.run(10);
    expect(cluster.ledgers.a!.calls).toEqual(['prepare t', 'abort t']);
  });

  it('a transaction aborts if its coordinator crashes before deciding', async () => {
    const { cluster } = await inDoubt();
    await cluster.open('c', quick);
    await cluster.clock.run(500);
    expect([cluster.ledgers.a!.calls.at(-1), cluster.ledgers.b!.calls.at(-1)]).toEqual(['abort t', 'abort t']);
  });

  it('a coordinator that crashes after deciding completes the commit on restart', async () => {
    const { cluster, c } = await open();
    const call = c.commit('t', ['a', 'b']);
    await cluster.clock.run(2.5);
    cluster.network.disconnect('b', 'c');
    expect(await cluster.within(5, call)).toBe('committed');
    await cluster.crash(c);
    cluster.network.connect('b', 'c');
    await cluster.open('c', quick);
    await cluster.clock.run(500);
    expect([...cluster.ledgers.b!.committed]).toEqual(['t']);
  });

  it('participants in doubt never decide by themselves', async () => {
    const { cluster, a, b } = await inDoubt();
    await cluster.clock.run(60_000);
    expect([a.status().inDoubt, b.status().inDoubt]).toEqual([['t'], ['t']]);
  });

  it('a participant in doubt learns of the commit from a peer', async () => {
    const { cluster, c } = await open();
    const call = c.commit('t', ['a', 'b']);
    await cluster.clock.run(2.5);
    cluster.network.disconnect('b', 'c');
    expect(await cluster.within(5, call)).toBe('committed');
    await cluster.crash(c);
    await cluster.clock.run(3000);
    expect([...cluster.ledgers.b!.committed]).toEqual(['t']);
  });

  it('a participant that is still preparing aborts, which unblocks a peer that is in doubt', async () => {
    const { cluster, a, c } = await open();
    cluster.ledgers.b!.prepare = () => new Promise(() => {}) as never;
    const call = c.commit('t', ['a', 'b']);
    call.catch(() => {});
    await cluster.clock.run(5);
    await cluster.crash(c);
    await cluster.clock.run(3000);
    expect(a.status().inDoubt).toEqual([]);
    expect(cluster.ledgers.a!.calls).toEqual(['prepare t', 'abort t']);
  });

  it('a participant does not abort before the prepare timeout has passed', async () => {
    const { cluster, c } = await open();
    let vote = (): void => {};
    cluster.ledgers.b!.prepare = () => new Promise((resolve) => (vote = () => resolve('yes'))) as never;
    const call = c.commit('t', ['a', 'b']);
    await cluster.clock.run(900);
    vote();
    expect(await cluster.within(10, call)).toBe('committed');
  });

  it('a participant commits only once when it receives duplicate decisions', async () => {
    const received: string[] = [];
    const parseMessage = (given: unknown) => {
      const message = quick.protocol.parseMessage(given);
      received.push(message!.type);
      return message;
    };
    const cluster = new Cluster();
    await cluster.open('a', { protocol: { ...quick.protocol, parseMessage } });
    await cluster.open('b', quick);
    const c = await cluster.open('c', quick);
    const call = c.commit('t', ['a', 'b']);
    // The coordinator repeats its decision for as long as the commit of `a` takes.
    const answer = new Latch();
    const commit = vi.spyOn(cluster.ledgers.a!, 'commit').mockReturnValue(answer.comes as never);
    expect(await cluster.within(500, call)).toBe('committed');
    expect(received.filter((type) => type === 'decision').length).toBeGreaterThanOrEqual(3);
    answer.come();
    await cluster.clock.run(5000);
    expect(commit).toHaveBeenCalledOnce();
  });

  it("the coordinator emits `heuristic` when a participant's outcome differs from the decision", async () => {
    const { cluster, c } = await open();
    cluster.ledgers.a!.ending = 'aborted';
    const reports: unknown[] = [];
    c.on('heuristic', (report) => reports.push(report));
    expect(await cluster.within(100, c.commit('t', ['a', 'b']))).toBe('committed');
    expect(reports).toEqual([{ transaction: 't', participant: 'a', decision: 'committed', outcome: 'aborted' }]);
  });

  it('a read-only participant does not receive the decision', async () => {
    const { cluster, c } = await open();
    cluster.ledgers.a!.vote = 'read-only';
    expect(await cluster.within(100, c.commit('t', ['a', 'b']))).toBe('committed');
    expect(cluster.ledgers.a!.calls).toEqual(['prepare t']);
  });

  it('a read-only participant does not tell peers to abort, since the transaction may commit', async () => {
    const { cluster, b, c } = await open();
    cluster.ledgers.a!.vote = 'read-only';
    const call = c.commit('t', ['a', 'b']);
    call.catch(() => {});
    await cluster.clock.run(1.5);
    await cluster.crash(c);
    await cluster.clock.run(5000);
    expect(b.status().inDoubt).toEqual(['t']);
  });

  it('a coordinator keeps a commit until all have acknowledged it', async () => {
    const { cluster, c } = await open();
    const call = c.commit('t', ['a', 'b']);
    await cluster.clock.run(2.5);
    cluster.network.disconnect('b', 'c');
    expect(await cluster.within(5000, call)).toBe('committed');
    expect(c.status().coordinating).toBe(1);
    cluster.network.connect('b', 'c');
    await cluster.clock.run(500);
    expect(c.status().coordinating).toBe(0);
  });
});

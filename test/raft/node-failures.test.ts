import { describe, expect, it } from 'vitest';
import { ClosedError, QuorateError } from '../../src/entries/core.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { line, recordEvents, Notebook, startCluster, uncaughtDuring, write } from './node-cluster.ts';

const REMEDY = 'every member will fail at that entry: fix the state machine, then restart the servers';

describe('a broken state machine', () => {
  const broken: readonly [string, (notebook: Notebook) => void, string][] = [
    [
      'throws',
      (notebook) =>
        (notebook.apply = () => {
          throw new Error('torn page');
        }),
      'the state machine threw while applying entry 3: torn page; ' + REMEDY,
    ],
    [
      'rejects',
      (notebook) => (notebook.apply = () => Promise.reject(new Error('torn page'))),
      'the state machine threw while applying entry 3: torn page; ' + REMEDY,
    ],
    [
      'returns too few results',
      (notebook) => (notebook.apply = () => []),
      'apply must return a list with one result for each command; it returned 0 results for 1 commands',
    ],
    [
      'resolves to too many results',
      (notebook) => (notebook.apply = async () => ['', '']),
      'apply must return a list with one result for each command; it returned 2 results for 1 commands',
    ],
  ];

  it.each(broken)('fails the node when apply() %s', async (_, breakIt, why) => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, notebook } = await cluster.leader();
    const events = recordEvents(node);
    breakIt(notebook);
    const results = Promise.allSettled([node.propose(line('x')), node.snapshot()]);
    await cluster.settled(results);
    expect(events.filter(([name]) => name === 'failed')).toMatchObject([['failed', { message: why }]]);
    const error = (await cluster.failure(node.propose(line('y')))) as QuorateError;
    expect(error).toMatchObject({ code: 'closed', outcome: 'failed', cause: { code: 'node-failed' } });
  });

  it('leaves pending calls with an unknown outcome', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, notebook } = await cluster.leader();
    notebook.apply = () => {
      throw new Error('torn page');
    };
    recordEvents(node);
    const failures = [line('x'), line('y')].map((command) => cluster.failure(node.propose(command)));
    const error = (await failures[0]) as QuorateError;
    await failures[1];
    const cause = { code: 'state-machine', cause: new Error('torn page') };
    expect(error).toMatchObject({ code: 'node-failed', outcome: 'unknown', cause });
    const where = 'the node has failed: the state machine threw while applying one of the entries 3 to 4: torn page';
    expect(error.message).toBe(`${where}; ${REMEDY}`);
  });
});

describe('a node that has failed', () => {
  it('reports the failure in its status and stops claiming leadership', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, notebook } = await cluster.leader();
    expect(node.status().failed).toBeNull();
    recordEvents(node);
    notebook.apply = () => Promise.reject(new Error('torn page'));
    await cluster.failure(node.propose(line('x')));
    expect(node.status()).toMatchObject({ failed: { code: 'node-failed' }, role: 'follower', leader: null, peers: [] });
  });

  it('a node that was merely closed reports no failure, but also stops claiming leadership', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node } = await cluster.leader();
    await node.close();
    expect(node.status()).toMatchObject({ failed: null, role: 'follower', leader: null });
  });

  it('raises an uncaught error if it has no `failed` listener', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, journal } = await cluster.leader();
    await cluster.run(10);
    const errors = await uncaughtDuring(async () => {
      journal.beforeAppend = () => Promise.reject(new Error('disk full'));
      await cluster.failure(node.propose(line('x')));
    });
    expect(errors).toEqual([new Error('disk full')]);
  });
});

describe('journal failures', () => {
  it('a journal failure during a checkpoint fails the node, even with no other writes', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    const events = recordEvents(leader.node);
    const full = new QuorateError('journal-full', 'no room', { outcome: 'unknown' });
    leader.journal.checkpoint = () => Promise.reject(full);
    leader.journal.beforeAppend = () => Promise.reject(full);
    expect(await cluster.failure(leader.node.snapshot())).toBe(full);
    await cluster.until('the failure', () => events.some(([name]) => name === 'failed'));
    expect(events.at(-1)).toEqual(['failed', full]);
  });

  it('the node keeps running if only the checkpoint fails', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    leader.journal.checkpoint = () => Promise.reject(new Error('no state'));
    await cluster.failure(leader.node.snapshot());
    await write(cluster, leader, 'two');
  });

  it('a failed append stops the node sending, and pending calls get an unknown outcome', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await cluster.run(50);
    const events = recordEvents(leader.node);
    leader.journal.beforeAppend = () => Promise.reject(new Error('disk full'));
    const read = leader.node.read();
    const outcome = cluster.failure(leader.node.propose(line('x')));
    expect(await outcome).toMatchObject({ code: 'node-failed', outcome: 'unknown', cause: { message: 'disk full' } });
    await cluster.failure(read);
    expect(events).toMatchObject([['failed', { message: 'disk full' }]]);
    const sent = leader.transport.status().peers.map((peer) => peer.sent);
    await cluster.run(500);
    expect(leader.transport.status().peers.map((peer) => peer.sent)).toEqual(sent);
    expect((await cluster.leader([leader.id])).id).not.toBe(leader.id);
  });

  it('a proposal is not acknowledged until it is durable', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, journal } = await cluster.leader();
    await cluster.run(10);
    let release = (): void => {};
    journal.beforeAppend = () => new Promise((resolve) => (release = resolve));
    let done = false;
    const proposal = node.propose(line('x')).then(() => (done = true));
    await cluster.run(50);
    expect(done).toBe(false);
    release();
    await cluster.settled(proposal);
  });

  it('a stalled journal makes the leader step down', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await cluster.run(50);
    leader.journal.beforeAppend = () => new Promise(() => {});
    leader.node.propose(line('x')).catch(() => {});
    const next = await cluster.leader([leader.id]);
    await write(cluster, next, 'works');
    expect(leader.node.status().role).not.toBe('leader');
  });

  it('the node can be reopened after a failed append', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, journal } = await cluster.leader();
    await write(cluster, cluster.get('a'), 'kept');
    recordEvents(node);
    journal.beforeAppend = () => Promise.reject(new Error('disk full'));
    await cluster.failure(node.propose(line('x')));
    await cluster.stop('a');
    const again = await cluster.start('a');
    await cluster.until('the line', () => again.notebook.lines.length === 1);
    expect(again.notebook.lines).toEqual(['kept']);
  });

  it('open() rejects a journal whose records were not written by Raft', async () => {
    const network = new MemoryNetwork();
    const transport = network.transport('a');
    const journal = new MemoryJournal();
    await journal.append([{ group: 'raft', index: 1, data: Uint8Array.of(9, 9) }]);
    const open = RaftNode.open({ transport, journal, stateMachine: new Notebook() });
    await expect(open).rejects.toMatchObject({ code: 'malformed' });
  });
});

describe('RaftNode.close', () => {
  it('rejects pending calls with an unknown outcome', async () => {
    const cluster = await startCluster();
    const { id, node } = await cluster.leader();
    cluster.isolate(id);
    const calls = [node.propose(line('x')), node.read()];
    const failures = calls.map((call) => call.catch((error: unknown) => error));
    await cluster.run(5);
    const gathering = node.propose(line('not even submitted')).catch((error: unknown) => error);
    await node.close();
    for (const error of await Promise.all([...failures, gathering])) {
      expect(error).toBeInstanceOf(ClosedError);
      expect(error).toMatchObject({ outcome: 'unknown' });
    }
  });

  it('can be called repeatedly, even concurrently', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    await Promise.all([node.close(), node.close()]);
    await node.close();
    await node[Symbol.asyncDispose]();
  });

  it('rejects later calls with the outcome `failed`', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    await node.close();
    for (const call of [node.propose(line('x')), node.read(), node.snapshot()]) {
      await expect(call).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
    }
  });

  it('leaves no timer armed, even with pending calls and a snapshot in progress', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    const open = [node.propose(line('x')), node.read(), node.snapshot()];
    for (const call of open) call.catch(() => {});
    for (const id of ['a', 'b', 'c']) await cluster.stop(id);
    await Promise.allSettled(open);
    await cluster.run(0);
    expect(cluster.timers.armed).toBe(0);
  });

  it('emits no later events, even if apply() was still running', async () => {
    const cluster = await startCluster({ ids: ['a'], snapshotEveryEntries: 1 });
    const { node, notebook } = await cluster.leader();
    let release = (): void => {};
    notebook.beforeApply = () => new Promise((resolve) => (release = resolve));
    node.propose(line('x')).catch(() => {});
    await cluster.run(10);
    const events = recordEvents(node);
    await node.close();
    release();
    await cluster.run(1000);
    expect(events).toEqual([]);
  });

  it('leaves the journal and the transport open', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const { node, journal, transport } = cluster.get('a');
    await node.close();
    await expect(journal.append([])).resolves.toBeUndefined();
    expect(transport.status().address).toBe('a');
    const again = await RaftNode.open({
      transport,
      journal,
      stateMachine: new Notebook(),
      clock: cluster.timers,
      electionTimeoutMs: 100,
    });
    await again.close();
  });
});

import { getEventListeners } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { PaxosNode, RegisterNode, type PaxosNodeOptions } from '../../src/entries/paxos.ts';
import { readWriteCounts } from '../../src/entries/quorum.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';

type Options = Pick<PaxosNodeOptions, 'transport' | 'journal' | 'clock' | 'members' | 'onError'>;

function cluster<Node extends PaxosNode | RegisterNode>(openNode: (options: Options) => Promise<Node>) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs: 1, codec: messagePackCodec() });
  const members = { a: null, b: null, c: null };
  const open = async (id: string) => {
    const transport = network.transport(id);
    const node = await openNode({ transport, journal: new MemoryJournal(), clock, members, onError: () => {} });
    onTestFinished(() => node.close());
    return Object.assign(node, { kill: () => Promise.all([node.close(), transport.close()]) });
  };
  const resultOf = async (ready: Promise<void>, ms = 3000): Promise<unknown> => {
    let result: unknown = 'pending';
    ready.then(
      () => (result = 'ready'),
      (error: unknown) => (result = error),
    );
    await clock.run(ms);
    return result;
  };
  return { clock, network, open, resultOf };
}

describe.each<[string, (options: Options) => Promise<PaxosNode | RegisterNode>]>([
  ['PaxosNode', (options) => PaxosNode.open(options)],
  ['RegisterNode', (options) => RegisterNode.open({ ...options, changes: {} })],
])('ready() of a %s', (_, openNode) => {
  it('waits until all members of a new cluster have been up, and names a missing member', async () => {
    const { open, resultOf } = cluster(openNode);
    const [a] = [await open('a'), await open('b')];
    const patient = a.ready({ timeoutMs: Infinity });
    const problems = [{ member: 'c', reason: 'never-up' }];
    expect(await resultOf(a.ready(), 30_000)).toMatchObject({ code: 'not-ready', problems });
    await open('c');
    expect(await resultOf(patient)).toBe('ready');
  });

  it('needs a quorum that answers now', async () => {
    const { network, open, resultOf } = cluster(openNode);
    const [a] = [await open('a'), await open('b'), await open('c')];
    expect(await resultOf(a.ready())).toBe('ready');
    network.disconnect('a', 'c');
    expect(await resultOf(a.ready())).toBe('ready');
    network.disconnect('a', 'b');
    const problems = [{ reason: 'no-majority' }, { member: 'b' }, { member: 'c' }];
    expect(await resultOf(a.ready({ timeoutMs: 1000 }))).toMatchObject({ code: 'not-ready', problems });
    const waiting = a.ready();
    expect(await resultOf(waiting, 12_000)).toBe('pending');
    network.connect('a', 'c');
    expect(await resultOf(waiting)).toBe('ready');
  });

  it('does not count a member that answers but does not vote yet', async () => {
    const { clock, network, open, resultOf } = cluster(openNode);
    network.disconnect('b', 'c');
    const [a] = [await open('a'), await open('b'), await open('c')];
    await clock.run(3000);
    expect(a.status().admitted).toBe(true);
    const waiting = a.ready();
    expect(await resultOf(waiting)).toBe('pending');
    network.connect('b', 'c');
    expect(await resultOf(waiting, 10_000)).toBe('ready');
  });

  it('leaves no listener on its signal', async () => {
    const { open, resultOf } = cluster(openNode);
    const [a] = [await open('a'), await open('b'), await open('c')];
    const { signal } = new AbortController();
    expect(await resultOf(a.ready({ signal }))).toBe('ready');
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('rejects with the cause when the node fails', async () => {
    const journal = new MemoryJournal();
    const { open, resultOf } = cluster((options) =>
      openNode(options.transport.id === 'a' ? { ...options, journal } : options),
    );
    const a = await open('a');
    (a as PaxosNode).on('failed', () => {});
    vi.spyOn(journal, 'append').mockRejectedValue(new Error('the disk is gone'));
    await Promise.all([open('b'), open('c')]);
    const message = expect.stringContaining('the disk is gone');
    expect(await resultOf(a.ready())).toMatchObject({ code: 'not-ready', message, cause: expect.any(Error) });
  });

  it('ends when its signal aborts or the node closes', async () => {
    const { open, resultOf } = cluster(openNode);
    const a = await open('a');
    const controller = new AbortController();
    const [aborted, closed] = [a.ready({ signal: controller.signal }), a.ready()];
    controller.abort('enough');
    expect(await resultOf(aborted)).toBe('enough');
    await a.close();
    expect(await resultOf(closed)).toMatchObject({ code: 'closed' });
    expect(await resultOf(a.ready())).toMatchObject({ code: 'closed' });
  });
});

it('ready() of a PaxosNode that lost its journal rejects until the value is chosen', async () => {
  const { clock, open, resultOf } = cluster((options) => PaxosNode.open(options));
  const [a, , lost] = [await open('a'), await open('b'), await open('c')];
  expect(await resultOf(lost.ready())).toBe('ready');
  expect(a.status()).toMatchObject({ promised: null, chosen: null });
  await lost.kill();
  const c = await open('c');
  expect(await resultOf(c.ready())).toMatchObject({ code: 'not-ready', problems: [{ reason: 'journal-lost' }] });
  await Promise.all([a.propose(Uint8Array.of(1)), clock.run(3000)]);
  expect(await resultOf(c.ready())).toBe('ready');
});

it('ready() of a RegisterNode stores no register', async () => {
  const { open, resultOf } = cluster((options) => RegisterNode.open({ ...options, changes: {} }));
  const nodes = [await open('a'), await open('b'), await open('c')];
  expect(await resultOf(nodes[0]!.ready())).toBe('ready');
  expect(nodes.map((node) => node.status().registers)).toEqual([0, 0, 0]);
});

it.each([
  { phase1: 3, phase2: 1 },
  { phase1: 1, phase2: 3 },
])('ready() of a PaxosNode needs the quorums of both phases: %o', async ({ phase1, phase2 }) => {
  const { read, write } = readWriteCounts(['a', 'b', 'c'], { read: phase1, write: phase2 });
  const quorums = { phase1: read, phase2: write };
  const { network, open, resultOf } = cluster((options) => PaxosNode.open({ ...options, quorums }));
  const [a] = [await open('a'), await open('b'), await open('c')];
  expect(await resultOf(a.ready())).toBe('ready');
  network.disconnect('a', 'c');
  expect(await resultOf(a.ready({ timeoutMs: 1000 }))).toMatchObject({ code: 'not-ready' });
});

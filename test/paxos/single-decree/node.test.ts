import { runInNewContext } from 'node:vm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { Journal, NodeId, Transport } from '../../../src/entries/core.ts';
import { PaxosNode, type PaxosNodeOptions } from '../../../src/entries/paxos.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { CountingClock } from '../../host/driver/counting-clock.ts';
import { memoryNodeOptions } from '../../host/log/house-scenes.ts';
import { WatchedJournal } from '../../raft/node-cluster.ts';
import { openForTest, temporaryDirectory } from '../../storage/temporary-journal.ts';
import { value } from './script.ts';

const MEMBERS = { a: null, b: null, c: null };

/** Nodes in one process and on one virtual clock; their journals survive restarts. */
class Members {
  readonly clock = new VirtualClock();
  readonly network = new MemoryNetwork({ latencyMs: 1, clock: this.clock, codec: messagePackCodec() });
  readonly stores = { a: new MemoryStore(), b: new MemoryStore(), c: new MemoryStore() };
  readonly #transports = new Map<NodeId, Transport>();
  readonly #journals = new Map<NodeId, WatchedJournal>();

  open(id: keyof typeof MEMBERS, options: Partial<PaxosNodeOptions> = {}): Promise<PaxosNode> {
    const transport = this.#transports.get(id) ?? this.network.transport(id);
    const journal = this.#journals.get(id) ?? new WatchedJournal({ store: this.stores[id] });
    this.#transports.set(id, transport);
    this.#journals.set(id, journal);
    return PaxosNode.open({ journal, members: MEMBERS, seed: 1, ...options, transport, clock: this.clock });
  }

  all(options: Partial<PaxosNodeOptions> = {}): Promise<[PaxosNode, PaxosNode, PaxosNode]> {
    return Promise.all([this.open('a', options), this.open('b', options), this.open('c', options)]);
  }

  /** Total messages sent and journal writes, over all nodes. */
  counts(): { readonly messages: number; readonly writes: number } {
    const peers = [...this.#transports.values()].flatMap((transport) => transport.status().peers);
    return {
      messages: peers.reduce((sum, { sent }) => sum + sent, 0),
      writes: [...this.#journals.values()].reduce((sum, { appended }) => sum + appended.length, 0),
    };
  }

  /** Closes a node and its transport. Only its store remains. */
  async end(node: PaxosNode): Promise<void> {
    const { id } = node.status();
    await node.close();
    await this.#transports.get(id)!.close();
    this.#transports.delete(id);
    this.#journals.delete(id);
  }

  /** Advances the clock and returns each promise's result or error, or `'open'` if it is still pending. */
  async after<T>(ms: number, ...promises: readonly Promise<T>[]): Promise<unknown[]> {
    const ends: unknown[] = promises.map(() => 'open');
    promises.forEach((promise, i) => {
      promise.then(
        (result) => (ends[i] = result),
        (error: unknown) => (ends[i] = error),
      );
    });
    await this.clock.run(ms);
    return ends;
  }
}

describe('PaxosNode', () => {
  it('agrees with its peers on one of the proposed values', async () => {
    const members = new Members();
    const nodes = await members.all();
    const chosen = await members.after(2000, ...nodes.map((node, i) => node.propose(value(i))));
    expect([value(0), value(1), value(2)]).toContainEqual(chosen[0]);
    expect(chosen).toEqual([chosen[0], chosen[0], chosen[0]]);
  });

  it('reports the chosen value through learn() and the `chosen` event, without proposing', async () => {
    const members = new Members();
    const [a, b, c] = await members.all();
    const told: Uint8Array[] = [];
    c.on('chosen', (chosen) => told.push(chosen));
    expect(await members.after(500, b.learn())).toEqual(['open']);
    expect(await members.after(500, a.propose(value(7)), b.learn(), c.learn())).toEqual(Array(3).fill(value(7)));
    expect(told).toEqual([value(7)]);
    expect(await b.propose(value(8))).toEqual(value(7));
    expect(c.status()).toMatchObject({ chosen: value(7), pendingCalls: 0 });
  });

  it('needs only a majority once all members have been admitted', async () => {
    const members = new Members();
    const [a, , c] = await members.all();
    await members.clock.run(100);
    expect(a.status().admitted).toBe(true);
    await members.end(c);
    expect(await members.after(500, a.propose(value(1)))).toEqual([value(1)]);
  });

  it('proceeds before all members are introduced only if `newCluster` is set', async () => {
    const waiting = new Members();
    const [a] = await Promise.all([waiting.open('a'), waiting.open('b')]);
    expect(await waiting.after(5000, a.propose(value(1)))).toEqual(['open']);
    const told = new Members();
    const [other] = await Promise.all([told.open('a', { newCluster: true }), told.open('b', { newCluster: true })]);
    expect(await told.after(500, other.propose(value(1)))).toEqual([value(1)]);
  });

  it('is unaffected when callers mutate a proposed or returned value', async () => {
    const members = new Members();
    const [a, b] = await members.all({ newCluster: true });
    const mine = value(1);
    const proposal = a.propose(mine);
    mine[0] = 2;
    const [chosen] = (await members.after(500, proposal)) as [Uint8Array];
    expect(chosen).toEqual(value(1));
    chosen[0] = 3;
    await members.end(b);
    members.stores.b = new MemoryStore();
    const newcomer = await members.open('b');
    expect(await members.after(500, newcomer.learn())).toEqual([value(1)]);
  });

  it('needs ten messages and nine writes for an uncontended decision', async () => {
    const members = new Members();
    const nodes = await members.all({ newCluster: true });
    await members.clock.run(100);
    const before = members.counts();
    expect(await members.after(100, nodes[0].propose(value(1)))).toEqual([value(1)]);
    const after = members.counts();
    expect([after.messages - before.messages, after.writes - before.writes]).toEqual([10, 9]);
  });

  it('can share a transport and a journal with other groups', async () => {
    const members = new Members();
    const first = await members.all({ group: 'first' });
    const second = await members.all({ group: 'second' });
    const chosen = await members.after(500, first[0].propose(value(1)), second[0].propose(value(2)));
    expect(chosen).toEqual([value(1), value(2)]);
  });
});

describe('PaxosNode after a restart', () => {
  it('restores the chosen value from a file journal without any peer', async () => {
    const directory = await temporaryDirectory();
    const open = async (id: NodeId, journal: Journal, network: MemoryNetwork): Promise<PaxosNode> => {
      const node = await PaxosNode.open({ transport: network.transport(id), journal, members: MEMBERS });
      onTestFinished(() => node.close());
      return node;
    };
    const journal = await openForTest(directory);
    const network = new MemoryNetwork();
    const a = await open('a', journal, network);
    for (const id of ['b', 'c']) await open(id, new MemoryJournal(), network);
    expect(await a.propose(value(5))).toEqual(value(5));
    await a.close();
    await journal.close();
    const again = await open('a', await openForTest(directory), new MemoryNetwork());
    expect(await again.propose(value(6))).toEqual(value(5));
  });

  it('keeps its promised ballot and its admission', async () => {
    const members = new Members();
    const [a, b, c] = await members.all({ newCluster: true });
    for (const node of [b, c]) await members.end(node);
    void a.propose(value(1)).catch(() => {});
    await members.clock.run(350);
    const { promised } = a.status();
    expect(promised!.round).toBeGreaterThan(1);
    await members.end(a);
    expect((await members.open('a')).status()).toMatchObject({ promised, admitted: true });
  });

  it('emits `denied` after losing its journal, and can learn but not vote or propose', async () => {
    const members = new Members();
    const [a, b, c] = await members.all();
    await members.clock.run(100);
    await members.end(a);
    members.stores.a = new MemoryStore();
    const again = await members.open('a');
    const denials: NodeId[] = [];
    again.on('denied', (by) => denials.push(by));
    const [early] = await members.after(500, again.propose(value(1)));
    expect(early).toMatchObject({ code: 'journal-lost', outcome: 'failed' });
    await expect(again.propose(value(1))).rejects.toMatchObject({ code: 'journal-lost', outcome: 'failed' });
    expect([again.status().admitted, denials.length > 0]).toEqual([false, true]);
    await members.end(c);
    expect(await members.after(500, b.propose(value(2)))).toEqual(['open']); // a does not vote
    await members.open('c');
    expect(await members.after(20_000, again.learn())).toEqual([value(2)]);
  });

  it('reports `journal-lost` with an unknown outcome if its ballot was already sent', async () => {
    const members = new Members();
    const [a] = await members.all();
    await members.clock.run(100);
    await members.end(a);
    members.stores.a = new MemoryStore();
    const again = await members.open('a', { newCluster: true });
    const [denied] = await members.after(500, again.propose(value(1)));
    expect(denied).toMatchObject({ code: 'journal-lost', outcome: 'unknown' });
  });

  it('fails to open if a new journal cannot be written', async () => {
    const members = new Members();
    const journal = new WatchedJournal({ store: members.stores.a });
    journal.beforeAppend = () => Promise.reject(new Error('no room'));
    await expect(members.open('a', { journal })).rejects.toThrow('no room');
  });

  it('rejects a journal that contains an unknown record', async () => {
    const members = new Members();
    const store = members.stores.a;
    await new WatchedJournal({ store }).append([{ group: 'paxos', index: 0, data: Uint8Array.of(0xc0) }]);
    await expect(members.open('a')).rejects.toMatchObject({ code: 'malformed' });
  });
});

describe('a proposal', () => {
  it('times out with an unknown outcome, and may still be chosen later', async () => {
    const members = new Members();
    const a = await members.open('a', { newCluster: true, callTimeoutMs: 500 });
    const [late] = await members.after(500, a.propose(value(1)));
    expect(late).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    await members.open('b', { newCluster: true });
    expect(await members.after(10_000, a.learn())).toEqual([value(1)]);
  });

  it('can be aborted with a signal', async () => {
    const members = new Members();
    const a = await members.open('a');
    const abort = new AbortController();
    const calls = [a.propose(value(1), abort), a.learn(abort)];
    abort.abort('enough');
    expect(await members.after(1, ...calls)).toEqual(['enough', 'enough']);
  });

  it('is rejected if the value is not a Uint8Array or does not fit in a message', async () => {
    const transport = new MemoryNetwork().transport('a');
    const channel = transport.channel('paxos');
    const supports = { ordered: true, maxBytes: 5000 };
    transport.channel = () => ({ ...channel, supports, listen: (listener) => channel.listen(listener) });
    const a = await PaxosNode.open({ transport, journal: new MemoryJournal(), members: { a: null } });
    await expect(a.propose('text' as never)).rejects.toThrow('value is "text"; it must be a Uint8Array');
    await expect(a.propose(new Uint8Array(905))).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
    expect(await a.propose(new Uint8Array(904))).toHaveLength(904);
  });

  it('is rejected once `maxPendingCalls` calls are pending', async () => {
    const members = new Members();
    const a = await members.open('a', { maxPendingCalls: 2 });
    void a.propose(value(1)).catch(() => {});
    void a.learn().catch(() => {});
    await expect(a.propose(value(1))).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    await expect(a.learn()).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('rejects on close, with outcome `unknown` if in flight and `failed` if made later', async () => {
    const members = new Members();
    const a = await members.open('a');
    const calls = [a.propose(value(1)), a.learn()];
    await a.close();
    await a.close();
    const closed = { code: 'closed', outcome: 'unknown' };
    expect(await members.after(1, ...calls)).toMatchObject([closed, closed]);
    await expect(a.propose(value(1))).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
  });

  it('rejects with `node-failed` when the journal fails', async () => {
    const members = new Members();
    const journal = new WatchedJournal({ store: members.stores.a });
    const a = await members.open('a', { journal, newCluster: true });
    const failures: unknown[] = [];
    a.on('failed', (error) => failures.push(error));
    const full = new Error('the disk is full');
    journal.beforeAppend = () => Promise.reject(full);
    expect(await members.after(10, a.propose(value(1)))).toMatchObject([{ code: 'node-failed', outcome: 'unknown' }]);
    expect(failures).toEqual([full]);
  });
});

describe('PaxosNode.stop', () => {
  it('lets pending proposals finish and rejects new proposals', async () => {
    const members = new Members();
    const [a] = await members.all({ newCluster: true });
    const proposal = a.propose(value(1));
    const stopped = a.stop();
    await expect(a.propose(value(2))).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
    expect(await members.after<unknown>(500, proposal, stopped)).toEqual([value(1), undefined]);
  });

  it('leaves no timer behind', async () => {
    const clock = new CountingClock(new VirtualClock());
    const transport = new MemoryNetwork().transport('a');
    const a = await PaxosNode.open({ transport, journal: new MemoryJournal(), members: { a: null }, clock });
    await a.propose(value(1));
    await a.stop();
    expect(clock.armed).toBe(0);
  });

  it('waits no longer than `callTimeoutMs`', async () => {
    const members = new Members();
    const a = await members.open('a', { callTimeoutMs: 500 });
    const proposal = a.propose(value(1));
    const [late, stopped] = await members.after<unknown>(501, proposal, a.stop());
    expect([late, stopped]).toMatchObject([{ outcome: 'unknown' }, undefined]);
  });
});

describe('PaxosNode options and status', () => {
  it.each<[Partial<PaxosNodeOptions>, string]>([
    [{ members: { b: null } }, 'members is "b"; it must be a record that includes this node, such as { a:'],
    [{ members: {} }, 'members is'],
    [{ group: 'two words' }, 'group is "two words"'],
    [{ newCluster: 1 as never }, 'newCluster is 1; it must be true or false'],
    [{ callTimeoutMs: 0 }, 'callTimeoutMs is 0'],
    [{ maxPendingCalls: 0 }, 'maxPendingCalls is 0'],
    [{ attemptMs: -1 }, 'attemptMs is -1'],
  ])('rejects the options %j', async (options, message) => {
    await expect(new Members().open('a', options)).rejects.toThrow(message);
  });

  it("passes the peers' addresses to the transport", async () => {
    const addresses: [string, string | null][] = [];
    const members = new Members();
    const transport = members.network.transport('a');
    transport.setAddress = (id, address) => void addresses.push([id, address]);
    const journal: Journal = new WatchedJournal({ store: members.stores.a });
    const node = await PaxosNode.open({ transport, journal, members: { a: 'here:1', b: 'there:2', c: null } });
    await node.close();
    expect(addresses.filter(([id]) => id !== 'a')).toEqual([['b', 'there:2']]); // its own address is only validated
  });

  it('counts malformed messages', async () => {
    const members = new Members();
    const a = await members.open('a');
    members.network
      .transport('b')
      .channel('paxos')
      .send('a', { type: 'prepare', ballot: { round: -1 } });
    await members.clock.run(5);
    expect(a.status().malformed).toBe(1);
  });
});

it('`PaxosNode.propose` copies a Buffer, so mutating the Buffer does not change the value', async () => {
  const members = new Members();
  const [a] = await members.all();
  const mutable = Buffer.from([1, 2, 3]);
  const proposal = a.propose(mutable);
  mutable.fill(9);
  expect(await members.after(100, proposal)).toEqual([Uint8Array.of(1, 2, 3)]);
});

it('`PaxosNode.propose` accepts a Uint8Array from another realm', async () => {
  const members = new Members();
  const [a] = await members.all();
  const foreign = runInNewContext('new Uint8Array([1, 2, 3])') as Uint8Array;
  expect(await members.after(100, a.propose(foreign))).toEqual([Uint8Array.of(1, 2, 3)]);
});

it('a second `PaxosNode.stop` call also lets pending proposals finish', async () => {
  const network = new MemoryNetwork();
  const open = (id: string) => PaxosNode.open({ ...memoryNodeOptions(id, ['a', 'b'], network), newCluster: true });
  await using a = await open('a');
  await using _ = await open('b');
  const [chosen] = await Promise.all([a.propose(Uint8Array.of(1)), a.stop(), a.stop()]);
  expect(chosen).toEqual(Uint8Array.of(1));
});

it('`PaxosNode.learn` resolves immediately when the value is already chosen', async () => {
  const members = new Members();
  await using node = await members.open('a', { members: { a: null } });
  await Promise.all([node.propose(value(1)), members.clock.run(100)]);
  expect(await node.learn()).toEqual(value(1));
});

it('`PaxosNode.close` rejects all pending `learn` calls', async () => {
  const node = await new Members().open('a');
  const calls = Promise.allSettled([node.learn(), node.learn(), node.learn()]);
  await node.close();
  expect(await calls).toMatchObject(Array(3).fill({ reason: { code: 'closed' } }));
});

it('two PaxosNodes can choose a value even if the third initial member ran for less than `inquiryMs`', async () => {
  const members = new Members();
  const transport = members.network.transport('c');
  const [a] = await Promise.all([members.open('a'), members.open('b')]);
  await members.after(50);
  const c = await PaxosNode.open({ transport, journal: new MemoryJournal(), members: MEMBERS, clock: members.clock });
  await members.after(50);
  await c.close();
  expect(await members.after(2000, a.propose(value(1)))).toEqual([value(1)]);
});

it.each([
  [0, [false, false]],
  [3, [true, false]],
])(
  'with %i full journal segments, two decisions write checkpoints as in %j, and both survive a restart',
  async (segments, expected) => {
    const journal = await openForTest(await temporaryDirectory(), { segmentBytes: 65_536 });
    for (const bytes of [...Array<number>(segments).fill(65_536), 1])
      await journal.append([{ group: 'log', index: 0, data: new Uint8Array(bytes) }]);
    const hasCheckpoint: boolean[] = [];
    for (const group of ['first', 'second']) {
      const open = () => PaxosNode.open({ ...memoryNodeOptions('a'), journal, group });
      const node = await open();
      await node.propose(value(1));
      await node.close();
      await journal.append([]); // `propose` does not wait for the record of the decision
      await using again = await open();
      const { chosen, promised, accepted, admitted } = node.status();
      expect(again.status()).toMatchObject({ chosen, promised, accepted, admitted });
      hasCheckpoint.push((await journal.readCheckpoint(group, 0, 1)) !== null);
    }
    expect(hasCheckpoint).toEqual(expected);
  },
);

import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { meaningOf } from '../../../src/core/error-meaning.ts';
import { OverloadedError, type QuorateError } from '../../../src/core/errors.ts';
import { RaftNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { RequestError } from '../../../src/host/requests/request.ts';
import { line, numberedLines, startLogCluster, type MemberOptions } from '../../support/log-cluster.ts';
import { intercept } from '../requests/intercept.ts';

type Options = RaftNodeOptions<string>;

const CHANNEL = 'raft/forward';

/** Fills the initial window by itself. */
const LARGE = line('L'.repeat(300_000));

const outcomeOf = (call: Promise<string>): Promise<string> =>
  call.then(
    (result) => result.slice(0, 12),
    ({ code, outcome }: QuorateError) => `${code} ${outcome}`,
  );

async function start(options: MemberOptions<Options> = {}) {
  const open = (all: Options) => RaftNode.open(all);
  const cluster = await startLogCluster(open, { forwardProposals: true, callTimeoutMs: 1000, ...options });
  const leader = await cluster.leader();
  await cluster.run(50);
  const [id, otherId] = cluster.others(leader.id) as [string, string];
  const follower = cluster.get(id);
  /** The follower's forwarding channel. It counts the commands, and loses all messages while `isCut`. */
  const link = { commands: 0, isCut: false };
  intercept(follower.transport, CHANNEL, (_to, message, send) => {
    if ((message as { body?: unknown }).body instanceof Uint8Array) link.commands++;
    return link.isCut ? null : send();
  });
  /** Fills the window with a request that is lost. */
  function block(): Promise<string> {
    link.isCut = true;
    return outcomeOf(follower.node.propose(LARGE));
  }
  const propose = (text: string, signal?: AbortSignal) => outcomeOf(follower.node.propose(line(text), { signal }));
  return { cluster, leader, id, otherId, link, block, propose, ...follower };
}

describe("a follower's window", () => {
  it.each([
    [1, 1020],
    [100_000, 3],
    [1e6, 1],
  ])('lets commands of %i bytes wait once %i are unacknowledged', async (bytes, count) => {
    const { cluster, link, node } = await start();
    link.isCut = true;
    for (let i = 0; i < count + 5; i++) void outcomeOf(node.propose(new Uint8Array(bytes)));
    await cluster.run(500);
    expect(link.commands).toBe(count);
  });

  it('keeps the order if a small command would fit before a large one', async () => {
    const { cluster, propose } = await start();
    const texts = ['a'.repeat(200_000), 'b'.repeat(200_000), 'c'];
    const outcomes = await cluster.settled(Promise.all(texts.map((text) => propose(text))));
    expect(outcomes).toEqual(['1: aaaaaaaaa', '2: bbbbbbbbb', '3: c']);
  });

  it('opens soon after an outage that lost all its requests', async () => {
    const { cluster, link, block, propose } = await start();
    void block();
    const waiting = propose('x');
    await cluster.run(200);
    link.isCut = false;
    await cluster.run(30);
    expect(await Promise.race([waiting, Promise.resolve('pending')])).toBe('1: x');
  });

  it.each(['follower', 'leader'])(
    'loses nothing if the send queue of the %s takes 4 messages at a time',
    async (side) => {
      const { cluster, leader, transport, propose } = await start();
      let queued = 0;
      intercept(side === 'leader' ? leader.transport : transport, CHANNEL, (_to, _message, send) => {
        if (queued === 4) return 'queue-full';
        queued++;
        cluster.clock.after(1, () => queued--);
        return send();
      });
      const texts = numberedLines(side === 'leader' ? 2000 : 100);
      const outcomes = await cluster.settled(Promise.all(texts.map((text) => propose(text))));
      expect(outcomes).toEqual(texts.map((text, at) => `${at + 1}: ${text}`.slice(0, 12)));
    },
  );

  it('refuses a proposal at once if other traffic has filled the send queue', async () => {
    const { node, transport } = await start();
    intercept(transport, CHANNEL, () => 'queue-full');
    await expect(node.propose(line('x'))).rejects.toBeInstanceOf(OverloadedError);
  });
});

describe('a proposal that waits for the window', () => {
  it('fails after `callTimeoutMs`, while the one that was sent has an unknown outcome', async () => {
    const { cluster, block, propose } = await start();
    const startedAt = cluster.clock.now();
    expect(await cluster.settled(Promise.all([block(), propose('x')]))).toEqual(['timeout unknown', 'timeout failed']);
    expect(cluster.clock.now() - startedAt).toBeCloseTo(1000, -1);
  });

  it('has one `callTimeoutMs` for its wait and its answer', async () => {
    const { cluster, leader, link, block, propose } = await start();
    const startedAt = cluster.clock.now();
    const calls = Promise.all([block(), propose('x')]);
    await cluster.run(300);
    intercept(leader.transport, 'raft', (_to, message, send) =>
      (message as { entries?: unknown[] }).entries?.length ? null : send(),
    );
    link.isCut = false;
    expect(await cluster.settled(calls)).toEqual(['timeout unknown', 'timeout unknown']);
    expect(cluster.clock.now() - startedAt).toBeCloseTo(1000, -1);
  });

  it.each(["a slow command in the leader's state machine", 'its node, which gets no entries'])(
    'does not fail early because of %s',
    async (cause) => {
      const { cluster, leader, id, node, transport, link } = await start({
        electionTimeoutMs: 2000,
        callTimeoutMs: 2000,
      });
      intercept(transport, CHANNEL, (_to, _message, send) => (cluster.clock.after(300, send), null));
      if (cause.startsWith('its')) intercept(leader.transport, 'raft', (to, _, send) => (to === id ? null : send()));
      else leader.notebook.beforeApply = () => new Promise((resolve) => cluster.clock.after(900, resolve));
      for (let i = 0; i < 5; i++) void outcomeOf(node.propose(LARGE));
      await cluster.run(1900);
      expect(link.commands).toBe(5);
    },
  );

  it('is never sent if its signal aborts', async () => {
    const { cluster, link, block, node, propose } = await start();
    void block();
    const controller = new AbortController();
    const [aborted, next] = [node.propose(line('x'), { signal: controller.signal }), propose('y')];
    controller.abort(new Error('enough'));
    await expect(aborted).rejects.toThrow('enough');
    link.isCut = false;
    expect(await cluster.settled(next)).toBe('1: y');
  });

  it('fails if its node closes', async () => {
    const { block, node, propose } = await start();
    const outcomes = Promise.all([block(), propose('x')]);
    await node.close();
    expect(await outcomes).toEqual(['closed unknown', 'closed failed']);
  });

  it('finishes if its node stops', async () => {
    const { cluster, node, propose } = await start();
    const [, outcome] = await cluster.settled(Promise.all([node.propose(LARGE), propose('x'), node.stop()]));
    expect(outcome).toBe('2: x');
  });

  it.each([
    ['goes to the next leader', 'otherId', '1: x'],
    ['is proposed here if its own node becomes the leader', 'id', '1: x'],
  ] as const)('%s', async (_, successor, outcome) => {
    const started = await start();
    const { cluster, leader, transport, node, propose } = started;
    intercept(transport, CHANNEL, (to, _message, send) => (to === leader.id ? null : send()));
    void outcomeOf(node.propose(LARGE));
    const waiting = propose('x');
    await cluster.settled(leader.node.transferLeadership(started[successor]));
    expect(await cluster.settled(waiting)).toBe(outcome);
  });

  it('is refused once 64 MiB wait, and accepted again when one of them is aborted', async () => {
    const { block, node } = await start();
    void block();
    const [mebibyte, controller] = [new Uint8Array(1 << 20), new AbortController()];
    const first = outcomeOf(node.propose(mebibyte, { signal: controller.signal }));
    for (let i = 1; i < 64; i++) void outcomeOf(node.propose(mebibyte));
    await expect(node.propose(line('x'))).rejects.toBeInstanceOf(OverloadedError);
    controller.abort();
    await first;
    const accepted = outcomeOf(node.propose(mebibyte));
    await node.close();
    expect(await accepted).toBe('closed failed');
  });
});

describe('a forwarded proposal that the leader has appended', () => {
  it("resolves although the leader's state machine hangs, and leaves no listener on its signal", async () => {
    const { cluster, leader, propose } = await start();
    leader.notebook.beforeApply = () => Promise.withResolvers<void>().promise;
    const { signal } = new AbortController();
    expect(await cluster.settled(propose('x', signal))).toBe('1: x');
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it("waits for the leader's slower state machine while that makes progress", async () => {
    const { cluster, leader, propose } = await start({ callTimeoutMs: 2000, maxApplyBytes: 1 });
    leader.notebook.beforeApply = () => new Promise((resolve) => cluster.clock.after(150, resolve));
    const before = leader.node.status().appliedIndex;
    const appliedWhenDone = (text: string) => propose(text).then(() => leader.node.status().appliedIndex - before);
    expect(await cluster.settled(Promise.all([...'abcde'].map(appliedWhenDone)))).toEqual([1, 2, 3, 4, 5]);
  });

  it.each(['a new leader commits an entry', 'its node closes'])(
    'that is applied here stops waiting for the leader once %s',
    async (end) => {
      const { cluster, leader, otherId, node, propose } = await start({ callTimeoutMs: 5000 });
      leader.notebook.beforeApply = () => Promise.withResolvers<void>().promise;
      const call = propose('x');
      await cluster.run(50);
      expect(await Promise.race([call, Promise.resolve('pending')])).toBe('pending');
      void (end === 'its node closes' ? node.close() : leader.node.transferLeadership(otherId));
      await cluster.run(50);
      expect(await Promise.race([call, Promise.resolve('pending')])).toBe('1: x');
    },
  );

  it('does not disturb the other answers of its batch if its receipt arrives after an abort', async () => {
    const { cluster, leader, propose } = await start();
    leader.notebook.beforeApply = () => Promise.withResolvers<void>().promise;
    const controller = new AbortController();
    const answers: (() => unknown)[] = [];
    intercept(leader.transport, CHANNEL, (_to, _message, send) => (answers.push(send), null));
    const [aborted, next] = [propose('x', controller.signal), propose('y')];
    await cluster.until('the receipts', () => answers.length > 0);
    controller.abort();
    await aborted;
    for (const send of answers) send();
    expect(await cluster.settled(next)).toBe('2: y');
  });

  it('resolves after two round trips', async () => {
    const { cluster, propose } = await start();
    const call = propose('x');
    await cluster.run(5);
    expect(await Promise.race([call, Promise.resolve('pending')])).toBe('1: x');
  });

  it('resolves if its receipt is lost', async () => {
    const { cluster, leader, propose } = await start();
    let answers = 0;
    intercept(leader.transport, CHANNEL, (_to, _message, send) => (answers++ === 0 ? null : send()));
    expect(await cluster.settled(propose('x'))).toBe('1: x');
  });

  it.each([
    ['resolves if the next leader commits it', true, 1, '1: x'],
    ['is sent again if the next leader lacks it', false, 1, '1: x'],
    ['is sent again even if the next leader has not reached its index', false, 3, '3: x'],
  ])('%s', async (_, isReplicated, count, outcome) => {
    const { cluster, leader, propose } = await start();
    if (!isReplicated) intercept(leader.transport, 'raft', () => null);
    const calls = Array.from({ length: count }, () => propose('x'));
    await cluster.run(2);
    await leader.node.close();
    expect(await cluster.settled(calls.at(-1)!)).toBe(outcome);
  });

  it.each([
    ['its deadline', 'connection-lost unknown'],
    ['its node closes', 'closed unknown'],
  ])('waits for a next leader until %s', async (end, outcome) => {
    const { cluster, leader, otherId, node, propose } = await start();
    await cluster.stop(otherId);
    const call = propose('x');
    await cluster.run(2);
    await leader.node.close();
    await cluster.run(900);
    if (end === 'its node closes') await node.close();
    expect(await cluster.settled(call)).toBe(outcome);
  });

  it('ignores a receipt from before its node restarted', async () => {
    const { cluster, leader, id, propose } = await start();
    const answers: unknown[] = [];
    intercept(leader.transport, CHANNEL, (_to, message, send) => (answers.push(message), send()));
    await cluster.settled(propose('x'));
    await cluster.stop(id);
    const { node, notebook } = await cluster.start(id);
    const gate = Promise.withResolvers<void>();
    notebook.beforeApply = () => gate.promise;
    await cluster.leader();
    leader.transport.channel(CHANNEL).trySend!(id, answers[0]);
    const call = node.propose(line('y'));
    await cluster.run(5);
    gate.resolve();
    expect(await cluster.settled(call)).toBe('2: y');
  });

  it("gets the leader's result as it was, if its entry arrives in a snapshot", async () => {
    const { cluster, leader, id, node } = await start({ trailingEntries: 0, maxTrailingEntries: 0 });
    let isCut = true;
    intercept(leader.transport, 'raft', (to, _message, send) => (isCut && to === id ? null : send()));
    const counter = { count: 0 };
    Object.assign(leader.notebook, { apply: (commands: unknown[]) => commands.map(() => (counter.count++, counter)) });
    const call = node.propose(line('x'));
    await cluster.until('the first command', () => counter.count === 1);
    await cluster.settled(leader.node.propose(line('y')));
    await cluster.settled(leader.node.snapshot());
    isCut = false;
    expect(await cluster.settled(call)).toEqual({ count: 1 });
  });
});

it('a leader splits its answers to fit into small messages', async () => {
  const { cluster, leader, propose } = await start();
  intercept(leader.transport, CHANNEL, (_to, message, send) =>
    JSON.stringify(message).length > 300 ? 'too-large' : send(),
  );
  const outcomes = await cluster.settled(Promise.all(numberedLines(50).map((text) => propose(text))));
  expect(outcomes.at(-1)).toBe('50: line 50');
});

it("a follower's status counts its forwarded proposals", async () => {
  const { cluster, block, node, propose } = await start();
  await cluster.settled(propose('x'));
  const calls = Promise.all([block(), propose('y'), propose('z')]);
  expect(node.status()).toMatchObject({ queues: { proposals: 3 }, metrics: { failedProposals: 0 } });
  await cluster.settled(calls);
  const metrics = { failedProposals: 3, proposalSeconds: { count: 1 } };
  expect(node.status()).toMatchObject({ queues: { proposals: 0 }, metrics });
});

it("the leader's `overloaded` is a `RequestError` on the follower, and blames the leader", async () => {
  const { cluster, node } = await start({ maxUncommittedBytes: 1000 });
  const error = await cluster.failure(Promise.all([1, 2].map(() => node.propose(new Uint8Array(600)))));
  expect([error instanceof OverloadedError, error instanceof RequestError]).toEqual([false, true]);
  expect(error).toMatchObject({ name: 'RequestError', constructor: RequestError, code: 'overloaded' });
  expect(meaningOf(error)).toEqual(meaningOf(new RequestError('overloaded', '')));
});

it("the follower's `drained` waits until an overloaded leader accepts proposals again", async () => {
  const { cluster, leader, node } = await start({ maxUncommittedBytes: 1000 });
  const gate = Promise.withResolvers<void>();
  leader.notebook.beforeApply = () => gate.promise;
  await cluster.settled(node.propose(new Uint8Array(600)));
  expect(await cluster.failure(node.propose(new Uint8Array(600)))).toMatchObject({ code: 'overloaded' });
  const drained = node.drained().then(() => 'drained');
  await cluster.run(30);
  expect(await Promise.race([drained, Promise.resolve('pending')])).toBe('pending');
  gate.resolve();
  expect(await cluster.settled(drained)).toBe('drained');
});

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import { OverloadedError, QuorateError, type Outcome } from '../../../src/core/errors.ts';
import { ForwardedProposals } from '../../../src/host/forwarding/forwarded-proposals.ts';
import { packResult, unpackResult } from '../../../src/host/forwarding/forwarded-result.ts';
import { PositionedBody } from '../../../src/host/forwarding/forwarding-channel.ts';
import { MAX_FORWARDED, type OnReceipt } from '../../../src/host/forwarding/forwarding.ts';
import type { CallOptions } from '../../../src/host/requests/call-options.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { CountingClock } from '../driver/counting-clock.ts';

const nextTask = () => new Promise(setImmediate);

/** A follower that has forwarded the one-byte `commands`. An outcome is a result or an error code. */
function follower(...commands: number[]) {
  const requests: { resolve(reply: unknown): void; reject(error: unknown): void; onReceipt: OnReceipt }[] = [];
  const outcomes: unknown[] = [];
  const log = { index: 0, checkSize() {}, onResults(_entries: unknown[], _results: unknown[]) {} };
  const forwarding = {
    propose: ({ onReceipt }: { onReceipt: OnReceipt }) =>
      new Promise((resolve, reject) => requests.push({ resolve, reject, onReceipt })),
    refuse() {
      throw new OverloadedError('forwarded proposals', MAX_FORWARDED);
    },
  };
  const clock = new VirtualClock();
  const timers = new CountingClock(clock);
  const options = { clock: timers, callTimeoutMs: 1000 };
  const state = { role: 'follower', leaderContact: 0, commitIndex: 0 };
  const reception = { removal: { isRemoved: false }, state };
  const proposals = new ForwardedProposals<unknown>(
    options as never,
    forwarding as never,
    log as never,
    vi.fn(),
    reception as never,
  );
  function propose(command: number, callOptions?: CallOptions): void {
    const request = outcomes.push('pending') - 1;
    void proposals
      .propose(Uint8Array.of(command), callOptions, { followsLeader: false })
      .catch(({ code }: QuorateError) => code)
      .then((outcome) => (outcomes[request] = outcome));
  }
  async function reply(request: number, index: number, term = 1): Promise<void> {
    requests[request]!.resolve(new PositionedBody(null, term, index));
    await nextTask();
  }
  async function receipt(request: number, index: number, term = 1): Promise<void> {
    requests[request]!.onReceipt({ term, index }, () => {}, 0);
    await nextTask();
  }
  async function fail(request: number, outcome: Outcome = 'unknown'): Promise<void> {
    requests[request]!.reject(new QuorateError('connection-lost', 'lost', { outcome }));
    await nextTask();
  }
  /** Applies a batch of commands, in which `null` is a no-op. */
  async function apply(batch: (number | null)[], results: unknown[], term = 1): Promise<void> {
    const entries = batch.map((command) => ({
      ...(command === null ? { type: 'noop', data: null } : { type: 'command', data: Uint8Array.of(command) }),
      term,
      index: ++log.index,
    }));
    log.onResults(entries, results);
    await nextTask();
  }
  function applyTracked(command: number): WeakRef<object> {
    const result = {};
    void apply([command], [result]);
    return new WeakRef(result);
  }
  for (const command of commands) propose(command);
  const actions = { propose, reply, receipt, fail, apply, applyTracked };
  return { clock, timers, state, forwarding, log, proposals, outcomes, ...actions };
}

async function isReleased(result: WeakRef<object>): Promise<boolean> {
  await nextTask(); // a WeakRef keeps its target alive until the current task ends
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  return result.deref() === undefined;
}

it('forwarded proposals get their own results from a batch with a no-op, if the replies arrive one by one', async () => {
  const { apply, reply, outcomes } = follower(1, 2);
  await apply([null, 1, 2], ['x', 'y']);
  await reply(0, 2);
  await reply(1, 3);
  expect(outcomes).toEqual(['x', 'y']);
});

it('a forwarded proposal is replaced if its index holds an entry of another term', async () => {
  const { apply, reply, outcomes } = follower(1, 1);
  await apply([1], ['x'], 2);
  await reply(0, 1, 1);
  await reply(1, 1, 2);
  expect(outcomes).toEqual(['replaced', 'x']);
});

it('an installed snapshot rejects only the forwarded proposals that it covers with `proposal-lost`', async () => {
  const { proposals, reply, outcomes } = follower(1, 2);
  await Promise.all([reply(0, 1), reply(1, 2)]);
  proposals.overtaken(1);
  await nextTask();
  expect(outcomes).toEqual(['proposal-lost', 'pending']);
});

it('a forwarded proposal rejects if its reply arrives as the node closes', async () => {
  const { proposals, reply, outcomes } = follower(1);
  proposals.close(new QuorateError('closed', 'closed'));
  await reply(0, 1);
  expect(outcomes).toEqual(['closed']);
});

it.each([0, 2])('`finish` resolves as soon as all %i forwarded proposals have settled', async (count) => {
  const { proposals, reply, apply } = follower(...Array<number>(count).keys());
  const finished = vi.fn();
  void proposals.finish(new AbortController().signal).then(finished);
  for (let request = 0; request < count; request++) {
    await reply(request, request + 1);
    expect(finished).not.toHaveBeenCalled();
    await apply([request], ['x']);
  }
  await nextTask();
  expect(finished).toHaveBeenCalled();
});

it("a follower releases the result of another member's equal command once its own proposal has settled", async () => {
  const { applyTracked, apply, reply } = follower(1);
  const result = applyTracked(1);
  await apply([1], ['x']);
  await reply(0, 2);
  expect(await isReleased(result)).toBe(true);
});

it('a follower releases the results that cannot belong to an unanswered proposal', async () => {
  const { applyTracked, apply, reply, propose } = follower(1);
  const before = applyTracked(1);
  propose(2);
  await reply(0, 2);
  await apply([1], ['x']);
  const after = applyTracked(1);
  expect([await isReleased(before), await isReleased(after)]).toEqual([true, true]);
});

it('a follower keeps only the last `MAX_FORWARDED` results while replies are outstanding', async () => {
  const { log, reply, outcomes } = follower(1, 1);
  const data = Uint8Array.of(1);
  const nextEntry = () => ({ type: 'command', data, term: 1, index: ++log.index });
  log.onResults(Array.from({ length: MAX_FORWARDED + 1 }, nextEntry), ['x', 'y']);
  await reply(0, 1);
  await reply(1, 2);
  expect(outcomes).toEqual(['proposal-lost', 'y']);
});

it('a follower refuses a proposal while `MAX_FORWARDED` are unanswered or wait to be applied', async () => {
  const { outcomes, propose, reply, apply } = follower();
  for (let request = 0; request < MAX_FORWARDED; request++) propose(1);
  await reply(0, 1);
  propose(2);
  await apply([1], ['x']);
  propose(3);
  await nextTask();
  expect(outcomes.slice(MAX_FORWARDED)).toEqual(['overloaded', 'pending']);
});

it('a committed proposal is lost if a later reply names the same index', async () => {
  const { apply, reply, outcomes } = follower(1, 2);
  await reply(0, 1, 1);
  await reply(1, 1, 2);
  await apply([2], ['x'], 2);
  expect(outcomes).toEqual(['proposal-lost', 'x']);
});

it('a committed proposal rejects if its signal aborts before it is applied', async () => {
  const { propose, reply, outcomes } = follower();
  const controller = new AbortController();
  propose(1, { signal: controller.signal });
  await reply(0, 1);
  controller.abort(new QuorateError('closed', 'the caller has left'));
  await nextTask();
  expect(outcomes).toEqual(['closed']);
});

it('a committed proposal times out six call timeouts after the last contact with a leader', async () => {
  const { clock, state, reply, outcomes } = follower(1);
  await reply(0, 1);
  state.leaderContact = 20_000;
  await clock.run(25_999);
  expect(outcomes).toEqual(['pending']);
  await clock.run(2);
  expect(outcomes).toEqual(['timeout']);
});

it('a committed proposal does not time out if its node has become the leader', async () => {
  const { clock, state, apply, reply, outcomes } = follower(1);
  await reply(0, 1);
  state.role = 'leader';
  await clock.run(20_000);
  await apply([1], ['x']);
  expect(outcomes).toEqual(['x']);
});

it.each(['applied', 'in a snapshot', 'closed'])(
  'committed proposals share one timer, which ends when they are %s',
  async (end) => {
    const { clock, timers, proposals, apply, reply } = follower(1, 2, 3);
    for (const request of [0, 1, 2]) await reply(request, request + 1);
    expect(timers.armed).toBe(1);
    if (end === 'closed') proposals.close(new QuorateError('closed', 'closed'));
    else {
      if (end === 'applied') await apply([1, 2, 3], ['x', 'y', 'z']);
      else proposals.overtaken(3);
      await clock.run(1000);
    }
    expect(timers.armed).toBe(0);
  },
);

describe('a forwarded proposal with a receipt', () => {
  it('leaves the result of another term to the proposal that it belongs to', async () => {
    const { apply, receipt, reply, outcomes } = follower(1, 1);
    await apply([1], ['x'], 2);
    await receipt(0, 1, 1);
    await receipt(1, 1, 2);
    await reply(1, 1, 2);
    expect(outcomes).toEqual(['replaced', 'x']);
  });

  it('gets its result if an equal command has settled before it was applied', async () => {
    const { clock, apply, receipt, reply, outcomes } = follower(1, 1);
    await receipt(0, 1);
    await apply([1], ['x']);
    await reply(0, 1);
    await apply([1], ['y']);
    await receipt(1, 2);
    await clock.run(499);
    expect(outcomes).toEqual(['x', 'pending']);
    await clock.run(2); // the leader has been silent for half of `callTimeoutMs`
    expect(outcomes).toEqual(['x', 'y']);
  });

  it('resolves with the reply to a later proposal, if its own reply is lost', async () => {
    const { apply, receipt, reply, outcomes } = follower(1, 2, 3);
    for (const request of [0, 1, 2]) await receipt(request, request + 1);
    await apply([1, 2, 3], ['x', 'y', 'z']);
    await reply(1, 2);
    expect(outcomes).toEqual(['x', 'y', 'pending']);
  });

  it('waits for the local log until its original deadline if its request ends with an unknown outcome', async () => {
    const { clock, receipt, fail, outcomes } = follower(1);
    await receipt(0, 1);
    await clock.run(400);
    await fail(0);
    await clock.run(599);
    expect(outcomes).toEqual(['pending']);
    await clock.run(2);
    expect(outcomes).toEqual(['connection-lost']);
  });

  it('rejects at once if its request has certainly failed', async () => {
    const { receipt, fail, outcomes } = follower(1);
    await receipt(0, 1);
    await fail(0, 'failed');
    expect(outcomes).toEqual(['connection-lost']);
  });

  it('rejects once a snapshot covers its entry, unless a reply can still arrive', async () => {
    const { proposals, receipt, fail, apply, log, outcomes } = follower(1, 2, 3);
    for (const request of [0, 1, 2]) await receipt(request, request + 1);
    for (const request of [1, 2]) await fail(request);
    proposals.overtaken((log.index = 2));
    await apply([3], ['z']);
    expect(outcomes).toEqual(['pending', 'connection-lost', 'z']);
  });

  it.each(['applied', 'closed'])('leaves no timer if it is %s before or after its request fails', async (end) => {
    const { timers, proposals, receipt, fail, apply, outcomes } = follower(1, 2);
    for (const request of [0, 1]) await receipt(request, request + 1);
    await fail(0);
    if (end === 'closed') proposals.close(new QuorateError('closed', 'closed'));
    else await apply([1, 2], ['x', 'y']);
    await fail(1);
    expect([timers.armed, outcomes]).toEqual([0, end === 'closed' ? ['closed', 'closed'] : ['x', 'y']]);
  });
});

it("the leader's result is left out of a reply if it could exceed the transport's message size", () => {
  const result = 'x'.repeat(500);
  expect([packResult(result, 8 * 505), packResult(result, 8 * 504)]).toEqual([{ result }, null]);
});

it("the leader's result is left out of a reply if it has a getter that throws, or is a very long string", () => {
  const unreadable = {
    get total(): number {
      throw new Error('not loaded');
    },
  };
  expect([unreadable, 'x'.repeat(100_000)].map((result) => packResult(result, Infinity))).toEqual([null, null]);
});

it("the leader's result is ignored if it lists a buffer that it lacks", () => {
  expect(unpackResult({ result: {}, buffers: [['result', 'id']] })).toBeUndefined();
});

import { expect, it, vi } from 'vitest';
import { QuorateError, TimeoutError } from '../../../src/core/errors.ts';
import type { DropReason } from '../../../src/core/transport.ts';
import type { PositionedBody } from '../../../src/host/forwarding/forwarding-channel.ts';
import { ForwardingQueue } from '../../../src/host/forwarding/forwarding-queue.ts';
import type { OnReceipt } from '../../../src/host/forwarding/forwarding.ts';
import { NotLeaderError } from '../../../src/host/log/log-errors.ts';
import { RequestError } from '../../../src/host/requests/request.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

/** Fills the initial window by itself. */
const LARGE = new Uint8Array(300_000);

/** The queue of a follower of `a`, whose requests the test answers. */
function follower(maxUncommittedBytes = 1000) {
  const clock = new VirtualClock();
  const state = { leader: 'a' as string | null, currentTerm: 1 };
  const requests: {
    to: string;
    term: number;
    onReceipt: OnReceipt;
    resolve(reply: null): void;
    reject(error: unknown): void;
  }[] = [];
  const forwarding = {
    lastDrop: null as DropReason | null,
    propose: (to: string, { term }: PositionedBody, _options: unknown, onReceipt: OnReceipt) =>
      new Promise((resolve, reject) => requests.push({ to, term, onReceipt, resolve, reject })),
    probe: vi.fn(() => new Promise(() => {})),
    awaitDrained: vi.fn(),
    onClose(): void {},
  };
  const tuning = {
    id: 'b',
    electionTimeoutMs: 1000,
    heartbeatIntervalMs: 100,
    maxInflightBytes: 1,
    maxUncommittedBytes,
  };
  const queue = new ForwardingQueue(
    { clock, callTimeoutMs: 1000, tuning } as never,
    state as never,
    forwarding as never,
  );
  function propose(command = LARGE): { error?: unknown } {
    const result: { error?: unknown } = {};
    const reply = queue.propose({
      command,
      options: undefined,
      followsLeader: false,
      onSend() {},
      onReceipt() {},
      onLeading() {},
    });
    reply.catch((error: unknown) => (result.error = error));
    return result;
  }
  return { clock, state, requests, forwarding, propose };
}

it('a proposal names the new term if the same leader was elected again', () => {
  const { state, requests, propose } = follower();
  propose();
  requests[0]!.onReceipt({ term: 1, index: 1 }, () => {}, 0);
  state.currentTerm = 2;
  propose();
  expect(requests.map(({ term }) => term)).toEqual([1, 2]);
});

it.each([
  ['a refusal', 2, new RequestError('overloaded', '')],
  ['`not-leader`', 1, new NotLeaderError(null)],
  ['a lost connection', 2, new QuorateError('connection-lost', '')],
  ['a timeout', 1, new TimeoutError('the request', 1)],
])('after %s of the request that fills the window, %i requests have been sent', async (_, count, error) => {
  const { clock, requests, propose } = follower();
  propose();
  propose();
  requests[0]!.reject(error);
  await clock.run(1);
  expect(requests).toHaveLength(count);
});

it('a request that the transport has dropped takes no space in the window', () => {
  const { requests, forwarding, propose } = follower();
  forwarding.lastDrop = 'dropped';
  propose();
  propose();
  expect(requests).toHaveLength(2);
});

it('the window holds back a proposal until its deadline', async () => {
  const { clock, requests, propose } = follower();
  propose(Uint8Array.of(1));
  requests[0]!.onReceipt({ term: 1, index: 1 }, () => {}, 0);
  requests[0]!.resolve(null);
  propose();
  propose();
  await clock.run(2000);
  expect(requests).toHaveLength(2);
});

it.each([
  [1000, 64],
  [80 << 20, 80],
])('with `maxUncommittedBytes` %i, %i MiB may wait, and the next caller is held', (maxUncommittedBytes, count) => {
  const { forwarding, propose } = follower(maxUncommittedBytes);
  const mebibyte = new Uint8Array(1 << 20);
  for (let i = 0; i <= count; i++) propose(mebibyte);
  expect(() => propose(mebibyte)).toThrow(expect.objectContaining({ code: 'overloaded' }));
  expect(forwarding.awaitDrained.mock.calls).toEqual([['a']]);
});

it('a waiting proposal is kept while no leader is known, and goes to the next leader', async () => {
  const { clock, state, requests, propose } = follower();
  propose();
  propose();
  state.leader = null;
  requests[0]!.onReceipt({ term: 1, index: 1 }, () => {}, 0);
  Object.assign(state, { leader: 'c', currentTerm: 2 });
  await clock.run(100);
  expect(requests.map(({ to }) => to)).toEqual(['a', 'c']);
});

it.each([
  ['transferring', 2],
  ['closed', 1],
])('a proposal that a leader refuses as `%s` is sent to that leader %i times', async (code, count) => {
  const { clock, requests, propose } = follower();
  propose();
  requests[0]!.reject(new RequestError(code, '', { outcome: 'failed' }));
  await clock.run(500);
  expect(requests).toHaveLength(count);
});

it('a proposal that a closing leader may have appended is not sent to the next leader', async () => {
  const { clock, state, requests, propose } = follower();
  const result = propose();
  requests[0]!.reject(new RequestError('closed', '', { outcome: 'unknown' }));
  Object.assign(state, { leader: 'c', currentTerm: 2 });
  await clock.run(500);
  expect([requests.length, result.error]).toMatchObject([1, { outcome: 'unknown' }]);
});

it('a proposal that is refused while the node closes rejects with `closed`', async () => {
  const { clock, requests, forwarding, propose } = follower();
  const result = propose();
  requests[0]!.reject(new NotLeaderError(null));
  forwarding.onClose();
  await clock.run(0);
  expect(result.error).toMatchObject({ code: 'closed' });
});

it('a proposal for a new leader waits briefly for the former leader to answer earlier proposals', async () => {
  const { clock, state, requests, propose } = follower();
  propose();
  Object.assign(state, { leader: 'c', currentTerm: 2 });
  propose();
  expect(requests.map(({ to }) => to)).toEqual(['a']);
  await clock.run(500);
  expect(requests.map(({ to }) => to)).toEqual(['a', 'c']);
});

it('the window still limits commands whose transmission takes more than a tenth of `callTimeoutMs`', async () => {
  const { clock, requests, propose } = follower();
  for (let i = 0; i < 30; i++) propose(new Uint8Array(1 << 20));
  await clock.run(200);
  requests[0]!.onReceipt({ term: 1, index: 0 }, () => {}, clock.now());
  expect(requests).toHaveLength(1 + 3);
});

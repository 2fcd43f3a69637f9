import { describe, expect, it } from 'vitest';
import type { Channel, ChannelListener, DropReason, NodeId } from '../../../src/entries/core.ts';
import { openRequests, RequestError, type RequestContext, type RequestHandler } from '../../../src/entries/host.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { BusyLoopClock } from '../../core/busy-loop-clock.ts';

type Sent = { readonly type: string; readonly id: number; readonly run: number } & Readonly<Record<string, unknown>>;

/** A channel that records sent messages, and drops the messages that `drop` selects. */
class DroppingChannel implements Channel {
  readonly name = 'requests';
  readonly supports = { ordered: true, maxBytes: 1000 };
  readonly sent: Sent[] = [];
  listener!: ChannelListener;
  drop: (message: Sent) => DropReason | null = () => null;

  trySend(_: NodeId, message: Sent): DropReason | null {
    const reason = this.drop(message);
    if (reason === null) this.sent.push(message);
    return reason;
  }

  send(to: NodeId, message: Sent): boolean {
    return this.trySend(to, message) === null;
  }

  listen(listener: ChannelListener): () => void {
    this.listener = listener;
    return () => {};
  }
}

describe('a request that the channel drops', () => {
  it.each<[string, DropReason]>([
    ['too-large', 'too-large'],
    ['overloaded', 'queue-full'],
    ['closed', 'closed'],
    ['unreachable', 'unreachable'],
    ['unreachable', 'dropped'],
  ])('fails with %s when the drop reason is %s', async (code, reason) => {
    const channel = new DroppingChannel();
    channel.drop = () => reason;
    const requests = openRequests(channel, { clock: new VirtualClock() });
    await expect(requests.request('b', 1)).rejects.toMatchObject({ code, outcome: 'failed' });
    expect(requests.status().pending).toBe(0);
  });
});

/** Serves one request on a channel that applies `drop`, and returns the replies that were sent. */
function answersTo(handler: RequestHandler, drop: (message: Sent) => DropReason | null): readonly Sent[] {
  const channel = new DroppingChannel();
  channel.drop = drop;
  openRequests(channel, { clock: new VirtualClock(), handler });
  channel.listener.message('client', { type: 'request', run: 1, id: 1, body: null });
  return channel.sent;
}

describe('an oversized request', () => {
  it("fails with an error that states the peer's size limit", async () => {
    const channel = Object.assign(new DroppingChannel(), { maxBytesTo: () => 1234 });
    channel.drop = () => 'too-large';
    const request = openRequests(channel, { clock: new VirtualClock() }).request('b', 'large');
    await expect(request).rejects.toThrow('a message to b, which takes 1234 bytes');
  });
});

describe('an oversized reply', () => {
  it('is replaced by a backward-compatible `reply-dropped` error that includes the reason', () => {
    const answers = answersTo(
      () => 'large',
      ({ type }) => (type === 'reply' ? 'too-large' : null),
    );
    expect(answers).toMatchObject([
      { type: 'error', code: 'reply-dropped', outcome: 'unknown', details: { reason: 'too-large' } },
    ]);
  });

  it('is truncated and resent without `details` if it is an error reply', () => {
    const handler = (): never => {
      throw new RequestError('not-leader', 'x'.repeat(10_000), { details: 'large' });
    };
    const answers = answersTo(handler, ({ details }) => (details === undefined ? null : 'too-large'));
    expect(answers).toMatchObject([{ code: 'not-leader', outcome: 'failed' }]);
    expect(answers[0]).not.toHaveProperty('details');
    expect(String(answers[0]!['message']).length).toBeLessThan(1000);
  });
});

describe('a request whose deadline passes while the event loop is blocked', () => {
  it('resolves with a reply that arrived in the meantime', async () => {
    const [platform, channel] = [new BusyLoopClock(), new DroppingChannel()];
    const requests = openRequests(channel, { clock: platform, timeoutMs: 100 });
    const answer = requests.request('b', 1);
    platform.advance(800);
    channel.listener.message('b', { ...channel.sent[0], type: 'reply', body: 'in time' });
    platform.drain();
    expect(await answer).toBe('in time');
    expect(requests.status().lateReplies).toBe(0);
  });

  it('times out if no reply has arrived', async () => {
    const [platform, channel] = [new BusyLoopClock(), new DroppingChannel()];
    const answer = openRequests(channel, { clock: platform, timeoutMs: 100 }).request('b', 1);
    platform.advance(800);
    platform.drain();
    await expect(answer).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
  });
});

it('a request sent before its peer becomes reachable stays pending', () => {
  const channel = new DroppingChannel();
  const requests = openRequests(channel, { clock: new VirtualClock() });
  requests.request('server', null).catch(expect.unreachable);
  channel.listener.peer?.('server', true);
  expect(requests.status().pending).toBe(1);
});

it('`Requests` sends no cancel message at the deadline of an answered request', async () => {
  const [clock, channel] = [new VirtualClock(), new DroppingChannel()];
  const answer = openRequests(channel, { clock, timeoutMs: 100 }).request('server', null);
  channel.listener.message('server', { ...channel.sent[0], type: 'reply', body: 'in time' });
  await answer;
  await clock.run(200);
  expect(channel.sent).toHaveLength(1);
});

describe('serving requests', () => {
  /** Creates a server whose handler replies only when the test calls an entry of `answers`. */
  function server() {
    const [channel, contexts, answers] = [new DroppingChannel(), [] as RequestContext[], [] as (() => void)[]];
    const handler: RequestHandler = (_, context) => {
      contexts.push(context);
      return new Promise<void>((resolve) => answers.push(resolve));
    };
    const requests = openRequests(channel, { clock: new VirtualClock(), handler });
    const receive = (type: 'request' | 'cancel', run = 1): void =>
      channel.listener.message('client', { type, run, id: 1, body: null });
    return { channel, contexts, answers, requests, receive };
  }

  it('sends no reply to a cancelled request', async () => {
    const { channel, answers, receive } = server();
    receive('request');
    receive('cancel');
    answers[0]!();
    await new Promise((resolve) => setImmediate(resolve));
    expect(channel.sent).toEqual([]);
  });

  it('gives the handler an aborted `signal` even if `signal` is first read after cancellation', () => {
    const { contexts, receive } = server();
    receive('request');
    receive('cancel');
    expect(contexts[0]!.signal.aborted).toBe(true);
  });

  it('serves a restarted client that reuses the id of a request still in progress', () => {
    const { requests, receive } = server();
    receive('request', 1);
    receive('request', 2);
    expect(requests.status().serving).toBe(2);
  });
});

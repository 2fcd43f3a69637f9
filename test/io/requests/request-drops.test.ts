import { describe, expect, it } from 'vitest';
import type { Channel, ChannelListener, DropReason, NodeId } from '../../../src/entries/core.js';
import { openRequests, RequestError, type RequestContext, type RequestHandler } from '../../../src/entries/host.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { Platform } from '../../base/core/platform.js';

type Sent = { readonly type: string; readonly id: number; readonly run: number } & Readonly<Record<string, unknown>>;

/** A channel that notes what is sent, and drops what a test wants. */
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

describe('a request that was not handed over has failed', () => {
  it.each<[string, DropReason]>([
    ['too-large', 'too-large'],
    ['overloaded', 'queue-full'],
    ['closed', 'closed'],
    ['unreachable', 'unreachable'],
    ['unreachable', 'dropped'],
  ])('as %s, since the channel says %s', async (code, reason) => {
    const channel = new DroppingChannel();
    channel.drop = () => reason;
    const requests = openRequests(channel, { clock: new VirtualClock() });
    await expect(requests.request('b', 1)).rejects.toMatchObject({ code, outcome: 'failed' });
    expect(requests.status().pending).toBe(0);
  });
});

/** What a server answers whose channel drops some answers. */
function answersTo(handler: RequestHandler, drop: (message: Sent) => DropReason | null): readonly Sent[] {
  const channel = new DroppingChannel();
  channel.drop = drop;
  openRequests(channel, { clock: new VirtualClock(), handler });
  channel.listener.message('client', { type: 'request', run: 1, id: 1, body: null });
  return channel.sent;
}

describe('a request that does not fit', () => {
  it('says what the peer takes', async () => {
    const channel = Object.assign(new DroppingChannel(), { maxBytesTo: () => 1234 });
    channel.drop = () => 'too-large';
    const request = openRequests(channel, { clock: new VirtualClock() }).request('b', 'large');
    await expect(request).rejects.toThrow('a message to b, which takes 1234 bytes');
  });
});

describe('an answer that does not fit', () => {
  it('is replaced by an error that callers of all versions know, and that says why', () => {
    const answers = answersTo(
      () => 'large',
      ({ type }) => (type === 'reply' ? 'too-large' : null),
    );
    expect(answers).toMatchObject([
      { type: 'error', code: 'reply-dropped', outcome: 'unknown', details: { reason: 'too-large' } },
    ]);
  });

  it('since it is an error with large details goes without them', () => {
    const handler = (): never => {
      throw new RequestError('not-leader', 'x'.repeat(10_000), { details: 'large' });
    };
    const answers = answersTo(handler, ({ details }) => (details === undefined ? null : 'too-large'));
    expect(answers).toMatchObject([{ code: 'not-leader', outcome: 'failed' }]);
    expect(answers[0]).not.toHaveProperty('details');
    expect(String(answers[0]!['message']).length).toBeLessThan(1000);
  });
});

describe('a process that was busy when the time of a request was up', () => {
  it('takes the answer that has arrived meanwhile', async () => {
    const [platform, channel] = [new Platform(), new DroppingChannel()];
    const requests = openRequests(channel, { clock: platform, timeoutMs: 100 });
    const answer = requests.request('b', 1);
    platform.advance(800);
    channel.listener.message('b', { ...channel.sent[0], type: 'reply', body: 'in time' });
    platform.rest();
    expect(await answer).toBe('in time');
    expect(requests.status().lateReplies).toBe(0);
  });

  it('gives it up when there is none', async () => {
    const [platform, channel] = [new Platform(), new DroppingChannel()];
    const answer = openRequests(channel, { clock: platform, timeoutMs: 100 }).request('b', 1);
    platform.advance(800);
    platform.rest();
    await expect(answer).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
  });
});

it('a request that was handed over before its peer came into reach waits for the answer', () => {
  const channel = new DroppingChannel();
  const requests = openRequests(channel, { clock: new VirtualClock() });
  requests.request('server', null).catch(expect.unreachable);
  channel.listener.peer?.('server', true);
  expect(requests.status().pending).toBe(1);
});

it('a request that was answered is not cancelled when its time is up', async () => {
  const [clock, channel] = [new VirtualClock(), new DroppingChannel()];
  const answer = openRequests(channel, { clock, timeoutMs: 100 }).request('server', null);
  channel.listener.message('server', { ...channel.sent[0], type: 'reply', body: 'in time' });
  await answer;
  await clock.run(200);
  expect(channel.sent).toHaveLength(1);
});

it('a handler that is no function is refused, also by serve', () => {
  const requests = openRequests(new DroppingChannel(), { clock: new VirtualClock() });
  expect(() => requests.serve({} as never)).toThrow('handler');
});

describe('a requester', () => {
  /** A server whose handler answers when the test says so, and what it sends. */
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

  it('that gave up is sent no answer', async () => {
    const { channel, answers, receive } = server();
    receive('request');
    receive('cancel');
    answers[0]!();
    await new Promise((resolve) => setImmediate(resolve));
    expect(channel.sent).toEqual([]);
  });

  it('that gave up is known to a handler that first asks for its signal later', () => {
    const { contexts, receive } = server();
    receive('request');
    receive('cancel');
    expect(contexts[0]!.signal.aborted).toBe(true);
  });

  it('that was started anew is served, though a request of its former run with the same number still is', () => {
    const { requests, receive } = server();
    receive('request', 1);
    receive('request', 2);
    expect(requests.status().serving).toBe(2);
  });
});

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { InvalidOptionError } from '../../../src/entries/core.ts';
import {
  Membership,
  packMessage,
  type Member,
  type MembershipMessage,
  type MembershipOptions,
} from '../../../src/entries/membership.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { memberOf, runOf } from './machine-harness.ts';

/** Member a on a mock transport, whose messages all come from b. */
function start(options: Partial<MembershipOptions> = {}, address: string | null = 'a:1') {
  const clock = new VirtualClock();
  const addresses = new Map<string, string | null>();
  const sentTo: unknown[] = [];
  let listener: { message(from: string, value: unknown): void };
  const channel = {
    supports: { maxBytes: Infinity, maxDatagramBytes: 1000 as number | undefined },
    send: (to: string) => sentTo.push(addresses.get(to)) > 0,
    listen(given: typeof listener) {
      listener = given;
      return () => {};
    },
  };
  const transport = {
    id: 'a',
    channel: () => channel,
    status: () => ({ address, peers: Array.from(addresses, ([id, address]) => ({ id, address })) }),
    setAddress(id: string, address: string | null) {
      if (address === 'invalid') throw new InvalidOptionError('address', address, 'host:port');
      addresses.set(id, address);
    },
  } as never;
  const onError = vi.fn();
  const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 100, pid: 1 };
  const membership = new Membership({ transport, gpid, clock, seed: 1, onError, ...options });
  onTestFinished(() => membership.close());
  const receive = (message: MembershipMessage) => {
    listener.message('b', packMessage(message));
    return clock.run(0);
  };
  const gossip = (...members: Member[]) =>
    receive({ type: 'gossip', updates: members.map((member) => ({ member, accuser: null })), events: [] });
  return { membership, clock, channel, addresses, sentTo, onError, receive, gossip };
}

it.each([
  ['0.0.0.0:7', {}, '10.0.0.1:7'],
  ['[::]:7', {}, '10.0.0.1:7'],
  ['10.0.0.0:7', {}, '10.0.0.0:7'],
  [null, {}, null],
  ['a:1', { address: 'public:2' }, 'public:2'],
  ['a:1', { address: null }, null],
])('a member that listens at %s with %j announces %s', (listening, options, announced) => {
  expect(start(options, listening).membership.status().self.address).toBe(announced);
});

it("the transport keeps a member's latest address until the member leaves or is forgotten", async () => {
  const { gossip, addresses, clock } = start({ forgetAfterMs: 100 });
  await gossip(...[...'bcde'].map((name) => memberOf(name)));
  await gossip(
    memberOf('b', { incarnation: 1, address: 'b:2' }),
    memberOf('c', { run: runOf(200), address: 'c:2' }),
    memberOf('d', { state: 'left' }),
  );
  await clock.run(50);
  await gossip(memberOf('e', { state: 'failed' }));
  await clock.run(99);
  expect([...addresses.values()]).toEqual(['b:2', 'c:2', null, 'e:1']);
  await clock.run(2);
  expect([...addresses.values()]).toEqual(['b:2', 'c:2', null, null]);
});

it.each([
  ['old:1', 1000, ['b:1', 'old:1']],
  ['old:1', undefined, ['b:1']],
  ['invalid', 1000, ['b:1']],
  ['b:1', 1000, ['b:1']],
])(
  'a member corrects stale gossip about address %s (`maxDatagramBytes` %s) by notifying %j',
  async (address, maxDatagramBytes, expected) => {
    const { gossip, channel, addresses, sentTo, onError } = start();
    channel.supports.maxDatagramBytes = maxDatagramBytes;
    await gossip(memberOf('b'));
    await gossip(memberOf('b', { run: runOf(50), address }));
    expect([sentTo.sort(), addresses.get('b'), onError.mock.calls]).toEqual([expected, 'b:1', []]);
  },
);

it('concurrent joins register all their seeds, and one response resolves them all', async () => {
  const { membership, addresses, receive } = start();
  const joins = Promise.all([membership.join({ b: 'b:1', c: 'c:1' }), membership.join({ d: 'd:1' })]);
  await receive({ type: 'sync', ask: false, time: 0, members: [] });
  await joins;
  expect([...addresses.values()]).toEqual(['b:1', 'c:1', 'd:1']);
});

describe('a newer process with the same name', () => {
  const holder = memberOf('a', { run: runOf(200), address: 'other:1' });
  const sameId = { code: 'same-id' };

  it('rejects pending and later joins with `same-id`', async () => {
    const { membership, gossip, clock, onError } = start();
    const open = Promise.allSettled([membership.join(['b']), membership.join(['c'])]);
    await gossip(holder);
    const later = Promise.allSettled([membership.join(['b'], { timeoutMs: 5 })]);
    await clock.run(10);
    expect([...(await open), ...(await later)]).toMatchObject(Array(3).fill({ reason: sameId }));
    expect(onError).not.toHaveBeenCalled();
  });

  it('is reported to onError', async () => {
    const { gossip, onError } = start();
    await gossip(holder);
    expect(onError.mock.calls).toMatchObject([[sameId]]);
  });

  it('is reported to the `conflict` listener instead of `onError`', async () => {
    const { membership, gossip, onError } = start();
    const listener = vi.fn();
    membership.on('conflict', listener);
    await gossip(holder);
    expect([listener.mock.calls, onError.mock.calls]).toEqual([[[holder]], []]);
  });
});

it('a member whose answer cannot be read counts as missing', async () => {
  const { membership, gossip, receive, clock } = start();
  await gossip(memberOf('b'), memberOf('c'));
  const query = membership.query('q', null, { timeoutMs: 5 });
  await receive({ type: 'answer', to: 'a', by: 'b', time: 1, body: Uint8Array.of(0xc1) });
  await receive({ type: 'answer', to: 'a', by: 'c', time: 1, body: Uint8Array.of(7) });
  await clock.run(10);
  expect(await query).toEqual({ answers: new Map([['c', 7]]), missing: ['a', 'b'] });
});

it('`close()` settles all joins and queries, and makes `leave()` a no-op', async () => {
  const { membership, clock } = start();
  const sent = membership.query('sent');
  await clock.run(0);
  const calls = [sent, membership.query('not yet sent'), membership.join(['b']), membership.query('waits for b')];
  const ends = Promise.allSettled(calls);
  await membership.close();
  expect((await ends).map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'rejected']);
  await expect(membership.leave()).resolves.toBeUndefined();
});

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import type { Transport } from '../../../src/entries/core.ts';
import { openRequests, RequestError, type ReplicatedLog } from '../../../src/entries/host.ts';
import { LeaderRoute, serveClients } from '../../../src/entries/host/sessions.ts';
import { NotLeaderError } from '../../../src/entries/raft.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';

const redirectToB = (): RequestError => new RequestError('not-leader', 'ask b', { details: { leader: 'b' } });

/** Starts members of a fake log. Followers redirect to the leader, which responds with its id. */
function start(leaderOf: (id: string) => string | null, addresses: Readonly<Record<string, string | null>>) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const asked: string[] = [];
  for (const id of Object.keys(addresses).slice(0, 3)) {
    const propose = async (): Promise<string> => {
      asked.push(id);
      if (leaderOf(id) !== id) throw new NotLeaderError(leaderOf(id));
      return id;
    };
    const log = { propose, status: () => ({ addresses }) } as unknown as ReplicatedLog;
    serveClients(openRequests(network.transport(id).channel('clients'), { clock }), log);
  }
  const transport = network.transport('client');
  const requests = openRequests(transport.channel('clients'), { clock });
  return { clock, asked, route: new LeaderRoute({ transport, requests, members: ['a'] }) };
}

async function settled<T>(clock: VirtualClock, promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  await clock.run(5000);
  return promise;
}

describe('LeaderRoute', () => {
  it('follows a `not-leader` redirect, even to a previously unknown member', async () => {
    const { clock, route } = start(() => 'c', { a: null, b: null, c: null });
    expect(await settled(clock, route.propose(new Uint8Array(1)))).toBe('c');
    expect([route.leader, route.members]).toEqual(['c', ['a', 'b', 'c']]);
  });

  it.each([
    ['moves an idempotent request', true, 'b'],
    ['does not move a non-idempotent request', false, 'timeout'],
  ])('%s from a silent member to a newly found leader', async (_, idempotent, answer) => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    const [a, b] = ['a', 'b'].map((id) => openRequests(network.transport(id).channel('clients'), { clock }));
    a!.serve((body) => {
      if (body === 'members') return { a: null, b: null };
      return body === 'watch' ? new Promise(() => {}) : Promise.reject(redirectToB());
    });
    b!.serve((body) => (body === 'members' ? {} : 'b'));
    const transport = network.transport('client');
    const requests = openRequests(transport.channel('clients'), { clock });
    const route = new LeaderRoute({ transport, requests, members: ['a', 'b'] });
    const waiting = route.ask('watch', undefined, 8000, idempotent).catch((error: { code: string }) => error.code);
    await settled(clock, route.propose(new Uint8Array(1)));
    expect(await settled(clock, waiting)).toBe(answer);
  });

  it('rejects an unanswered command with an unknown outcome when the leader changes', async () => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    const open = (transport: Transport) => openRequests(transport.channel('clients'), { clock });
    open(network.transport('a')).serve((body) => (body === 'members' ? {} : new Promise(() => {})));
    const transport = network.transport('client');
    const route = new LeaderRoute({ transport, requests: open(transport), members: ['a', 'b'] });
    const waiting = route.propose(new Uint8Array(1)).catch((error: unknown) => error);
    await clock.run(100);
    route.follow('b');
    expect(await settled(clock, waiting)).toMatchObject({ code: 'not-leader', outcome: 'unknown' });
  });

  it.each([
    ['redirects a command that a responsive follower refuses', true, 'b'],
    ['abandons a command at a follower that has just fallen silent', false, 'unknown'],
  ])('%s, if the leader is found meanwhile', async (_, isResponsive, expected) => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    const open = (transport: Transport) => openRequests(transport.channel('clients'), { clock });
    open(network.transport('a')).serve((body) => {
      if (typeof body === 'string') return {};
      route.follow('b');
      return isResponsive ? Promise.reject(redirectToB()) : new Promise(() => {});
    });
    open(network.transport('b')).serve((body) => (body === 'members' ? {} : 'b'));
    const transport = network.transport('client');
    const route = new LeaderRoute({ transport, requests: open(transport), members: ['a', 'b'] });
    const onResult = vi.fn();
    void route
      .ask('query')
      .then(() => route.propose(new Uint8Array(1)))
      .then(onResult, ({ outcome }: { outcome: string }) => onResult(outcome));
    await clock.run(400);
    expect(onResult).toHaveBeenCalledWith(expected);
  });

  it('deduplicates added members', () => {
    const { route } = start(() => 'a', { a: null });
    route.addMembers(['b', 'a', 'b']);
    expect(route.members).toEqual(['a', 'b']);
  });

  it('evicts the oldest members when its member list exceeds 256 entries', () => {
    const { route } = start(() => 'a', { a: null });
    for (let i = 0; i < 300; i++) route.addMembers(['a', `m${i}`]);
    expect(route.members).toEqual(['a', ...Array.from({ length: 255 }, (_, i) => `m${45 + i}`)]);
  });

  it('follows only one redirect per call when members redirect to each other', async () => {
    const { clock, asked, route } = start((id) => (id === 'a' ? 'b' : 'a'), { a: null, b: null });
    await expect(settled(clock, route.propose(new Uint8Array(1)))).rejects.toMatchObject({ code: 'not-leader' });
    expect(asked).toEqual(['a', 'b']);
  });

  it('gives up on an unresponsive member within a second', async () => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    network.transport('a'); // a is still starting, so nothing listens yet
    const transport = network.transport('client');
    const requests = openRequests(transport.channel('clients'), { clock });
    const route = new LeaderRoute({ transport, requests, members: ['a', 'b'] });
    const call = route.ask('wait for a change', undefined, 40_000);
    const refusal = expect(call).rejects.toMatchObject({ code: 'unreachable', outcome: 'failed' });
    await clock.run(1000);
    await refusal;
    expect(route.leader).toBe('b');
  });

  it('rejects a call with `unreachable` if a restarted member does not respond', async () => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    const [member, transport] = [network.transport('a'), network.transport('client')];
    openRequests(member.channel('clients'), { clock }).serve(() => ({}));
    const requests = openRequests(transport.channel('clients'), { clock });
    const route = new LeaderRoute({ transport, requests, members: ['a', 'b'] });
    await settled(clock, route.ask('first'));
    await member.close();
    network.transport('a');
    await clock.run(10);
    await expect(settled(clock, route.ask('second'))).rejects.toMatchObject({ code: 'unreachable', outcome: 'failed' });
  });

  it('moves on to another member when there is no leader', async () => {
    const { clock, route } = start(() => null, { a: null, b: null });
    await expect(settled(clock, route.propose(new Uint8Array(1)))).rejects.toThrow();
    expect(route.leader).toBe('b');
  });

  it('keeps at most 256 members from a longer member list', async () => {
    const many = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [i === 0 ? 'a' : `m${i}`, null]));
    const { clock, route } = start(() => 'a', many);
    await settled(clock, route.learnMembers());
    expect(route.members).toHaveLength(256);
  });

  it('throws if `members` is empty', () => {
    const transport = new MemoryNetwork().transport('client');
    const requests = openRequests(transport.channel('clients'));
    expect(() => new LeaderRoute({ transport, requests, members: [] })).toThrow(
      'members is "empty"; it must be a list with',
    );
  });
});

it('a call can be aborted while `LeaderRoute` is fetching the member list', async () => {
  const [network, giveUp] = [new MemoryNetwork(), new AbortController()];
  network
    .transport('a')
    .channel('c')
    .listen({ message: () => giveUp.abort(new Error('enough')) });
  const transport = network.transport('client');
  const requests = openRequests(transport.channel('c'), { clock: new VirtualClock() });
  await expect(new LeaderRoute({ transport, requests, members: ['a'] }).ask(1, giveUp.signal)).rejects.toThrow(
    'enough',
  );
});

/** A route to `a` and `b`, which answer requests as the test says. */
function routeTo(answer: (id: string, body: unknown) => unknown) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  for (const id of 'ab')
    openRequests(network.transport(id).channel('clients'), { clock }).serve((body) => answer(id, body));
  const transport = network.transport('client');
  const requests = openRequests(transport.channel('clients'), { clock, timeoutMs: 60_000 });
  onTestFinished(() => requests.close());
  return { clock, route: new LeaderRoute({ transport, requests, members: ['a', 'b'] }) };
}

it("`LeaderRoute` reports an unknown outcome if a command's recipient stops answering pings", async () => {
  const { clock, route } = routeTo((): unknown => (clock.now() === 0 ? {} : new Promise(() => {})));
  await settled(clock, route.propose(Uint8Array.of(1)));
  const rejected = vi.fn();
  route.propose(Uint8Array.of(2)).catch(rejected);
  await clock.run(6000);
  expect(rejected).not.toHaveBeenCalled();
  await clock.run(1000);
  expect(rejected.mock.calls).toMatchObject([[{ code: 'unavailable', outcome: 'unknown' }]]);
});

it('`LeaderRoute` polls a member again after the member reports that it knows no leader', async () => {
  const news = vi.fn<() => unknown>().mockReturnValueOnce({ leader: null }).mockReturnValue({ leader: 'b' });
  const { clock, route } = routeTo((id, body) => {
    if (body === 'members') return {};
    return id === 'a' ? new Promise(() => {}) : news();
  });
  route.propose(Uint8Array.of(1)).catch(() => {});
  await clock.run(500);
  expect(route.knownLeader).toBe('b');
});

it.each(['a', 'stranger'])('`LeaderRoute` moves to the next member when member `a` redirects to %s', async (named) => {
  const { clock, route } = routeTo((_, body) => (body === 'members' ? {} : Promise.reject(new NotLeaderError(named))));
  await expect(settled(clock, route.propose(Uint8Array.of(1)))).rejects.toMatchObject({ code: 'not-leader' });
  expect([route.leader, route.knownLeader]).toEqual(['b', null]);
});

it('`LeaderRoute` never evicts the local member from its member list', () => {
  const { route } = start(() => 'a', { a: null });
  route.addMembers(['client']);
  route.addMembers(Array.from({ length: 256 }, (_, i) => `m${i}`));
  expect(route.members.slice(0, 2)).toEqual(['client', 'm0']);
});

describe('sibling routes', () => {
  function startSiblings() {
    const { clock, route } = start(() => 'c', { a: null, b: null, c: null });
    const transport = new MemoryNetwork({ clock }).transport('client');
    const requests = openRequests(transport.channel('other'), { clock });
    return { clock, route, sibling: new LeaderRoute({ transport, requests, members: ['a'], sibling: route }) };
  }

  it('follow the leader that one of them has confirmed', async () => {
    const { clock, route, sibling } = startSiblings();
    await settled(clock, route.propose(new Uint8Array(1)));
    expect(sibling.knownLeader).toBe('c');
  });

  it('share the members that one of them has discovered', async () => {
    const { clock, route, sibling } = startSiblings();
    await settled(clock, route.propose(new Uint8Array(1)));
    expect(sibling.members).toEqual(['a', 'b', 'c']);
  });
});

it.each([
  ['before', 10, 'b'],
  ['after', 30, 'c'],
])(
  'two failed calls change the target only once if the member list arrives %s the redirect',
  async (_, listMs, target) => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    const open = (transport: Transport) => openRequests(transport.channel('clients'), { clock });
    const members = { a: null, b: null, c: null };
    let hasRefused = false;
    open(network.transport('a')).serve(async (body) => {
      if (body === 'members') return hasRefused ? sleep(clock, listMs).then(() => members) : members;
      if (body === 'redirect') await sleep(clock, 20);
      hasRefused = true;
      throw new NotLeaderError(body === 'redirect' ? 'c' : null);
    });
    for (const id of 'bc') open(network.transport(id)).serve((body) => (body === 'members' ? members : id));
    const transport = network.transport('client');
    const route = new LeaderRoute({ transport, requests: open(transport), members: ['a', 'b', 'c'] });
    await settled(clock, Promise.allSettled(['refuse', 'redirect'].map((body) => route.ask(body, undefined, 8000))));
    expect(route.leader).toBe(target);
  },
);

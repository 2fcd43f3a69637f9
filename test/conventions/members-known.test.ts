/** What sources and consumers do while a list is not known, is empty, or names servers differently. */
import { describe, expect, it, vi } from 'vitest';
import { processWarner } from '../../src/core/report.ts';
import { Feed } from '../../src/core/waiting/index.ts';
import { RoundRobin } from '../../src/entries/balancer.ts';
import { HealthGate } from '../../src/entries/balancer/layers.ts';
import { FleetCache } from '../../src/entries/cache/fleet.ts';
import { CausalBroadcast } from '../../src/entries/clock/broadcast.ts';
import type { MemberSource } from '../../src/entries/core.ts';
import { Heartbeats } from '../../src/entries/detector/heartbeats.ts';
import { allOf, heartbeatHealth, type Endpoint, type HealthSource } from '../../src/entries/health.ts';
import { balancedFetch, type BalancedFetchOptions } from '../../src/entries/http.ts';
import { reverseProxy } from '../../src/entries/http/node.ts';
import { memberEndpoints, Membership } from '../../src/entries/membership.ts';
import { openMembership } from '../../src/entries/membership/node.ts';
import { counter } from '../../src/entries/merge.ts';
import { openMergeReplica } from '../../src/entries/merge/replica.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { defineService, implement, method, rpcClient, rpcServer } from '../../src/entries/rpc.ts';
import { grpcClient, openGrpcServer } from '../../src/entries/rpc/grpc.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { openMemberSource } from '../../src/host/log/member-sources.ts';
import { Sources } from '../../src/host/members/sources.ts';
import { freePorts } from '../e2e/process/free-ports.ts';
import { nextTurn } from '../support/next-turn.ts';
import { consumers } from './members/consumers.ts';
import { A, B, C, Scene } from './members/scene.ts';
import { sources, stateMachine } from './members/sources.ts';

const shape = { sales: counter() };
const service = defineService('service', { run: method() });
const server = () => rpcServer({ services: [implement(service, { run() {} })] });

/** A source whose list the test sets. */
function manualSource(names?: (string | Endpoint)[], isKnown = true) {
  const state = { names, isKnown };
  const feed = new Feed({ newest: () => state.names, isKnown: () => state.isKnown });
  const set = (next: string[], isNowKnown = true): void => {
    Object.assign(state, { names: next, isKnown: isNowKnown });
    feed.changed();
  };
  return { source: feed as MemberSource, set };
}

function gossip(scene: Scene, id: string) {
  const transport = scene.transport(id);
  const member = scene.own(new Membership({ ...scene.options, transport, gpid: scene.gpid() }));
  const open = async () =>
    scene.own(await openMergeReplica({ ...scene.options, transport, shape, members: memberEndpoints(member) }));
  return { transport, member, open };
}

it.each(['dnsEndpoints', 'kubernetesEndpoints'])('%s is not known before its first answer', async (name) => {
  const scene = new Scene();
  const source = scene.own((await sources[name]!(scene)).source);
  expect(source.isKnown).toBe(false);
  await scene.settle(source.next());
  expect(source.isKnown).toBe(true);
});

it('a part forgets a source that has been closed', async () => {
  const feeds = new Sources();
  const source = feeds.open(
    {},
    () => [],
    () => true,
  ) as Feed<readonly Endpoint[]>;
  await source.close();
  const changed = vi.spyOn(source, 'changed');
  feeds.changed();
  expect(changed).not.toHaveBeenCalled();
});

it('a list may have the priority 0', async () => {
  const scene = new Scene();
  const ring = scene.own(
    await consumers['followEndpoints: a ring']!(manualSource([{ node: B, priority: 0 }]).source, scene),
  );
  await scene.run(10);
  expect([ring.names(), scene.reports]).toEqual([[B], []]);
});

describe('a source from gossip', () => {
  it('is not known before `join`, while no seed answers, and is known once one has', async () => {
    const scene = new Scene();
    const { member } = gossip(scene, A);
    const source = memberEndpoints(member);
    expect([(await source.next()).value, source.isKnown]).toEqual([[{ node: A }], false]);
    const joined = member.join({ [B]: B });
    await scene.run(3000);
    expect(source.isKnown).toBe(false);
    const seed = gossip(scene, B).member;
    await scene.settle(joined);
    expect([source.isKnown, memberEndpoints(seed).isKnown]).toEqual([true, true]);
  });

  it.each([
    ['no seeds', () => []],
    ['only its own address as a seed', (address: string) => [address]],
    ['a record of only its own address', (address: string) => ({ a: address })],
  ])('is known for a member with %s', async (_, seeds) => {
    const [port] = await freePorts(1);
    const listen = { host: '127.0.0.1', port: port! };
    await using member = await openMembership({ name: 'a', listen, seeds: seeds(`127.0.0.1:${port}`) });
    const members = memberEndpoints(member);
    await using cache = new FleetCache({ ttlMs: Infinity, transport: member.transport, members, load: () => 1 });
    await cache.ready();
    expect(members.isKnown).toBe(true);
  });

  it('is not known for a member whose seed address does not answer', async () => {
    const [port, unused] = await freePorts(2);
    const listen = { host: '127.0.0.1', port: port! };
    await using member = await openMembership({ name: 'a', listen, seeds: [`127.0.0.1:${unused}`], onError() {} });
    expect(memberEndpoints(member).isKnown).toBe(false);
  });

  it('stays known when the member joins further seeds', async () => {
    const { member } = gossip(new Scene(), A);
    await member.join({ [A]: A });
    member.join({ [B]: B }).catch(() => {});
    expect(memberEndpoints(member).isKnown).toBe(true);
  });

  it("makes a replica's `ready` wait for the group's values when the member joins later", async () => {
    const scene = new Scene();
    const first = gossip(scene, A);
    await first.member.join({ [A]: A });
    (await first.open()).data.sales.add(3);
    const second = gossip(scene, B);
    const replica = await second.open();
    await scene.run(10_000);
    const sales = replica.ready().then(() => replica.data.sales.value);
    expect(await scene.settle(Promise.all([sales, second.member.join({ [A]: A })]))).toEqual([3, undefined]);
  });

  it.each([
    ['without a journal', false],
    ['with values in its journal', true],
  ])("makes a replica's `ready` wait for as long as no seed has answered: %s", async (_, hasJournal) => {
    const scene = new Scene();
    const { member, transport } = gossip(scene, A);
    const options = { ...scene.options, transport, shape, ...(hasJournal && { journal: new MemoryJournal() }) };
    const earlier = await openMergeReplica({ ...options, members: [A] });
    earlier.data.sales.add(1);
    await scene.settle(earlier.close());
    await expect(scene.settle(member.join({ [B]: B }))).rejects.toMatchObject({ code: 'no-seed' });
    const replica = scene.own(await openMergeReplica({ ...options, members: memberEndpoints(member) }));
    await expect(scene.settle(replica.ready({ timeoutMs: 20_000 }))).rejects.toMatchObject({ code: 'timeout' });
  });

  it('makes a broadcast keep its values for as long as no seed has answered', async () => {
    const scene = new Scene();
    const open = (id: string) => {
      const { member, transport } = gossip(scene, id);
      if (id === A) member.join({ [B]: B }).catch(() => {});
      return scene.own(new CausalBroadcast({ ...scene.options, transport, members: memberEndpoints(member) }));
    };
    open(A).send('tea');
    await scene.run(20_000);
    const onValue = vi.fn();
    open(B).on('value', onValue);
    await scene.run(40_000);
    expect(onValue.mock.calls).toEqual([['tea', A]]);
  });

  it('makes a fleet cache report its deletes at `close` if no seed has answered', async () => {
    const scene = new Scene();
    const { member, transport } = gossip(scene, A);
    member.join({ [B]: B }).catch(() => {});
    const cache = new FleetCache({
      ttlMs: Infinity,
      ...scene.options,
      transport,
      members: memberEndpoints(member),
      load: () => 1,
    });
    await scene.settle(cache.delete('key'));
    await scene.run(20_000);
    await scene.settle(cache.close());
    expect(scene.reports.at(-1)).toMatchObject({ message: expect.stringContaining('unconfirmed deletes') });
  });

  it.each([
    ['stop waiting for a member that leaves', 'leave', 'ready'],
    ['keep waiting for a member that fails', 'fail', 'timeout'],
  ])("makes a replica's `ready` %s", async (_, end, result) => {
    const scene = new Scene();
    const [first, second] = [gossip(scene, A), gossip(scene, B)];
    await scene.settle(second.member.join({ [A]: A }));
    const replica = await second.open();
    await scene.run(100);
    await scene.settle(end === 'leave' ? first.member.leave() : first.transport.close());
    const outcome = replica.ready({ timeoutMs: 20_000 }).then(
      () => 'ready',
      ({ code }: { code: string }) => code,
    );
    expect([await scene.settle(outcome), replica.status().peers]).toEqual([result, []]);
  });

  it('lets the replica of a first member that joins nobody start at once', async () => {
    const replica = await gossip(new Scene(), A).open();
    await expect(replica.ready()).resolves.toBeUndefined(); // the clock stands still
  });

  it('lets the replica of a first member start if it follows the member through heartbeats', async () => {
    const scene = new Scene();
    const { member, transport } = gossip(scene, A);
    const options = { ...scene.options, transport };
    const heartbeats = scene.own(new Heartbeats({ ...options, gpid: scene.gpid(), members: memberEndpoints(member) }));
    const replica = scene.own(await openMergeReplica({ ...options, shape, members: heartbeats.endpoints() }));
    await expect(scene.settle(replica.ready())).resolves.toBeUndefined();
  });
});

it('a broadcast keeps its values until a provisional list is known', async () => {
  const scene = new Scene();
  const { source, set } = manualSource([A], false);
  const sender = scene.own(new CausalBroadcast({ ...scene.options, transport: scene.transport(A), members: source }));
  const receiver = scene.own(new CausalBroadcast({ ...scene.options, transport: scene.transport(B), members: [A] }));
  const onValue = vi.fn();
  receiver.on('value', onValue);
  await scene.run(1000);
  sender.send('tea');
  expect(sender.status()).toMatchObject({ id: A, isKnown: false, unsent: 1, peers: [], failed: null });
  set([A, B]);
  await scene.run(1000);
  expect(onValue.mock.calls).toEqual([['tea', A]]);
  expect(sender.status()).toMatchObject({ isKnown: true, unsent: 0, peers: [B] });
});

it('a broadcast does not send its kept values to a list that is still provisional', async () => {
  const scene = new Scene();
  const { source, set } = manualSource(undefined, false);
  const sender = scene.own(new CausalBroadcast({ ...scene.options, transport: scene.transport(A), members: source }));
  sender.send('tea');
  set([A], false);
  await scene.run(1000);
  expect(sender.status().unsent).toBe(1);
});

describe('a CRDT replica on a source', () => {
  const open = async (scene: Scene, id: string, members: MemberSource | string[]) =>
    scene.own(await openMergeReplica({ ...scene.options, transport: scene.transport(id), shape, members }));

  it.each([[[]], [[A]]])(
    'becomes ready when discovery drops a peer that never answered, and lists %j',
    async (list) => {
      const scene = new Scene();
      const { source, set } = manualSource([B]);
      const replica = await open(scene, A, source);
      await scene.run(2000);
      set(list);
      await scene.settle(replica.ready());
      expect(replica.status().peers).toEqual([]);
    },
  );

  it('keeps waiting for its peers when the list is empty only briefly', async () => {
    const scene = new Scene();
    const { source, set } = manualSource([B]);
    const replica = await open(scene, A, source);
    await scene.run(100);
    set([]);
    await scene.run(4000);
    set([B]);
    await expect(scene.settle(replica.ready({ timeoutMs: 20_000 }))).rejects.toMatchObject({ code: 'timeout' });
  });

  it('stops waiting for a silent peer that `setMembers` removes', async () => {
    const scene = new Scene();
    const replica = await open(scene, A, manualSource([B]).source);
    await scene.run(2000);
    replica.setMembers([A]);
    await expect(scene.settle(replica.ready())).resolves.toBeUndefined();
  });

  it('keeps a peer that has answered when the list becomes empty', async () => {
    const scene = new Scene();
    const { source, set } = manualSource([B]);
    const [replica] = [await open(scene, A, source), await open(scene, B, [A])];
    await scene.settle(replica.ready());
    set([]);
    await scene.run(10_000);
    expect(replica.status().peers).toEqual([B]);
  });

  it.each([
    ['reports its unshared changes at `close` if its peer vanished', 'crash', [{ code: 'unreachable' }]],
    ['reports them too if its peer vanished a while after it was unlisted', 'crash last', [{ code: 'unreachable' }]],
    ['reports nothing at `close` if its peer closed before it was unlisted', 'close first', []],
    ['reports nothing at `close` if its peer closed after it was unlisted', 'close last', []],
  ])('%s', async (_, end, reports) => {
    const scene = new Scene();
    const { source, set } = manualSource([A, B]);
    const replica = await open(scene, A, source);
    const transport = scene.transport(B);
    const peer = scene.own(
      await openMergeReplica({ clock: scene.clock, onError() {}, transport, shape, members: [A] }),
    );
    await scene.settle(Promise.all([replica.ready(), peer.ready()]));
    await scene.run(5000);
    if (!end.endsWith('last')) await scene.settle((end === 'crash' ? transport : peer).close());
    await scene.run(100);
    set([A]);
    await scene.run(100);
    if (end === 'close last') await scene.settle(peer.close());
    if (end === 'crash last') await scene.run(5000).then(() => transport.close());
    await scene.run(100);
    replica.data.sales.add(1);
    await scene.settle(replica.close());
    expect(scene.reports).toMatchObject(reports);
  });
});

describe('the source of heartbeats', () => {
  const start = (scene: Scene, id: string, more: object = {}) =>
    scene.own(new Heartbeats({ ...scene.options, transport: scene.transport(id), gpid: scene.gpid(), ...more }));
  const follow = async (scene: Scene, heartbeats: Heartbeats) => {
    const ring = scene.own(await consumers['followEndpoints: a ring']!(heartbeats.endpoints(), scene));
    return async (ms: number) => (await scene.run(ms), [...ring.names()].sort());
  };

  it('lists a member from its first heartbeat, drops it when it stops, and lists it after a restart', async () => {
    const scene = new Scene();
    const namesAfter = await follow(scene, start(scene, A, { members: [A, B] }));
    expect(await namesAfter(2000)).toEqual([A]);
    const peer = start(scene, B, { members: [A] });
    expect(await namesAfter(2000)).toEqual([A, B]);
    await scene.settle(peer.stop());
    expect(await namesAfter(100)).toEqual([A]);
    start(scene, B, { members: [A] });
    expect(await namesAfter(2000)).toEqual([A, B]);
  });

  it('omits this process unless it is a member, and follows `watch` and `unwatch`', async () => {
    const scene = new Scene();
    const heartbeats = start(scene, A, { members: [B] });
    const namesAfter = await follow(scene, heartbeats);
    for (const id of [B, C]) start(scene, id, { members: [A] });
    expect(await namesAfter(1500)).toEqual([B]);
    for (const id of [A, C]) heartbeats.watch(id);
    heartbeats.unwatch(B);
    expect(await namesAfter(100)).toEqual([A, C]);
  });

  it('lists the senders that `watchAll` adds, until `unwatch`', async () => {
    const scene = new Scene();
    const heartbeats = start(scene, A, { watchAll: true });
    const namesAfter = await follow(scene, heartbeats);
    for (const id of [B, C]) start(scene, id, { members: [A] });
    expect(await namesAfter(1500)).toEqual([B, C]);
    heartbeats.unwatch(B);
    expect(await namesAfter(10)).toEqual([C]);
  });

  it('lists only the members, not the other senders, without `watchAll`', async () => {
    const scene = new Scene();
    const heartbeats = start(scene, A, { members: [B, C] });
    for (const id of [B, C]) start(scene, id, { members: [A] });
    await scene.run(1500);
    heartbeats.unwatch(C);
    expect((await heartbeats.endpoints().next()).value).toEqual([{ node: B }]);
  });

  it('does not list a suspected peer that is watched anew', async () => {
    const scene = new Scene();
    scene.clock.soon = (callback) => void scene.clock.after(1, callback); // a later turn, as on Node.js
    const heartbeats = start(scene, A, { members: [A, B] });
    const namesAfter = await follow(scene, heartbeats);
    for (let round = 0; round < 2; round++) {
      expect(await namesAfter(60_000)).toEqual([A]);
      heartbeats.unwatch(B);
      heartbeats.watch(B);
      await nextTurn(); // the source is read before the machine has taken the commands
      expect(await namesAfter(10)).toEqual([A]);
    }
  });

  it('is known at once without `members`, and not while the list of `members` is provisional', async () => {
    const scene = new Scene();
    expect(start(scene, B).endpoints().isKnown).toBe(true);
    const source = start(scene, A, { members: manualSource([A], false).source }).endpoints();
    await scene.run(60_000);
    expect(source.isKnown).toBe(false);
  });

  it('has no list before its members have one, then keeps their weights, and ends at `close`', async () => {
    const scene = new Scene();
    const members = (async function* () {
      await new Promise<void>((resolve) => scene.clock.after(1000, resolve));
      yield [{ node: B, weight: 3, zone: 'east' }];
    })();
    const heartbeats = start(scene, A, { members });
    start(scene, B, { members: [A] });
    const source = heartbeats.endpoints();
    expect(source.isKnown).toBe(false);
    expect((await scene.settle(source.next())).value).toEqual([{ node: B, weight: 3, zone: 'east' }]);
    expect(source.isKnown).toBe(true);
    await heartbeats.close();
    expect([(await source.next()).done, (await heartbeats.endpoints().next()).done]).toEqual([true, true]);
  });

  it('stops sending heartbeats to a process that leaves the members', async () => {
    const scene = new Scene();
    const { source, set } = manualSource([A, B]);
    start(scene, A, { members: source });
    const peer = start(scene, B, { members: [A] });
    await scene.run(5000);
    expect(peer.peer(A)?.condition).toBe('trusted');
    set([A]);
    await scene.run(60_000);
    expect(peer.peer(A)?.condition).toBe('suspected');
  });
});

describe('the source of a log', () => {
  const open = async (scene: Scene, id: string, more: object = {}) => {
    const options = { ...scene.options, transport: scene.transport(id), journal: new MemoryJournal(), stateMachine };
    return scene.own(await RaftNode.open({ ...options, ...more }));
  };

  it('is not known on a joining node until that node is a member, and stays known after its removal', async () => {
    const scene = new Scene();
    const [leader, joining] = [await open(scene, A, { members: { [A]: A } }), await open(scene, B)];
    const source = joining.endpoints();
    expect(source.isKnown).toBe(false);
    await scene.settle(leader.changeMembers({ type: 'add', member: { id: B, address: B }, role: 'learner' }));
    await scene.run(1000);
    expect([(await source.next()).value, source.isKnown]).toEqual([[{ node: A }, { node: B }], true]);
    await scene.settle(leader.changeMembers({ type: 'remove', member: B }));
    await scene.run(1000);
    expect(source.isKnown).toBe(true);
  });

  it('yields no empty list on a joining node, and is not known while that node replays earlier lists', async () => {
    let members: { id: string; address: null }[] = [];
    const feeds = new Sources();
    const source = openMemberSource(feeds, {
      reporter: processWarner,
      transport: { id: B },
      currentMembers: () => members,
    });
    const first = source.next();
    members = [{ id: A, address: null }];
    feeds.changed();
    expect([(await first).value, source.isKnown]).toEqual([[{ node: A }], false]);
  });

  it('maps members with `toEndpoint`, leaves out those mapped to `null`, and ends at `close`', async () => {
    const scene = new Scene();
    const node = await open(scene, 'a', { members: { a: 'http://a.example', b: null } });
    const source = node.endpoints({ toEndpoint: ({ address }) => address });
    expect((await source.next()).value).toEqual([{ node: 'http://a.example' }]);
    await scene.settle(node.close());
    expect((await source.next()).done).toBe(true);
  });

  it('a log refuses a list that names a member twice', async () => {
    await expect(open(new Scene(), A, { members: [A, B, B] })).rejects.toThrow('without duplicates');
  });
});

describe('`ready`', () => {
  const fetch = async () => new Response();

  it('of an RPC client waits until a listed node has a server, and `status` shows the list', async () => {
    const scene = new Scene();
    const { source, set } = manualSource();
    const client = scene.own(rpcClient({ ...scene.options, transport: scene.transport(A), servers: source }));
    const fails = (text: RegExp) => expect(scene.settle(client.ready({ timeoutMs: 3000 }))).rejects.toThrow(text);
    await fails(/has not yielded/);
    expect(client.status()).toEqual({ isKnown: false, sourceError: null, servers: [] });
    set([B, C]);
    const transport = scene.transport(B);
    scene.own(rpcClient({ transport, servers: [A] }));
    await fails(/none of its 2 servers has answered/);
    const listening = scene.own(server());
    listening.listen(transport);
    await scene.settle(client.ready());
    expect(client.status()).toMatchObject({ isKnown: true, servers: [{ id: B, isAvoided: false }, { id: C }] });
    await scene.settle(listening.close());
    await fails(/none of its 2 servers has answered/);
  });

  it('of an RPC client ignores a server of weight 0', async () => {
    const scene = new Scene();
    scene.own(server()).listen(scene.transport(B));
    const { source } = manualSource([{ node: B, weight: 0 }]);
    const client = scene.own(rpcClient({ ...scene.options, transport: scene.transport(A), servers: source }));
    await expect(scene.settle(client.ready({ timeoutMs: 1000 }))).rejects.toThrow('no servers that take calls');
  });

  it('of an RPC client probes a node without a server at most ten times a second', async () => {
    const scene = new Scene();
    const transport = scene.transport(A);
    scene.own(rpcClient({ transport: scene.transport(B), servers: [A] }));
    const client = scene.own(rpcClient({ ...scene.options, transport, servers: { [B]: B } }));
    await expect(scene.settle(client.ready({ timeoutMs: 1000 }))).rejects.toMatchObject({ code: 'not-ready' });
    expect(transport.status().peers[0]!.sent).toBeLessThanOrEqual(11);
  });

  it('of an RPC client has one probe at a time for a silent node, and cancels it when it gives up', async () => {
    const scene = new Scene();
    const transport = scene.transport(A);
    const client = scene.own(rpcClient({ ...scene.options, transport, servers: { [B]: B } }));
    const trySend = vi.spyOn(transport.channel('rpc'), 'trySend');
    await expect(scene.settle(client.ready({ timeoutMs: 1000 }))).rejects.toMatchObject({ code: 'not-ready' });
    expect(trySend.mock.calls.map(([, message]) => message)).toMatchObject([{ type: 'request' }, { type: 'cancel' }]);
  });

  it('of a balanced fetch needs a server that is up and has a weight', async () => {
    const scene = new Scene();
    const balancer = new HealthGate(new RoundRobin());
    const api = scene.own(balancedFetch({ ...scene.options, servers: [{ url: B, weight: 0 }, C], balancer, fetch }));
    balancer.setHealthy(C, false);
    await expect(scene.settle(api.ready({ timeoutMs: 1000 }))).rejects.toThrow('no server is available');
    balancer.setHealthy(C, true);
    await scene.settle(api.ready());
  });

  it('of a balanced fetch does not wait for the checks of all servers', async () => {
    const scene = new Scene();
    const isHealthy = (url: string) => url.endsWith('.2') || new Promise<boolean>(() => {});
    const checks = { isHealthy, firstCheckWithinMs: 0 };
    const api = scene.own(balancedFetch({ ...scene.options, servers: [B, C], fetch, checks }));
    await expect(scene.settle(api.ready({ timeoutMs: 100 }))).resolves.toBeUndefined();
  });

  it('takes an empty list for a known one, unless it is provisional', async () => {
    const scene = new Scene();
    const { source, set } = manualSource([], false);
    const client = scene.own(rpcClient({ ...scene.options, transport: scene.transport(A), servers: source }));
    await scene.run(10);
    expect(client.status().isKnown).toBe(false);
    set([]);
    await scene.run(10);
    expect(client.status().isKnown).toBe(true);
  });

  it('of a fleet cache does not take an invalid list for a known one, and rejects at `close`', async () => {
    const scene = new Scene();
    const { source: members } = manualSource(['not a name']);
    const cache = new FleetCache({
      ttlMs: Infinity,
      ...scene.options,
      transport: scene.transport(A),
      members,
      load: () => 1,
    });
    await expect(scene.settle(cache.ready({ timeoutMs: 100 }))).rejects.toMatchObject({ code: 'not-ready' });
    const ready = cache.ready().catch((error: unknown) => error);
    await scene.settle(cache.close());
    expect(await ready).toMatchObject({ code: 'closed' });
  });

  it('of a gRPC client connects, and resolves once a server that starts later is up', async () => {
    const [port] = await freePorts(1);
    await using client = grpcClient({ servers: { stock: `127.0.0.1:${port}` }, onError() {} });
    const ready = client.ready();
    await vi.waitUntil(() => client.status().servers[0]!.state === 'failing');
    await using _ = await openGrpcServer(server(), { listen: { host: '127.0.0.1', port: port! } });
    await ready;
    expect(client.status().servers).toMatchObject([{ state: 'ready' }]);
  });

  it('of a balanced fetch waits for a provisional list to become known', async () => {
    const scene = new Scene();
    const { source, set } = manualSource([A], false);
    const api = scene.own(balancedFetch({ ...scene.options, servers: source, fetch }));
    await expect(scene.settle(api.ready({ timeoutMs: 1000 }))).rejects.toMatchObject({ code: 'not-ready' });
    set([A]);
    await scene.settle(api.ready({ timeoutMs: 1000 }));
  });

  it('of a balanced fetch with checks waits for a passed check', async () => {
    const scene = new Scene();
    let isUp = false;
    const checks = { isHealthy: () => isUp };
    const api = scene.own(balancedFetch({ ...scene.options, servers: [A], fetch, checks }));
    await expect(scene.settle(api.ready({ timeoutMs: 1000 }))).rejects.toMatchObject({ code: 'not-ready' });
    isUp = true;
    await scene.settle(api.ready());
  });

  it('refuses a timeout that would never expire by mistake', async () => {
    const api = new Scene().own(balancedFetch({ servers: [A], fetch }));
    await expect(api.ready({ timeoutMs: NaN })).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('of a reverse proxy waits until it has a server', async () => {
    const scene = new Scene();
    const proxy = scene.own(reverseProxy({ ...scene.options, servers: manualSource().source }));
    await expect(scene.settle(proxy.ready({ timeoutMs: 100 }))).rejects.toMatchObject({ code: 'not-ready' });
    proxy.setServers([B]);
    await scene.settle(proxy.ready({ timeoutMs: 100 }));
  });

  it('names the failure of the source', async () => {
    const scene = new Scene();
    const servers = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(new Error('no such service')) }) };
    const api = scene.own(balancedFetch({ ...scene.options, servers, fetch }));
    await expect(scene.settle(api.ready({ timeoutMs: 100 }))).rejects.toThrow('no such service');
  });
});

it.each(['balancedFetch', 'reverseProxy', 'tcpProxy', 'rpcClient', 'grpcClient'])(
  '%s removes its last server at an empty list only with `allowEmpty`',
  async (name) => {
    const scene = new Scene();
    const { source, set } = manualSource([B]);
    const usual = scene.own(await consumers[name]!(source, scene));
    Object.assign(scene.options, { allowEmpty: true });
    const allowing = scene.own(await consumers[name]!(source, scene));
    await scene.run(10);
    set([]);
    await scene.run(10);
    expect([usual.names(), allowing.names()]).toEqual([[B], []]);
  },
);

describe('a health gate inside `balancedFetch`', () => {
  const statesWith = (scene: Scene, source: HealthSource, servers: BalancedFetchOptions['servers']) => {
    const api = scene.own(balancedFetch({ servers, balancer: new HealthGate(new RoundRobin(), { source }) }));
    return () => api.status().map(({ state }) => state);
  };

  it.each([
    ['`host:port`', [B, C], [B, C]],
    ['URLs', [B, C], ['http://10.0.0.2', 'http://10.0.0.3']],
    ['a record', ['b', 'c'], { b: B, c: C }],
  ])('follows heartbeats when the servers are listed as %s', async (_, [up, down], servers) => {
    const scene = new Scene();
    const start = (id: string, members: object) =>
      scene.own(
        new Heartbeats({ clock: scene.clock, transport: scene.transport(id), gpid: scene.gpid(), members } as never),
      );
    const monitor = start(A, [up, down]);
    start(up!, [A]);
    const early = statesWith(scene, heartbeatHealth(monitor), servers);
    await scene.run(60_000);
    const content = { isHealthy: () => true, subscribe: () => () => {} };
    const late = statesWith(scene, allOf(heartbeatHealth(monitor), content), servers);
    expect([...early(), ...late()]).toEqual(['up', 'down', 'up', 'down']);
    start(down!, [A]);
    await scene.run(3000);
    expect([...early(), ...late()]).toEqual(['up', 'up', 'up', 'up']);
  });

  it.each([
    ['http://10.0.0.2:8080', '10.0.0.2:8080'],
    ['https://10.0.0.2', '10.0.0.2:443'],
    ['http://[fd00::2]', '[fd00::2]:80'],
  ])('knows %s as %s', (url, name) => {
    const balancer = new HealthGate(new RoundRobin());
    const api = new Scene().own(balancedFetch({ servers: [url], balancer }));
    balancer.setHealthy(name, false);
    expect(api.status()).toMatchObject([{ state: 'down' }]);
  });

  it('asks a custom source only about URLs, since it may call every other name unhealthy', () => {
    const source = { isHealthy: (node: string) => node === 'http://10.0.0.2', subscribe: () => () => {} };
    expect(statesWith(new Scene(), source, [B, C])()).toEqual(['up', 'down']);
  });

  it('keeps a server down until it is healthy under each name that was reported', () => {
    let report!: (node: string, isHealthy: boolean) => void;
    const source = { isHealthy: () => true, subscribe: (listener: typeof report) => ((report = listener), () => {}) };
    const states = statesWith(new Scene(), source, [B]);
    for (const name of [B, 'http://10.0.0.2']) report(name, false);
    report(B, true);
    expect(states()).toEqual(['down']);
    report('http://10.0.0.2', true);
    expect(states()).toEqual(['up']);
  });
});

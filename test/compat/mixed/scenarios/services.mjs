// Tests that two versions interoperate over loopback sockets, in both roles: RPC, gRPC, idempotency keys, gossip, CRDTs,
// atomic commitment, a shared cache, causal broadcast, registers, the cookie of a proxy, shards, and an agent that takes
// over the programs of another.
//   node services.mjs OLD NEW [CHECK ...]
// OLD and NEW: projects in which the two versions are installed. Exit codes: 0 success; 1 a check failed; 2 usage error.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import { copyFor, temporaryFolder, exitWithUsageError } from '../../lib/environment.mjs';
import { freeAddresses } from '../../lib/ports.mjs';
import { sleep, until } from '../../lib/waiting.mjs';

const [oldFolder, newFolder, ...names] = process.argv.slice(2);
if (newFolder === undefined) exitWithUsageError('usage: node services.mjs OLD NEW [CHECK ...]');
const load = (folder) => import(pathToFileURL(join(copyFor(folder, 'mixed/programs'), 'modules.js')));
const old = await load(oldFolder);
const next = await load(newFolder);

const listen = { host: '127.0.0.1', port: 0 };
const secret = 'shared by both versions';
const timeoutMs = 30_000;
const VALUE = { text: 'größer als 🙂', list: [null, true, -1, 0.5, 2 ** 40], bytes: new Uint8Array([0, 255]) };
/** Resources to close after the current check. */
const opened = [];
const own = (thing) => (opened.push(thing), thing);
const plain = (value) => JSON.stringify(value, (_, part) => (part instanceof Uint8Array ? [...part] : part));

/** Opens two connected transports: `a` on one version and `b` on the other. */
async function pair(one, other) {
  const a = own(await one.tcp.openTcpTransport({ id: 'a', cluster: 'mixed', listen, secret }));
  const b = own(
    await other.tcp.openTcpTransport({ id: 'b', cluster: 'mixed', listen, secret, addresses: { a: a.address } }),
  );
  await until('they connect', () =>
    [a, b].every((transport) => transport.status().peers.some(({ connected }) => connected)),
  );
  return [a, b, { a: a.address, b: b.address }];
}

async function serve(listener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  own({ close: () => (server.close(), server.closeAllConnections()) });
  return `http://127.0.0.1:${server.address().port}`;
}

async function openRegisters(one, other) {
  const transports = await pair(one, other);
  const options = { members: { a: null, b: null }, changes: { add: (sum) => sum + 1 } };
  const open = ({ paxos, memory }, at) =>
    paxos.RegisterNode.open({ ...options, transport: transports[at], journal: new memory.MemoryJournal() });
  return (await Promise.all([one, other].map(open))).map((node) => own(node));
}

const serviceOf = ({ rpc: { defineService, method, type } }) =>
  defineService('echo', {
    echo: method({ input: type(), output: type() }),
    refuse: method({}),
    hang: method({}),
    double: method({ input: type(), output: type(), stream: 'both' }),
  });

const CHECKS = {
  async rpc(one, other) {
    const { rpc, host, httpNode, rpcHttp } = one;
    let [begun, given] = [0, 0];
    const handlers = {
      echo: (input, { metadata, timeLeftMs }) => [
        input,
        metadata['global-user'],
        timeLeftMs > 0 && timeLeftMs <= timeoutMs,
      ],
      refuse: () => Promise.reject(new host.RequestError('sold-out', 'none is left', { details: { item: 7 } })),
      hang: (_, { signal }) => (
        begun++,
        new Promise((resolve) => signal.addEventListener('abort', () => resolve(void given++)))
      ),
      async *double(items) {
        for await (const item of items) yield item + item;
      },
    };
    const [a, b] = await pair(one, other);
    const server = own(rpc.rpcServer({ services: [rpc.implement(serviceOf(one), handlers)] }));
    server.listen(a);
    const api = own(
      other.http.balancedFetch({ servers: [await serve(httpNode.fetchListener(rpcHttp.httpHandler(server)))] }),
    );
    const clients = {
      tcp: own(other.rpc.rpcClient({ transport: b, servers: ['a'] })),
      json: other.rpcHttp.httpClient({ fetch: api.fetch }),
      msgpack: other.rpcHttp.httpClient({ fetch: api.fetch, type: 'application/msgpack' }),
    };
    const { address } = own(await one.grpc.openGrpcServer(server, { listen }));
    clients.grpc = own(other.grpc.grpcClient({ servers: [address] }));
    for (const [name, client] of Object.entries(clients)) {
      const calls = client.service(serviceOf(other));
      const value = ['json', 'grpc'].includes(name) ? JSON.parse(plain(VALUE)) : VALUE;
      assert.equal(
        plain(await calls.echo(value, { timeoutMs, metadata: { 'global-user': 'ann' } })),
        plain([value, 'ann', true]),
        name,
      );
      await assert.rejects(calls.refuse(undefined, { timeoutMs }), {
        code: 'sold-out',
        message: 'none is left',
        outcome: 'failed',
        details: { item: 7 },
      });
      const [caller, before] = [new AbortController(), begun];
      const hanging = assert.rejects(calls.hang(undefined, { timeoutMs: 600_000, signal: caller.signal }));
      await until(`${name}: the call arrives`, () => begun > before);
      caller.abort();
      await hanging;
      await until(`${name}: the server learns that the caller gave up`, () => given === begun);
      // Exceeds the flow-control window, so that both sides must request more.
      const items = Array.from({ length: name === 'tcp' ? 40 : 3 }, (_, at) => `${at}`.padEnd(50_000));
      const doubled = [];
      for await (const item of calls.double((async function* () { yield* items; })(), { timeoutMs })) doubled.push(item); // prettier-ignore
      assert.ok(plain(doubled) === plain(items.map((item) => item + item)), `${name}: a stream in both directions`);
    }
  },

  async parsedOutputs(one, other) {
    const outputs = {
      user: z.object({ name: z.string() }).nullish(),
      date: z.coerce.date(),
      euros: z.number().transform((cents) => cents / 100),
    };
    const shopOf = ({ rpc: { defineService, method, type } }) => {
      const methods = Object.entries(outputs).map(([name, output]) => [name, method({ input: type(), output })]);
      return defineService('shop', Object.fromEntries(methods), { parseOutput: 'server' });
    };
    const echo = (input) => input;
    const services = [one.rpc.implement(shopOf(one), { user: echo, date: echo, euros: echo })];
    const server = own(one.rpc.rpcServer({ services, onError() {} }));
    const [a, b] = await pair(one, other);
    server.listen(a);
    const servers = [await serve(one.httpNode.fetchListener(one.rpcHttp.httpHandler(server)))];
    for (const client of [
      own(other.rpc.rpcClient({ transport: b, servers: ['a'] })),
      other.rpcHttp.httpClient({ fetch: own(other.http.balancedFetch({ servers })).fetch }),
    ]) {
      const call = (name, input) => client.service(shopOf(other))[name](input, { timeoutMs });
      assert.deepEqual(await call('user', { name: 'ann', password: 'secret' }), { name: 'ann' });
      assert.deepEqual([await call('user', undefined), await call('user', null)], [undefined, null]);
      await assert.rejects(call('user', { name: 7 }), { code: 'internal' });
      assert.deepEqual(await call('date', 5), new Date(5));
      assert.equal(await call('euros', 250), 2.5);
    }
  },

  async storedKeys(one, other) {
    const members = await freeAddresses('store');
    own(await one.store.openStore({ id: 'store', members, directory: temporaryFolder() }));
    let charges = 0;
    const open = async (version) => {
      const { rpc, store } = version;
      const shop = rpc.defineService('shop', { pay: rpc.method({ input: rpc.type(), output: rpc.type() }) });
      const middleware = [
        rpc.idempotencyKeys({ store: own(await store.connectStore({ members })), owner: () => 'ann' }),
      ];
      const pay = () => (charges++, sleep(500).then(() => VALUE));
      const [a, b] = await pair(version, version);
      own(rpc.rpcServer({ middleware, services: [rpc.implement(shop, { pay })] })).listen(a);
      const client = own(rpc.rpcClient({ transport: b, servers: ['a'] })).service(shop);
      return (amount) => client.pay(amount, { timeoutMs, metadata: { 'idempotency-key': 'order-7' } });
    };
    const [pay, retry] = [await open(one), await open(other)];
    const responses = await Promise.all([pay(30), until('the first call runs', () => charges).then(() => retry(30))]);
    assert.equal(plain(responses), plain([VALUE, VALUE]));
    assert.equal(charges, 1, 'the retry waits for the response of the other server');
    await assert.rejects(retry(31), { code: 'key-reused' });
  },

  async gossip(one, other) {
    const open = async ({ membership }, name, seeds, key = secret) =>
      own(await membership.openMembership({ name, listen, secret: key, seeds, metadata: { name } }));
    const a = await open(one, 'a', []);
    const seeds = [a.transport.address];
    const all = [a, await open(other, 'b', seeds), await open(one, 'c', seeds), await open(other, 'd', seeds)];
    const [, b, c, d] = all;
    const isAlive = ({ name, state, metadata }) => state === 'alive' && metadata.name === name;
    await until('all know all', () => all.every((member) => member.members().filter(isAlive).length === 4));
    const heard = new Set();
    for (const [at, member] of all.entries()) {
      member.on('broadcast', ({ value }) => plain(value) === plain(VALUE) && heard.add(at));
      member.answer('add', (value) => value + at);
    }
    a.broadcast('deploy', VALUE);
    await until('all hear a broadcast', () => heard.size === 4);
    assert.deepEqual(Object.fromEntries((await b.query('add', 10, { timeoutMs })).answers), {
      a: 10,
      b: 11,
      c: 12,
      d: 13,
    });
    await new one.coordination.MemberRegistry(c).register('api', { address: '10.0.0.7:80', weight: 2, zone: 'west' });
    const { address, weight, zone } = await until(
      'an instance is known',
      async () => (await new other.coordination.MemberRegistry(b).list('api'))[0],
    );
    assert.deepEqual([address, weight, zone], ['10.0.0.7:80', 2, 'west']);
    assert.equal((await a.rotateKey(`${secret}, anew`, { timeoutMs })).isDone, true, 'the secret is changed');
    await d.stop();
    await until('one has left', () => [a, c].every((member) => member.member('d').state === 'left'));
    await c.close(); // simulates a crash; c restarts on the other version
    const restarted = once(a, 'restarted');
    await open(other, 'c', seeds, `${secret}, anew`);
    await restarted;
    for (const member of [a, b]) assert.equal(member.status().malformed, 0, 'all messages were understood');
  },

  async merge(one, other) {
    const [a, b, members] = await pair(one, other);
    const open = async ({ merge: { counter, map, register, set }, mergeReplica }, transport) =>
      own(
        await mergeReplica.openMergeReplica({
          transport,
          members,
          compareEveryMs: 200,
          shape: { likes: map(counter()), tags: set(), title: register() },
        }),
      );
    const x = await open(one, a);
    for (let tag = 0; tag < 1000; tag++) x.data.tags.add(tag);
    x.data.likes.get('post').add(5);
    await x.flush();
    const y = await open(other, b);
    await until('a new replica gets all', () => [...y.data.tags].length === 1000);
    y.data.tags.delete(7);
    y.data.likes.get('post').add(2);
    x.data.title.set(VALUE);
    const isLevel = ({ data }) =>
      !data.tags.has(7) && data.likes.get('post').value === 7 && plain(data.title.get()) === plain(VALUE);
    await until('changes and removals arrive', () => [x, y].every(isLevel));
    assert.deepEqual([x.status().malformed, y.status().malformed], [0, 0], 'all messages were understood');
  },

  async commit(one, other) {
    const protocols = [
      (commit) => commit.twoPhaseCommit({ prepareTimeoutMs: timeoutMs }),
      (commit) => commit.threePhaseCommit({ prepareTimeoutMs: timeoutMs }),
      (commit) => commit.paxosCommit({ acceptors: ['b'], prepareTimeoutMs: timeoutMs, leaderTimeoutMs: 2 * timeoutMs }),
    ];
    for (const protocolOf of protocols) {
      const [a, b, members] = await pair(one, other);
      const ends = new Set();
      const open = async ({ commit, memory }, transport) => {
        const end = (how) => (name) => void ends.add(`${transport.id} ${how} ${name}`);
        const participant = {
          prepare: (name) => (name === 'bad' && transport === b ? 'no' : 'yes'),
          commit: end('commits'),
          abort: end('aborts'),
        };
        return own(
          await commit.CommitNode.open({
            transport,
            members,
            journal: new memory.MemoryJournal(),
            participant,
            protocol: protocolOf(commit),
          }),
        );
      };
      const [coordinator, second] = [await open(one, a), await open(other, b)];
      assert.deepEqual(
        [await coordinator.commit('good', ['a', 'b']), await coordinator.commit('bad', ['a', 'b'])],
        ['committed', 'aborted'],
      );
      await until('both commit', () => ends.has('a commits good') && ends.has('b commits good'));
      assert.equal(await second.outcome('good'), 'committed');
      assert.equal(await second.commit('good', ['a', 'b']), 'committed', 'a retry on another node');
    }
  },

  async cache(one, other) {
    const [a, b] = await pair(one, other);
    let loads = 0;
    const settings = { members: ['a', 'b'], load: async (key) => (loads++, [key]), ownerTimeoutMs: timeoutMs };
    const caches = [
      own(new one.cacheFleet.FleetCache({ ttlMs: Infinity, ...settings, transport: a })),
      own(new other.cacheFleet.FleetCache({ ttlMs: Infinity, ...settings, transport: b })),
    ];
    const fetchAll = async () => {
      for (let key = 0; key < 20; key++)
        for (const cache of caches) assert.deepEqual(await cache.fetch(`${key}`), [`${key}`]);
    };
    await fetchAll();
    assert.equal(loads, 20, 'both take the same one for the owner of a key');
    for (let key = 0; key < 20; key++) await caches[0].delete(`${key}`);
    await fetchAll();
    assert.equal(loads, 40, 'a deletion reaches the other one');
  },

  async broadcast(one, other) {
    const [a, b] = await pair(one, other);
    const [x, y] = [
      [one, a],
      [other, b],
    ].map(([{ broadcast }, transport]) => own(new broadcast.CausalBroadcast({ transport, members: ['a', 'b'] })));
    const heard = [];
    y.on('value', (value, sender) => sender === 'a' && y.send(value + 1));
    x.on('value', (value, sender) => sender === 'b' && heard.push(value));
    for (const value of [10, 20, 30]) x.send(value);
    await until('all answers arrive', () => heard.length === 3);
    assert.deepEqual(heard, [11, 21, 31]);
  },

  async registers(one, other) {
    const nodes = await openRegisters(one, other);
    for (let sum = 1; sum <= 4; sum++) {
      const retry = { once: { client: `client-${sum}`, sequence: 1 } };
      for (const node of nodes) assert.equal(await node.change('k', 'add', null, retry), sum);
    }
  },

  async registerReplies(one, other) {
    for (const node of await openRegisters(one, other))
      for (const sum of [1, 2, 3])
        assert.equal(await node.change('k', 'add', null, { once: { client: `client-${sum}`, sequence: 1 } }), sum);
  },

  /** With this many clients, a node that supports patches sends only the changes to the table of clients. */
  async registerPatches(one, other) {
    const nodes = await openRegisters(one, other);
    const add = (node, sum) => node.change('k', 'add', null, { once: { client: `client-${sum}`, sequence: 1 } });
    for (const node of nodes) for (let sum = 1; sum <= 40; sum++) assert.equal(await add(node, sum), sum);
    assert.equal(await nodes[1].read('k'), 40);
    for (const node of nodes) assert.equal(node.status().malformed, 0, 'all messages were understood');
  },

  async cookie(one, other) {
    const servers = await Promise.all(['a', 'b', 'c', 'd'].map((name) => serve((_, response) => response.end(name))));
    const [x, y] = await Promise.all(
      [one, other].map(({ httpNode }) =>
        serve(own(httpNode.reverseProxy({ servers, sticky: { cookie: 'SRV', secret } }))),
      ),
    );
    for (const _ of servers) {
      const first = await fetch(x);
      const [name, [cookie]] = [await first.text(), first.headers.get('set-cookie').split(';')];
      for (let times = 0; times < 2; times++)
        assert.equal(await (await fetch(y, { headers: { cookie } })).text(), name, 'a user stays with a server');
    }
  },

  async shards(one, other) {
    const members = await freeAddresses('store');
    own(await one.store.openStore({ id: 'store', members, directory: temporaryFolder() }));
    const open = async ({ rpc, shards, store }, transport) => {
      const { id, address } = transport;
      const connection = own(await store.connectStore({ members }));
      const rooms = own(await shards.openShards(connection, { name: 'rooms', count: 8, id, address }));
      const chat = rpc.defineService('chat', { who: rpc.method({ output: rpc.type() }) });
      own(rpc.rpcServer({ services: [shards.implementSharded(rooms, chat, { who: () => id })] })).listen(transport);
      const { who } = own(shards.shardClient(rooms, { transport })).service(chat);
      const owners = () => Promise.all(Array.from({ length: 40 }, (_, key) => who(`${key}`, undefined, { timeoutMs })));
      return { rooms, owners };
    };
    const [a, b] = await pair(one, other);
    const first = await open(one, a);
    const second = await open(other, b);
    await until('both own keys, and agree on the owner of each', async () => {
      const owners = await first.owners();
      return new Set(owners).size === 2 && plain(owners) === plain(await second.owners());
    });
    await first.rooms.close();
    assert.deepEqual(new Set(await second.owners()), new Set('b'), 'the other one takes all over');
  },

  async agent(one, other) {
    const options = { directory: temporaryFolder(), programs: { web: { command: ['sleep', '120'] } } };
    const first = await one.supervisor.openAgent(options);
    await first.ready();
    const [{ pid }] = first.status().programs;
    await first.leave();
    const second = own(await other.supervisor.openAgent(options));
    await second.ready();
    const [{ pid: adopted }] = second.status().programs;
    if (adopted !== pid) spawnSync('kill', [`${pid}`]); // otherwise the process would be orphaned
    assert.equal(adopted, pid, 'the program runs on');
    second.restart('web');
    await until('it is restarted', () => ![pid, null].includes(second.status().programs[0].pid));
  },
};

for (const name of names)
  if (!Object.hasOwn(CHECKS, name))
    exitWithUsageError(`there is no check ${name}, only ${Object.keys(CHECKS).join(', ')}`);
let failed = 0;
for (const name of names.length > 0 ? names : Object.keys(CHECKS)) {
  for (const [order, versions] of Object.entries({ 'old, new': [old, next], 'new, old': [next, old] })) {
    const late = sleep(120_000).then(() => assert.fail('not over after 120 s'));
    const how = await Promise.race([CHECKS[name](...versions), late]).catch((error) => error);
    if (how instanceof Error) failed++;
    process.stdout.write(
      how instanceof Error
        ? `FAILED  ${name} (${order})\n  ${how.stack.slice(0, 1500)}\n`
        : `ok      ${name} (${order})\n`,
    );
    for (const thing of opened.splice(0).reverse())
      await Promise.race([Promise.resolve(thing.close()).catch(() => {}), sleep(15_000)]);
  }
}
process.stdout.write(failed === 0 ? 'both versions work together\n' : `${failed} checks failed\n`);
process.exit(failed > 0 ? 1 : 0);

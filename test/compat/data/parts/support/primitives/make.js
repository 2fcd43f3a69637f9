// Writes a version's fixture data (journals, messages, recordings and serialized state) and the values expected on
// reading it back.
import { execFileSync, fork } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { RoundRobin, replaceNodes } from 'quorate/balancer';
import { CookieSessions } from 'quorate/balancer/layers';
import { hmacSigner } from 'quorate/balancer/node';
import * as detectors from 'quorate/detector';
import { AnchorHash, MementoHash } from 'quorate/hashing';
import { rebalance, ShardMap } from 'quorate/hashing/sharding';
import { openSession, plainCommand, sessionLimits } from 'quorate/host/sessions';
import { PaxosNode, RegisterNode } from 'quorate/paxos';
import { RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryJournal } from 'quorate/storage/memory';
import { RecordingTransport, VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { openTcpTransport } from 'quorate/transport/tcp';
import { openUdpTransport } from 'quorate/transport/udp';
import { openPortTransport } from 'quorate/transport/worker';
import { askForPromise, askForVotes } from './checks.js';
import { bytes, changes, Cluster, hex, Texts, toJson, until } from './common.js';
import { samples } from './samples.js';

/**
 * Writes a log with every kind of journal content: entries before and after a snapshot, membership changes, sessions
 * with unfetched results, and an uncommitted entry on the former leader.
 */
async function makeLog(engine, directory) {
  const cluster = new Cluster(engine, directory, {
    snapshotEveryEntries: 0,
    trailingEntries: 3,
    maxTrailingEntries: 3,
  });
  const founders = { a: '127.0.0.1:4101', b: '127.0.0.1:4102', c: '127.0.0.1:4103' };
  for (const id of Object.keys(founders)) await cluster.start(id, founders);
  const { node } = await cluster.leader();
  const asked = [];
  const session = await openSession(
    {
      async propose(command, options) {
        const { node: leader } = await cluster.leader();
        const answer = await leader.propose(command, options);
        asked.push({ command: hex(command), answer });
        return answer;
      },
    },
    { id: 'client-of-0.1.0' },
  );
  const texts = [];
  const write = async (line) =>
    texts.push(line) === (await session.propose(bytes(line))) || Promise.reject(new Error(line));
  for (let i = 1; i <= 150; i++) await write(`entry ${i} before the snapshot`);
  await node.propose(sessionLimits({ maxSessions: 100, maxOutstanding: 32 }));
  await cluster.start('d', undefined);
  const member = (id) => ({ id, address: founders[id] ?? '127.0.0.1:4104' });
  await node.changeMembers({ type: 'set', voters: ['a', 'b', 'd'].map(member), learners: [member('c')] });
  await until('all have all', () =>
    [...cluster.servers.values()].every((server) => server.texts.all.length === texts.length),
  );
  for (const server of cluster.servers.values()) await server.node.snapshot();
  for (let i = 1; i <= 5; i++) await write(`entry ${i} behind the snapshot`);

  // The partitioned leader still persists its last proposal, while the other members continue without that entry.
  const former = await cluster.leader();
  for (const id of cluster.servers.keys()) if (id !== former.id) cluster.network.disconnect(former.id, id);
  const { lastIndex } = former.node.status();
  former.node.propose(plainCommand(bytes('never chosen'))).catch(() => {});
  await until('it is in the log', () => former.node.status().lastIndex > lastIndex); // closing waits for the disk
  await cluster.stop(former.id);
  await until('another leader', async () => (await cluster.leader()).id !== former.id);
  await write('entry in another term');
  await until('all have it', () =>
    [...cluster.servers.values()].every((server) => server.texts.all.length === texts.length),
  );
  const { node: leader } = await cluster.leader();
  const { members, learners, addresses, term } = leader.status();
  await cluster.close();
  return { texts, members, learners, addresses, ...(term && { term }), repeated: asked.at(-1) };
}

async function makeRegisters(directory) {
  const network = new MemoryNetwork();
  const members = { a: null, b: null, c: null };
  const parts = await Promise.all(
    Object.keys(members).map(async (id) => {
      const journal = await openFileJournal({
        directory: join(directory, id),
        cluster: 'registers',
        node: id,
        segmentBytes: 4096,
      });
      const transport = network.transport(id);
      return {
        journal,
        node: await RegisterNode.open({
          transport,
          journal,
          members,
          changes,
          checkpointEveryBytes: 8000,
          collectEveryMs: 50,
        }),
      };
    }),
  );
  const [a, b, c] = parts.map(({ node }) => node);
  await until('all take part', () => [a, b, c].every((node) => node.status().admitted));
  for (let i = 0; i < 60; i++) await [a, b, c][i % 3].change('visits', 'add', 1);
  await a.change('profile', 'put', { name: 'Ann', tags: ['x', null, 1.5], picture: Uint8Array.of(1, 2, 3) });
  await b.change('orders', 'add', 5, { once: { client: 'shop', sequence: 7 } });
  await a.change('short-lived', 'add', 1);
  await a.delete('short-lived');
  await until('it is forgotten', () => a.status().registers === 3);
  await a.change('deleted', 'add', 1);
  await c.stop();
  await parts[2].journal.close();
  await a.delete('deleted'); // c still has its old value
  for (const { node, journal } of parts.slice(0, 2)) {
    await node.close();
    await journal.close();
  }
  return {
    values: toJson({
      visits: 60,
      profile: { name: 'Ann', tags: ['x', null, 1.5], picture: Uint8Array.of(1, 2, 3) },
      orders: 5,
      'short-lived': null,
      deleted: null,
    }),
    repeated: { key: 'orders', by: 5, once: { client: 'shop', sequence: 7 }, result: 5 },
  };
}

/**
 * Writes a journal with two Paxos groups: in one the node has learned the chosen value, in the other it has only
 * promised and accepted.
 */
async function makeDecree(directory) {
  const network = new MemoryNetwork();
  const members = { a: null, b: null, c: null };
  const transport = network.transport('a');
  const journal = await openFileJournal({ directory, cluster: 'decree', node: 'a' });
  const others = { b: network.transport('b'), c: network.transport('c') };
  const open = (id, group) =>
    PaxosNode.open({
      transport: others[id] ?? transport,
      journal: id === 'a' ? journal : new MemoryJournal(),
      members,
      group,
      newCluster: true,
    });
  const nodes = await Promise.all(Object.keys(members).map((id) => open(id, 'decided')));
  await nodes[1].propose(bytes('who begins: b'));
  await nodes[0].learn();
  const undecided = await open('a', 'undecided');
  const b = others.b.channel('undecided');
  const answers = [];
  b.listen({ message: (_, message) => answers.push(message) });
  const ballot = { round: 5, proposer: 'b' };
  b.send('a', { type: 'prepare', ballot });
  await until('a promise', () => answers.some(({ type }) => type === 'promise'));
  b.send('a', { type: 'accept', ballot, value: bytes('perhaps chosen') });
  await until('an acceptance', () => answers.some(({ type }) => type === 'accepted'));
  for (const node of [...nodes, undecided]) await node.close();
  await journal.close();
  return { chosen: 'who begins: b', promised: ballot, accepted: ballot, perhaps: 'perhaps chosen' };
}

/** Writes a journal shared by two Raft groups and the application's own records. */
async function makeShared(directory) {
  const network = new MemoryNetwork();
  const journal = await openFileJournal({ directory, cluster: 'shared', node: 'a', segmentBytes: 4096 });
  const shared = { transport: network.transport('a'), journal, members: { a: null }, electionTimeoutMs: 50 };
  const groups = Object.fromEntries(['orders', 'users'].map((group) => [group, new Texts()]));
  const nodes = await Promise.all(
    Object.entries(groups).map(([group, stateMachine]) => RaftNode.open({ ...shared, group, stateMachine })),
  );
  await until('both lead', () => nodes.every((node) => node.status().role === 'leader'));
  for (let i = 1; i <= 20; i++) await Promise.all(nodes.map((node, n) => node.propose(bytes(`${n} has ${i}`))));
  await nodes[0].snapshot();
  await journal.append([
    { group: 'own', index: 1, data: bytes('a record of the program') },
    { group: 'own', index: 0, data: bytes('a loose one') },
  ]);
  for (const node of nodes) await node.close();
  await journal.close();
  return {
    orders: groups.orders.all,
    users: groups.users.all,
    own: ['own 1 a record of the program', 'own 0 a loose one'],
  };
}

/**
 * Writes three crashed journals: with a truncated last write, with trailing zeros, and with a page that never reached
 * the disk.
 */
async function makeTorn(directory) {
  const record = (index, data) => ({ group: 'log', index, data: bytes(data) });
  const kept = [1, 2, 3].map((index) => record(index, `entry ${index}, durable`));
  const last = [4, 5, 6].map((index) => record(index, `entry ${index}, ${'of the last write '.repeat(40)}`));
  const lines = (records) => records.map(({ group, index, data }) => `${group} ${index} ${Buffer.from(data)}`);
  const write = async (name) => {
    const journal = await openFileJournal({ directory: join(directory, name), cluster: 'torn', node: 'a' });
    for (const one of kept) await journal.append([one]);
    await journal.append(last);
    const metadata = readFileSync(join(directory, name, 'journal.json'));
    await journal.close();
    writeFileSync(join(directory, name, 'journal.json'), metadata); // a crash records no length
    return join(
      directory,
      name,
      readdirSync(join(directory, name)).find((file) => file.startsWith('segment-')),
    );
  };
  const cut = await write('cut');
  truncateSync(cut, readFileSync(cut).length - 500); // truncates the last record
  const page = await write('page');
  const content = readFileSync(page);
  const start = Math.ceil(content.indexOf('entry 4') / 512) * 512;
  writeFileSync(page, content.fill(0, start, start + 512));
  // A killed process leaves its preallocated zeros behind.
  const child = fork(new URL('./killed.js', import.meta.url), [join(directory, 'killed')], { stdio: 'inherit' });
  await new Promise((resolve) => child.once('message', resolve));
  child.kill('SIGKILL');
  await new Promise((resolve) => child.once('close', resolve));
  for (const name of readdirSync(join(directory, 'killed')))
    if (name.startsWith('lock-')) rmSync(join(directory, 'killed', name));
  return {
    cut: lines([...kept, ...last.slice(0, 2)]),
    page: lines(kept),
    killed: ['log 1 before the end', 'log 2 the last one'],
  };
}

function makeBackup(from, target) {
  const description = createRequire(import.meta.url).resolve('quorate/package.json');
  const command = join(dirname(description), JSON.parse(readFileSync(description, 'utf8')).bin.quorate);
  execFileSync(process.execPath, [command, 'journal', 'backup', from, target], { stdio: 'ignore' });
}

/** Records the messages that a follower receives and sends, in virtual time. */
async function makeRecording() {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ latencyMs: 2, clock });
  const members = { a: null, b: null, c: null };
  const options = {
    clock,
    members,
    newCluster: true,
    electionTimeoutMs: 300,
    snapshotEveryEntries: 10,
    trailingEntries: 2,
    maxTrailingEntries: 2,
    snapshotChunkBytes: 50,
  };
  const open = (transport, electionPriority) =>
    RaftNode.open({
      ...options,
      transport,
      journal: new MemoryJournal(),
      stateMachine: new Texts(),
      seed: 3,
      electionPriority,
    });
  const recorder = new RecordingTransport(network.transport('a'), { clock });
  const nodes = [
    await open(recorder, 0),
    await open(network.transport('b'), 1),
    await open(network.transport('c'), 0.5),
  ];
  await clock.run(1000);
  const leading = () => nodes.find((node) => node.status().role === 'leader');
  const write = async (count) => {
    const all = Promise.all(Array.from({ length: count }, (_, i) => leading().propose(bytes(`line ${i}`))));
    await clock.run(200);
    await all;
  };
  await write(5);
  for (const id of ['b', 'c']) network.disconnect('a', id);
  await write(30); // node a will need a snapshot to catch up
  for (const id of ['b', 'c']) network.connect('a', id);
  await clock.run(300);
  const moved = leading().transferLeadership(leading() === nodes[1] ? 'c' : 'b');
  await clock.run(500);
  await moved;
  await write(3);
  for (const node of nodes) await node.close();
  return recorder.toText();
}

/** Captures the bytes sent over TCP, UDP and a message port. */
async function makeWire() {
  const cluster = 'wire';
  const incarnation = 'a run of 0.1.0';
  const message = { text: 'hello', bytes: Uint8Array.of(1, 2, 3) };
  const acceptor = await openTcpTransport({ id: 'a', cluster, listen: { host: '127.0.0.1', port: 0 } });
  const heard = [];
  acceptor.channel('chat').listen({ message: (_, value) => heard.push(value) });
  const said = [];
  const between = createServer((socket) => {
    const on = connect(Number(acceptor.address.split(':')[1]), '127.0.0.1');
    // Hides a feature that the last release lacks, so that the dialer sends only what that release would get.
    const pass = (data, to) => to.write(data.toString('latin1').replace('receipts', 'xxxxxxxx'), 'latin1');
    socket.on('data', (data) => said.push(data) && pass(data, on));
    on.on('data', (data) => pass(data, socket));
    for (const [one, other] of [
      [socket, on],
      [on, socket],
    ])
      one.on('close', () => other.destroy()).on('error', () => {});
  });
  await new Promise((resolve) => between.listen(0, '127.0.0.1', resolve));
  const dialer = await openTcpTransport({
    id: 'b',
    cluster,
    incarnation,
    listen: null,
    addresses: { a: `127.0.0.1:${between.address().port}` },
  });
  await dialer.connected('a');
  dialer.channel('chat').send('a', message);
  await until('the message', () => heard.length === 1);
  await Promise.all([dialer.close(), acceptor.close()]);
  await new Promise((resolve) => between.close(resolve));

  const secret = 'the secret of the datagrams';
  const socket = createSocket('udp4');
  await new Promise((resolve) => socket.bind(0, '127.0.0.1', resolve));
  const datagrams = [];
  socket.on('message', (data) => datagrams.push(hex(data)));
  for (const options of [{}, { secret }]) {
    const addresses = { a: `127.0.0.1:${socket.address().port}` };
    const udp = await openUdpTransport({
      id: 'b',
      cluster,
      listen: { host: '127.0.0.1', port: 0 },
      addresses,
      ...options,
    });
    const count = datagrams.length;
    await until('a datagram', () => udp.channel('chat').send('a', message) && datagrams.length > count);
    await udp.close();
  }
  socket.close();

  const { port1, port2 } = new MessageChannel();
  const packets = [];
  const { port1: tap, port2: other } = new MessageChannel();
  port2.on('message', (data) => packets.push(hex(data)) && tap.postMessage(data));
  tap.on('message', (data) => port2.postMessage(data));
  const [one, two] = [
    openPortTransport({ id: 'a', cluster, ports: { b: other } }),
    openPortTransport({ id: 'b', cluster, ports: { a: port1 } }),
  ];
  const ported = [];
  one.channel('chat').listen({ message: (_, value) => ported.push(value) });
  await two.connected('a');
  two.channel('chat').send('a', message);
  await until('the message through ports', () => ported.length === 1);
  await two.close();
  await one.close();
  port2.close();
  tap.close();
  return {
    cluster,
    secret,
    message: toJson(message),
    tcp: said.map(hex),
    udp: [datagrams[0], datagrams.at(-1)],
    port: packets,
  };
}

function makeTexts() {
  const nodes = ['a', 'b', 'c', 'd'];
  const keys = Array.from({ length: 12 }, (_, i) => `key ${i}`);
  let byHash = ShardMap.byHash(8, { seed: 5 });
  byHash = byHash.move(...rebalance(byHash, nodes, { replicas: 2 }));
  let byRange = ShardMap.byRange(['key 3', 'key 7']).split(1, 'key 5').merge(0);
  byRange = byRange.move(...rebalance(byRange, nodes, { replicas: 2 }));
  const anchor = new AnchorHash(nodes, { capacity: 10 });
  const memento = new MementoHash(nodes);
  for (const hash of [anchor, memento]) {
    hash.remove('b');
    hash.add('e');
    hash.remove('a');
  }
  const located = (map) => keys.map((key) => map.locate(key).nodes);
  const placed = (hash) => keys.map((key) => hash.getN(key, 2));

  const fleet = new RoundRobin();
  replaceNodes(fleet, ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80']);
  const secret = 'the secret of the balancers of 0.1.0';
  const wallMs = 1_750_000_000_000;
  const cookies = [
    { mode: 'insert' },
    { mode: 'insert', maxIdleMs: 1_800_000, maxLifeMs: 86_400_000 },
    { mode: 'rewrite' },
    { mode: 'prefix' },
  ].map((options) => {
    const sessions = new CookieSessions(fleet, {
      name: 'SRV',
      signer: hmacSigner(secret),
      wall: () => wallMs,
      ...options,
    });
    const { lease, respond } = sessions.pick(undefined);
    const field = respond(options.mode === 'insert' ? [] : ['SRV=own; Path=/'])[0];
    return { options, cookie: field.split(';')[0], node: lease.node };
  });

  const states = {};
  const deadlines = {};
  for (const name of [
    'FixedTimeout',
    'MissedChecks',
    'ChenNfdE',
    'TwoWindow',
    'Bertier',
    'LogisticPhi',
    'NormalPhi',
    'ExponentialPhi',
  ]) {
    const detector = new detectors[name]();
    for (let i = 0; i < 50; i++) detector.heartbeat(i * 1000 + (i % 3) * 10, i);
    states[name] = detector.state();
    deadlines[name] = Math.round(detector.deadline());
  }
  return {
    data: {
      shardMaps: { byHash, byRange },
      hashes: { anchor, memento },
      cookies: { secret, wallMs, cookies: cookies.map(({ options, cookie }) => ({ options, cookie })) },
      detectors: states,
    },
    expect: {
      keys,
      byHash: located(byHash),
      byRange: located(byRange),
      anchor: placed(anchor),
      memento: placed(memento),
      cookies: cookies.map(({ node }) => node),
      deadlines,
    },
  };
}

export async function make(folder) {
  const at = (...path) => join(folder, ...path);
  const json = (name, value) => writeFileSync(at(name), `${JSON.stringify(value, null, 1)}\n`);
  const expect = {};
  for (const engine of ['raft', 'multi-paxos']) {
    mkdirSync(at(engine), { recursive: true });
    expect[engine] = await makeLog(engine, at(engine));
  }
  // What each member has promised is asked of copies: to ask is to have it promise something.
  const copy = at('copy');
  for (const engine of ['raft', 'multi-paxos']) cpSync(at(engine), join(copy, engine), { recursive: true });
  expect.raft.votes = {};
  expect['multi-paxos'].promised = {};
  for (const id of readdirSync(join(copy, 'raft'))) {
    expect.raft.votes[id] = await askForVotes(join(copy, 'raft'), id, expect.raft.term);
    expect['multi-paxos'].promised[id] = await askForPromise(join(copy, 'multi-paxos'), id);
  }
  rmSync(copy, { recursive: true });
  mkdirSync(at('registers'));
  expect.registers = await makeRegisters(at('registers'));
  expect.decree = await makeDecree(at('decree'));
  expect['two-groups'] = await makeShared(at('two-groups'));
  mkdirSync(at('torn'));
  expect.torn = await makeTorn(at('torn'));
  makeBackup(at('raft', 'd'), at('backup'));
  writeFileSync(at('follower.jsonl'), await makeRecording());
  json('messages.json', await samples());
  json('wire.json', await makeWire());
  const texts = makeTexts();
  json('texts.json', texts.data);
  expect.texts = texts.expect;
  return expect;
}

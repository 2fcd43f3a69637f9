// Verifies an older version's data with the installed version. A failing check throws or returns a list of problems.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { replaceNodes, RoundRobin } from 'quorate/balancer';
import { CookieSessions } from 'quorate/balancer/layers';
import { hmacSigner } from 'quorate/balancer/node';
import { messagePackCodec } from 'quorate/codec';
import { systemClock as clock } from 'quorate/core';
import * as detectors from 'quorate/detector';
import * as heartbeats from 'quorate/detector/heartbeats';
import { AnchorHash, MementoHash } from 'quorate/hashing';
import { ShardMap } from 'quorate/hashing/sharding';
import { openRequests } from 'quorate/host';
import { openSession, withSessions } from 'quorate/host/sessions';
import * as paxos from 'quorate/paxos';
import { parseMessage, RaftNode, seedNewCluster } from 'quorate/raft';
import { inspectFileJournal, openFileJournal, openJournalBackup } from 'quorate/storage/file';
import { MemoryJournal } from 'quorate/storage/memory';
import { parseRecording, raftReplayRules, replayRecording, VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { openTcpTransport } from 'quorate/transport/tcp';
import { openUdpTransport } from 'quorate/transport/udp';
import { openPortTransport } from 'quorate/transport/worker';
import { bytes, changes, Cluster, fromJson, hex, linesOf, text, Texts, toJson, unhex, until } from './common.js';
import { codecOf } from './samples.js';

/**
 * Starts one member alone and requests its vote in `term` for each peer. A vote cast earlier must survive the restart.
 */
export async function askForVotes(directory, id, term) {
  const granted = {};
  const cluster = new Cluster('raft', directory, { electionTimeoutMs: 5000 });
  const others = readdirSync(directory).filter((other) => other !== id);
  try {
    await cluster.start(id);
    for (const other of others) {
      const channel = cluster.network.transport(other).channel('texts');
      channel.listen({
        message: (_, message) => message.type === 'requestVoteReply' && (granted[other] = message.voteGranted),
      });
      await until('the member is there', () =>
        channel.send(id, { type: 'requestVote', term, lastLogIndex: 10_000, lastLogTerm: term, transfer: true }),
      );
      await until(`an answer to ${other}`, () => other in granted, 2000);
    }
    return granted;
  } finally {
    await cluster.close();
  }
}

/** Starts one Multi-Paxos member alone and returns its promised ballot, below which it must accept nothing. */
export async function askForPromise(directory, id) {
  const cluster = new Cluster('multi-paxos', directory, { electionTimeoutMs: 5000 });
  try {
    return (await cluster.start(id)).node.status().promised;
  } finally {
    await cluster.close();
  }
}

/** Restarts all members from their journals. They must agree on the acknowledged commands and keep their sessions. */
async function checkLog(engine, directory, { texts, members, learners, addresses, term, repeated, votes, promised }) {
  for (const id of readdirSync(directory))
    assert.equal((await inspectFileJournal(join(directory, id))).unfinished, null);
  for (const [id, granted] of Object.entries(votes ?? {}))
    assert.deepEqual(await askForVotes(directory, id, term), granted, `the vote of ${id}`);
  for (const [id, ballot] of Object.entries(promised ?? {}))
    assert.deepEqual(await askForPromise(directory, id), ballot, `the promise of ${id}`);
  const cluster = new Cluster(engine, directory, { snapshotEveryEntries: 50 });
  try {
    for (const id of readdirSync(directory)) await cluster.start(id);
    const {
      node,
      texts: { all },
    } = await cluster.leader();
    await node.read();
    assert.deepEqual(all, texts, 'the commands, in their order');
    const status = node.status();
    assert.deepEqual([status.members, status.learners, status.addresses], [members, learners, addresses]);
    if (term !== undefined) assert.ok(status.term >= term, `term ${status.term} after ${term}`);
    assert.deepEqual(
      await node.propose(unhex(repeated.command)),
      repeated.answer,
      'a command of a session is answered from memory',
    );
    const session = await openSession({ propose: async (command) => (await cluster.leader()).node.propose(command) });
    assert.equal(await session.propose(bytes('new')), texts.length + 1, 'the log goes on');
    await until('all members apply it', () =>
      [...cluster.servers.values()].every((server) => server.texts.all.length === texts.length + 1),
    );
    for (const { id, texts: own } of cluster.servers.values())
      assert.deepEqual(own.all, [...texts, 'new'], `the commands at ${id}`);
    await node.snapshot();
  } finally {
    await cluster.close();
  }
  const again = new Cluster(engine, directory);
  for (const id of members) await again.start(id);
  await (await again.leader()).node.read();
  assert.equal((await again.leader()).texts.all.length, texts.length + 1, 'after another restart');
  await again.close();
}

async function checkBackup(directory, { texts, members }) {
  const report = await inspectFileJournal(directory);
  assert.deepEqual([report.cluster, report.node, typeof report.takenAt], ['raft', 'd', 'string']);
  assert.ok(members.includes('d'));
  const backup = await openJournalBackup(directory);
  const journal = new MemoryJournal();
  await seedNewCluster(backup, journal, { node: 'x', members: { x: null } });
  await backup.close();
  const own = new Texts();
  const stateMachine = withSessions(own);
  const node = await RaftNode.open({
    transport: new MemoryNetwork().transport('x'),
    journal,
    stateMachine,
    group: 'texts',
    electionTimeoutMs: 50,
  });
  await until('the new cluster has everything', () => own.all.length === texts.length);
  assert.deepEqual(own.all, texts);
  await node.close();
}

async function checkRegisters(directory, { values, repeated }) {
  const network = new MemoryNetwork();
  const ids = readdirSync(directory);
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  const parts = await Promise.all(
    ids.map(async (id) => {
      const journal = await openFileJournal({ directory: join(directory, id), cluster: 'registers', node: id });
      return {
        journal,
        node: await paxos.RegisterNode.open({ transport: network.transport(id), journal, members, changes }),
      };
    }),
  );
  for (const { node } of parts) {
    for (const [key, value] of Object.entries(fromJson(values)))
      assert.deepEqual(await node.read(key), value, `${key} at ${node.status().id}`);
  }
  const { key, by, once, result } = repeated;
  assert.equal(
    await parts[2].node.change(key, 'add', by, { once }),
    result,
    'a change that was made is not made again',
  );
  assert.equal(await parts[1].node.change('visits', 'add', 1), fromJson(values).visits + 1);
  for (const { node, journal } of parts) {
    await node.close();
    await journal.close();
  }
}

async function checkDecree(directory, { chosen, promised, accepted, perhaps }) {
  const network = new MemoryNetwork();
  const journal = await openFileJournal({ directory, cluster: 'decree', node: 'a' });
  const transport = network.transport('a');
  const open = (group) => paxos.PaxosNode.open({ transport, journal, members: { a: null, b: null, c: null }, group });
  const decided = await open('decided');
  assert.equal(text(await decided.learn()), chosen);
  const undecided = await open('undecided');
  assert.deepEqual([undecided.status().promised, undecided.status().accepted], [promised, accepted]);
  const channel = network.transport('c').channel('undecided');
  const answers = [];
  channel.listen({ message: (_, message) => answers.push(message) });
  const ballot = { round: promised.round + 1, proposer: 'c' };
  await until('the node is there', () => channel.send('a', { type: 'prepare', ballot }));
  const promise = await until('a promise', () => answers.find(({ type }) => type === 'promise'));
  assert.deepEqual(
    [promise.accepted.ballot, text(promise.accepted.value)],
    [accepted, perhaps],
    'what it has accepted',
  );
  for (const node of [decided, undecided]) await node.close();
  await journal.close();
}

async function checkShared(directory, { own, ...groups }) {
  const journal = await openFileJournal({ directory, cluster: 'shared', node: 'a' });
  assert.deepEqual(
    (await linesOf(journal)).filter((line) => line.startsWith('own ')),
    own,
  );
  const transport = new MemoryNetwork().transport('a');
  for (const [group, expected] of Object.entries(groups)) {
    const stateMachine = new Texts();
    const node = await RaftNode.open({ transport, journal, stateMachine, group, electionTimeoutMs: 50 });
    await until(`group ${group} has everything`, () => stateMachine.all.length === expected.length);
    assert.deepEqual(stateMachine.all, expected, group);
    await node.close();
  }
  await journal.close();
}

async function checkTorn(directory, expected) {
  for (const [name, lines] of Object.entries(expected)) {
    const journal = await openFileJournal({ directory: join(directory, name), cluster: 'torn', node: 'a' });
    assert.deepEqual(await linesOf(journal), lines, name);
    await journal.append([{ group: 'log', index: lines.length + 1, data: bytes('goes on') }]);
    await journal.close();
  }
}

const PARSERS = {
  raft: parseMessage,
  paxos: paxos.parsePaxosMessage,
  registers: paxos.parseRegisterMessage,
  heartbeats: heartbeats.parseMessage,
};

function checkMessages(all) {
  const wrong = [];
  for (const [protocol, messages] of Object.entries(all)) {
    const codec = codecOf(protocol);
    for (const message of messages) {
      const value = fromJson(message.value);
      const name = `${protocol} ${value.type}`;
      try {
        const decoded = codec.decode(unhex(message.hex));
        assert.deepEqual(decoded, value);
        if (PARSERS[protocol]) assert.deepEqual(PARSERS[protocol](decoded), value);
      } catch (error) {
        wrong.push(`${name}: what an old server sends is not read: ${error.message.split('\n')[0]}`);
      }
      if (hex(codec.encode(value)) !== message.hex)
        wrong.push(`${name} is written otherwise, so an old server may not read it`);
    }
  }
  return wrong;
}

/** Sends a request from an old client to a new server, and from a new client to an old server. */
async function checkRequests([request, , reply, error]) {
  const network = new MemoryNetwork();
  const [asked, old] = [fromJson(request.value), network.transport('old').channel('c')];
  const heard = [];
  old.listen({ message: (_, message) => heard.push(message) });
  const server = openRequests(network.transport('new').channel('c'), { clock, handler: (body) => ({ got: body }) });
  await until('the server is there', () => old.send('new', asked));
  await until('the answer', () => heard.length > 0);
  const { type, run, id, body } = heard.pop();
  assert.deepEqual({ type, run, id, body }, { type: 'reply', run: asked.run, id: asked.id, body: { got: asked.body } });
  for (const answer of [reply, error]) {
    const calling = server.request('old', asked.body).catch((reason) => reason);
    const question = await until('the question', () => heard.pop());
    assert.deepEqual([question.type, question.body], ['request', asked.body]);
    old.send('new', { ...fromJson(answer.value), run: question.run, id: question.id });
    const result = await calling;
    if (answer === reply) assert.deepEqual(result, fromJson(reply.value).body);
    else assert.deepEqual([result.code, result.outcome, result.details], ['not-leader', 'failed', { leader: 'b' }]);
  }
  await server.close();
}

/** Members of different versions must produce the same results and session state from the same log. */
async function checkSessions({ log, snapshot, status }) {
  const machine = withSessions(new Texts());
  log.forEach(({ command, answer }, i) => {
    assert.deepEqual(
      toJson(machine.apply([{ index: i + 1, data: unhex(command) }])[0]),
      answer,
      `the answer to command ${i + 1}`,
    );
  });
  assert.deepEqual(machine.status(), status);
  const restored = withSessions(new Texts());
  await restored.restore(
    (async function* () {
      yield unhex(snapshot);
    })(),
  );
  assert.deepEqual(restored.status(), status, 'from a snapshot');
}

async function checkWire({ cluster, secret, message, tcp, udp, port }) {
  const wrong = [];
  const expected = fromJson(message);
  const attempt = async (name, work) => {
    try {
      await work();
    } catch (error) {
      wrong.push(`${name}: ${error.message.split('\n')[0]}`);
    }
  };
  const listening = (transport) => {
    const heard = [];
    transport.channel('chat').listen({ message: (from, value) => heard.push([from, value]) });
    return heard;
  };
  await attempt('what an old node says over TCP', async () => {
    const transport = await openTcpTransport({ id: 'a', cluster, listen: { host: '127.0.0.1', port: 0 } });
    const heard = listening(transport);
    const socket = connect(Number(transport.address.split(':').at(-1)), '127.0.0.1').on('error', () => {});
    const said = [];
    socket.on('data', (data) => said.push(data));
    socket.write(unhex(tcp[0]));
    try {
      const answer = await until('the hello of the new one', () => said.length > 0 && Buffer.concat(said), 3000);
      const { type, version, id, to, maxFrameBytes, incarnation } = messagePackCodec().decode(
        answer.subarray(5, 4 + answer.readUInt32BE(0)),
      );
      assert.deepEqual(
        [type, version, id, to, typeof maxFrameBytes, typeof incarnation],
        ['hello', 1, 'a', 'b', 'number', 'string'],
        'its hello',
      );
      for (const data of tcp.slice(1)) socket.write(unhex(data));
      await until('the message', () => heard.length > 0, 3000);
      assert.deepEqual(heard, [['b', expected]]);
    } finally {
      socket.destroy();
      await transport.close();
    }
  });
  for (const [i, options] of [{}, { secret }].entries()) {
    await attempt(`a datagram ${i === 0 ? 'without' : 'with'} a secret`, async () => {
      const transport = await openUdpTransport({
        id: 'a',
        cluster,
        listen: { host: '127.0.0.1', port: 0 },
        ...options,
      });
      const heard = listening(transport);
      const socket = createSocket('udp4');
      socket.send(unhex(udp[i]), Number(transport.address.split(':').at(-1)), '127.0.0.1');
      try {
        await until('the message', () => heard.length > 0, 3000);
        assert.deepEqual(heard[0], ['b', expected]);
      } finally {
        socket.close();
        await transport.close();
      }
    });
  }
  await attempt('what an old node posts to a port', async () => {
    const { port1, port2 } = new MessageChannel();
    const transport = openPortTransport({ id: 'a', cluster, ports: { b: port1 } });
    const heard = listening(transport);
    for (const packet of port) port2.postMessage(unhex(packet));
    try {
      await until('the message', () => heard.length > 0, 3000);
      assert.deepEqual(heard[0], ['b', expected]);
    } finally {
      port2.close();
      await transport.close();
    }
  });
  return wrong;
}

/** Replays an old server's input to a new server, which must send the same messages apart from new fields. */
async function checkRecording(lines) {
  const recording = parseRecording(lines);
  const virtual = new VirtualClock();
  const network = new MemoryNetwork({ latencyMs: 2, clock: virtual });
  const options = {
    members: { a: null, b: null, c: null },
    newCluster: true,
    electionTimeoutMs: 300,
    electionPriority: 0,
    seed: 3,
    snapshotEveryEntries: 10,
    trailingEntries: 2,
    maxTrailingEntries: 2,
  };
  const texts = new Texts();
  const node = await RaftNode.open({
    ...options,
    transport: network.transport('a'),
    journal: new MemoryJournal(),
    stateMachine: texts,
    clock: virtual,
  });
  const rules = raftReplayRules();
  const known = new Map(
    recording.events.filter(({ type }) => type === 'send').map(({ message }) => [message.type, Object.keys(message)]),
  );
  const normalise = (message, channel, peer) => {
    const kept = known
      .get(message.type)
      ?.filter((name) => name in message)
      .map((name) => [name, message[name]]);
    return kept && rules.normalise(Object.fromEntries(kept), channel, peer);
  };
  let result;
  const playing = replayRecording(recording, {
    open: (id) => network.transport(id),
    clock: virtual,
    pace: 'time',
    ...rules,
    normalise,
  });
  playing.then(
    (value) => (result = value),
    (error) => (result = { mismatch: String(error) }),
  );
  for (let i = 0; i < 100 && result === undefined; i++) await virtual.run(1000);
  await node.close();
  assert.equal(result?.mismatch, null);
  assert.ok(result.compared > 20, `${result.compared} messages were compared`);
}

function checkTexts({ shardMaps, hashes, cookies, detectors: states }, expected) {
  const { keys } = expected;
  for (const name of ['byHash', 'byRange']) {
    const map = ShardMap.from(shardMaps[name]);
    assert.deepEqual(
      keys.map((key) => map.locate(key).nodes),
      expected[name],
      `the shards of the map ${name}`,
    );
    assert.deepEqual(
      JSON.parse(JSON.stringify(map)),
      shardMaps[name],
      `the map ${name} is written as before, so that old clients read it`,
    );
  }
  for (const [name, type] of Object.entries({ anchor: AnchorHash, memento: MementoHash })) {
    const hash = type.from(hashes[name]);
    assert.deepEqual(
      keys.map((key) => hash.getN(key, 2)),
      expected[name],
      `the nodes of ${name}`,
    );
    assert.deepEqual(JSON.parse(JSON.stringify(hash)), hashes[name], `the state of ${name}`);
  }
  const fleet = new RoundRobin();
  replaceNodes(fleet, ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80']);
  cookies.cookies.forEach(({ options, cookie }, i) => {
    const sessions = new CookieSessions(fleet, {
      name: 'SRV',
      signer: hmacSigner(cookies.secret),
      wall: () => cookies.wallMs + 1000,
      ...options,
    });
    for (let n = 0; n < 2; n++)
      assert.equal(
        sessions.pick(undefined, cookie).lease.node,
        expected.cookies[i],
        `the cookie of mode ${options.mode}`,
      );
    assert.equal(sessions.status().kept, 2);
  });
  for (const [name, state] of Object.entries(states)) {
    const detector = new detectors[name]();
    detector.restore(state);
    assert.equal(Math.round(detector.deadline()), expected.deadlines[name], `the deadline of ${name}`);
  }
}

export async function check(folder, expected) {
  const at = (...path) => join(folder, ...path);
  const json = (name) => JSON.parse(readFileSync(at(name), 'utf8'));
  const { requests, sessions, ...messages } = json('messages.json');
  const checks = {
    'Raft: log, snapshot, votes, members, sessions': () => checkLog('raft', at('raft'), expected.raft),
    'Multi-Paxos: log, snapshot, members, sessions': () =>
      checkLog('multi-paxos', at('multi-paxos'), expected['multi-paxos']),
    'a backup, and a new cluster on it': () => checkBackup(at('backup'), expected.raft),
    'registers on three nodes': () => checkRegisters(at('registers'), expected.registers),
    'a decree, chosen and accepted': () => checkDecree(at('decree'), expected.decree),
    'several groups in one journal': () => checkShared(at('two-groups'), expected['two-groups']),
    'journals that crashes cut off': () => checkTorn(at('torn'), expected.torn),
    'messages of all protocols': () => checkMessages({ ...messages, requests }),
    'requests between old and new': () => checkRequests(requests),
    'commands and snapshots of sessions': () => checkSessions(sessions),
    'bytes on sockets, datagrams and ports': () => checkWire(json('wire.json')),
    'a recorded follower, played again': () => checkRecording(readFileSync(at('follower.jsonl'), 'utf8')),
    'maps of shards, states of hashes and detectors, cookies': () => checkTexts(json('texts.json'), expected.texts),
  };
  for (const [name, run] of Object.entries(checks)) assert.deepEqual((await run()) ?? [], [], name);
}

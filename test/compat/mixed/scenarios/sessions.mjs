// Runs members of the last release and of the new version in one process, on a virtual clock, through an upgrade and a
// rollback. Checks the expiry of sessions, the session limits of a state, and contended registers.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const PATHS = 'host host/sessions paxos raft state storage/memory testing transport/custom'.split(' ');
const IDS = ['a', 'b', 'c'];
const MEMBERS = { a: null, b: null, c: null };
const DAY = 86_400_000;

async function load(folder) {
  const require = createRequire(join(resolve(folder), 'x.js'));
  const modules = PATHS.map((path) => import(pathToFileURL(require.resolve(`quorate/${path}`))));
  return Object.assign({}, ...(await Promise.all(modules)));
}

const [old, next] = await Promise.all(process.argv.slice(2, 4).map(load));
const STAGES = [
  [old, old, old],
  [next, old, old],
  [next, next, old],
  [next, next, next],
  [old, next, next],
  [old, old, old],
];

/** Takes three servers through `STAGES`, restarting one at a time on its own disk, and calls `check` in each stage. */
async function upgradeAndRollBack(open, check) {
  const clock = new next.VirtualClock(0, 1.8e12);
  const [wires, servers, disks] = [{}, {}, {}];
  const send = (packet, to) => void clock.after(1, () => wires[to.id]?.receive(packet));
  const connect = (quorate, id) => (wires[id] = quorate.createTransport({ id, send }));
  async function settle(promise) {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    for (let ms = 0; !isSettled; ms += 10) {
      assert.ok(ms < 120_000, 'the call ends');
      await clock.run(10);
    }
    return promise;
  }
  async function stop(id) {
    const { node, transport, journal } = servers[id];
    await settle(node.close().then(() => Promise.all([transport.close(), journal.close()])));
  }
  for (const versions of STAGES) {
    for (const [at, id] of IDS.entries()) {
      const quorate = versions[at];
      if (servers[id]?.quorate === quorate) continue;
      if (id in servers) await stop(id);
      const journal = new next.MemoryJournal({ store: (disks[id] ??= new next.MemoryStore()) });
      const parts = { transport: connect(quorate, id), journal, members: MEMBERS, clock, seed: 1 };
      servers[id] = { ...parts, quorate, ...(await settle(open(quorate, parts))) };
      await clock.run(5000);
    }
    await check({ servers, clock, settle, connect });
  }
  for (const id of IDS) await stop(id);
}

async function bytesOf(chunks) {
  const all = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

async function makeLeader({ servers, settle, clock }, id) {
  const { leader } = servers[id].node.status();
  if (leader !== id) await settle(servers[leader].node.transferLeadership(id));
  await clock.run(2000);
}

/** Jobs of both versions abandon their sessions. All members must hold the same table, byte for byte. */
async function checkExpiry() {
  let runs = 0;
  async function open(quorate, parts) {
    const apply = (commands) => commands.map(() => 0);
    const stateMachine = quorate.withSessions({ apply, snapshot: () => [], restore() {} });
    const node = await quorate.RaftNode.open({ ...parts, stateMachine, snapshotEveryEntries: 50, trailingEntries: 5 });
    quorate.serveClients(quorate.openRequests(parts.transport.channel('clients'), { clock: parts.clock }), node);
    return { node, stateMachine };
  }
  await upgradeAndRollBack(open, async (stage) => {
    const { servers, clock, settle, connect } = stage;
    await makeLeader(stage, 'a');
    for (let job = 0; job < 30; job++) {
      const quorate = ++runs % 2 === 0 ? old : next;
      const transport = connect(quorate, `job-${runs}`);
      const requests = quorate.openRequests(transport.channel('clients'), { clock });
      const route = new quorate.LeaderRoute({ transport, requests, members: IDS });
      const session = await settle(quorate.openSession(route, { clock: new next.VirtualClock(0, runs * DAY) }));
      await settle(session.propose(Uint8Array.of(1)));
      await transport.close();
    }
    await clock.run(1000);
    const [first, ...others] = await Promise.all(IDS.map((id) => bytesOf(servers[id].stateMachine.snapshot())));
    for (const other of others) assert.deepEqual(other, first, 'all members have the same sessions');
    assert.equal(servers.a.stateMachine.status().sessions, 17);
  });
}

/** Members of the new version have higher limits. All members apply those of the leader. */
async function checkLimits() {
  let votes = 0;
  async function open(quorate, parts) {
    const state = quorate.defineState({ votes: quorate.counter() }, { vote: ({ votes }) => votes.add(1) });
    const limits = quorate === next && { maxSessions: 9000, sessionTimeoutMs: 60_000 };
    return { node: await quorate.openReplica({ ...parts, state, log() {}, ...limits }) };
  }
  await upgradeAndRollBack(open, async (stage) => {
    const { servers, settle } = stage;
    for (const leader of ['c', 'a']) {
      await makeLeader(stage, leader);
      for (const { node } of Object.values(servers)) {
        assert.equal(node.status().sessions.limits.maxSessions, servers[leader].quorate === next ? 9000 : 4096);
        assert.equal(await settle(node.state.vote()), ++votes);
      }
    }
  });
}

/** All nodes change one register at once, and the new version's `delete` forgets `once` records on all nodes. */
async function checkRegisters() {
  const changes = { add: (sum) => (sum ?? 0) + 1 };
  const open = async (quorate, parts) => ({ node: await quorate.RegisterNode.open({ ...parts, changes }) });
  const sums = [];
  await upgradeAndRollBack(open, async ({ servers, settle }) => {
    const all = Object.values(servers);
    async function write({ node }) {
      for (let count = 0; count < 50; count++) sums.push(await node.change('visits', 'add'));
    }
    await settle(Promise.all(all.map(write)));
    assert.deepEqual(
      sums.toSorted((x, y) => x - y),
      sums.map((_, at) => at + 1),
    );
    const upgraded = all.find(({ quorate }) => quorate === next)?.node;
    for (const { node } of upgraded === undefined ? [] : all) {
      await settle(Promise.all([upgraded.delete('show'), upgraded.change('show', 'add')]));
      await settle(node.change('show', 'add', null, { once: { client: 'ann', sequence: 1 } }));
      assert.equal(await settle(node.read('show')), 2);
    }
  });
}

await checkExpiry();
await checkLimits();
await checkRegisters();
console.log(`sessions, limits and registers agree in ${STAGES.length} stages`);

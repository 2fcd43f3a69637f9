import { describe, it } from 'vitest';
import { expectExit } from '../../transport/expect-exit.ts';

/** Sets up in-process nodes without sockets: each message is delivered by a system clock timer. */
const NETWORK = `
  import { systemClock } from './src/entries/core.ts';
  import { MemoryJournal } from './src/entries/storage/memory.ts';
  import { MemoryNetwork } from './src/entries/transport/memory.ts';
  const network = new MemoryNetwork({ latencyMs: 2, clock: systemClock });
  const members = { a: null, b: null };
  const parts = (id) => ({ transport: network.transport(id), journal: new MemoryJournal() });
`;

const GROUP = `
  import { Membership } from './src/entries/membership.ts';
  const gpid = { ip: '10.0.0.1', port: 7946, startTimeUs: 1, pid: 1 };
  const [a, b] = ['a', 'b'].map((id) => new Membership({ transport: network.transport(id), gpid }));
  await b.join(['a']);
`;

const LOG = `
  import { RaftNode } from './src/entries/raft.ts';
  const stateMachine = { apply: (all) => all.map(() => null) };
  const nodes = await Promise.all(['a', 'b'].map((id) => RaftNode.open({ ...parts(id), stateMachine, members })));
  await Promise.all(nodes.map((node) => node.ready()));
  const leader = nodes.find((node) => node.status().role === 'leader');
`;

/** Programs that each await one call. Node.js exits with code 13 if nothing keeps it alive during a top-level await. */
const programs = {
  'RegisterNode.change': `
    import { RegisterNode } from './src/entries/paxos.ts';
    const changes = { set: () => 1 };
    const [a] = await Promise.all(['a', 'b'].map((id) => RegisterNode.open({ ...parts(id), members, changes })));
    await a.change('key', 'set');
  `,
  'PaxosNode.propose': `
    import { PaxosNode } from './src/entries/paxos.ts';
    const [a] = await Promise.all(['a', 'b'].map((id) => PaxosNode.open({ ...parts(id), members })));
    await a.propose(Uint8Array.of(1));
  `,
  'CommitNode.commit': `
    import { CommitNode } from './src/entries/transaction/commit.ts';
    const participant = { prepare: () => 'yes', commit() {}, abort() {} };
    const [a] = await Promise.all(['a', 'b'].map((id) => CommitNode.open({ ...parts(id), participant })));
    await a.commit('order', ['a', 'b']);
  `,
  'RaftNode.changeMembers': `
    import { RaftNode } from './src/entries/raft.ts';
    const stateMachine = { apply: (all) => all.map(() => null) };
    const a = await RaftNode.open({ ...parts('a'), stateMachine, members: { a: null } });
    await RaftNode.open({ ...parts('b'), stateMachine });
    await a.ready();
    await a.changeMembers({ type: 'add', member: { id: 'b', address: null }, role: 'voter' });
  `,
  'RaftNode.propose': `${LOG} await leader.propose(Uint8Array.of(1));`,
  'an aborted RaftNode.propose': `${LOG}
    const late = new AbortController();
    const proposal = leader.propose(Uint8Array.of(1), { signal: late.signal }).catch(() => {});
    late.abort();
    await proposal;
  `,
  'RaftNode.read': `${LOG} await leader.read();`,
  'RaftNode.transferLeadership': `${LOG} await leader.transferLeadership();`,
  gather: `
    import { gather, majority } from './src/entries/quorum.ts';
    await gather(() => new Promise((resolve) => systemClock.after(2, resolve)), majority(['a', 'b']));
  `,
  'Membership.join': GROUP,
  'Membership.query': `${GROUP} a.answer('name', () => 'a'); await b.query('name', null, { timeoutMs: 500 });`,
  'Membership.leave': `${GROUP} await b.leave();`,
  'SessionReplica.run': `
    import { SessionReplica } from './src/entries/session-token.ts';
    const source = { positions: () => ({ state: { epoch: 0, index: 1 } }), onChange: () => () => {} };
    await new SessionReplica({ ...source, timeoutMs: 20 }).run('1:state=0.4', () => {}).catch((error) => {
      if (error.code !== 'replica-behind') throw error;
    });
  `,
};

describe('awaited calls', () => {
  it.each(Object.entries(programs))('%s keeps the process alive until it settles, and no longer', (_name, program) =>
    expectExit(NETWORK + program),
  );
});

/**
 * Replaces every member of a cluster under load. Three servers with file journals count commands while they are all
 * replaced, including the leader, first one at a time and then several at once. The client knows only the initial
 * members, and discovers the others. Its session ensures that every member counts each command exactly once.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { isQuorateError, systemClock, type NodeId } from 'quorate/core';
import { openRequests, type Member } from 'quorate/host';
import { LeaderRoute, openSession, type Session } from 'quorate/host/sessions';
import { openTcpTransport } from 'quorate/transport/tcp';
import { parseArguments, strict } from '../helpers/command-line.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { listen, Server } from './server.ts';

/** The number of client commands in flight. */
const OUTSTANDING = 16;

const servers = new Map<NodeId, Server>();
const addresses: Record<NodeId, string> = {};

/**
 * All server starts and stops so far. After an interrupt, the program awaits them before deleting the servers' data.
 */
const changes: Promise<void>[] = [];
let over = false;

function change(action: () => Promise<void>): Promise<void> {
  if (over) return Promise.reject(new Error('the example is over'));
  const done = action();
  changes.push(done);
  return done;
}

/** Starts servers. With `bootstrap` they form a new cluster; otherwise they wait to be added. */
const start = (directory: string, bootstrap: boolean, ...ids: NodeId[]): Promise<void> =>
  change(() => startAll(directory, bootstrap, ids));

async function startAll(directory: string, bootstrap: boolean, ids: readonly NodeId[]): Promise<void> {
  const transports = await Promise.all(ids.map(listen));
  for (const transport of transports) addresses[transport.id] = transport.address!;
  const members = bootstrap ? addresses : {};
  for (const transport of transports) servers.set(transport.id, await Server.start(transport, directory, members));
}

function stop(id: NodeId): Promise<void> {
  const server = servers.get(id)!;
  servers.delete(id);
  return change(() => server.stop());
}

/** Stops all remaining servers, even if a signal interrupted a start or stop. */
async function stopAll(): Promise<void> {
  over = true;
  await Promise.allSettled(changes);
  await Promise.all([...servers.values()].map((server) => server.stop()));
}

/** Waits for a leader and returns it. */
async function leader(): Promise<Server> {
  for (;;) {
    const all = [...servers.values()];
    const leading = all.find(({ node }) => node.status().role === 'leader');
    if (leading !== undefined) return leading;
    await Promise.race(all.map(({ node }) => new Promise((resolve) => node.once('leader', resolve))));
  }
}

/** Runs a membership change on the leader, and retries if leadership changes. The change may run twice. */
async function onLeader<T>(action: (server: Server) => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await action(await leader());
    } catch (error) {
      const retryableCodes = ['not-leader', 'transferring', 'proposal-lost'];
      if (!retryableCodes.some((code) => isQuorateError(error, code))) throw error;
    }
  }
}

const member = (id: NodeId): Member => ({ id, address: addresses[id]! });

/** Proposes commands until `signal` aborts. Resolves with the number acknowledged. */
async function load(session: Session<number>, signal: AbortSignal): Promise<number> {
  let acknowledged = 0;
  const client = async (): Promise<void> => {
    while (!signal.aborted) {
      await session.propose(new Uint8Array(100));
      acknowledged++;
    }
  };
  await Promise.all(Array.from({ length: OUTSTANDING }, client));
  return acknowledged;
}

/** The membership changes to apply while the client is running. */
function steps(directory: string, client: LeaderRoute<number>): readonly (readonly [string, () => Promise<unknown>])[] {
  return [
    [
      'd joins as a learner',
      async () => {
        await start(directory, false, 'd');
        await onLeader(({ node }) => node.changeMembers({ type: 'add', member: member('d'), role: 'learner' }));
      },
    ],
    [
      'd has caught up and votes',
      () => onLeader(({ node }) => node.changeMembers({ type: 'add', member: member('d'), role: 'voter' })),
    ],
    [
      'the leader is removed and stopped',
      async () => {
        const { id, node } = await leader();
        await node.changeMembers({ type: 'remove', member: id });
        await stop(id);
      },
    ],
    [
      'one voter is left, and two come, at once',
      async () => {
        await start(directory, false, 'e', 'f');
        const voters = ['d', 'e', 'f'].map(member);
        await onLeader(({ node }) => node.changeMembers({ type: 'set', voters, learners: [] }));
        await client.learnMembers(); // normally periodic; must happen before all members known to the client stop
        for (const id of ['a', 'b', 'c']) if (servers.has(id)) await stop(id);
      },
    ],
    ['leadership is handed over', () => onLeader(({ node }) => node.transferLeadership())],
  ];
}

async function run(directory: string, print: (text: string, event: object) => void): Promise<number> {
  await start(directory, true, 'a', 'b', 'c');
  await leader();
  await using transport = await openTcpTransport({ id: 'client', cluster: 'example', listen: null, addresses });
  const requests = openRequests(transport.channel('clients'), { clock: systemClock });
  const client = new LeaderRoute<number>({ transport, requests, members: ['a', 'b', 'c'] });
  const session = await openSession(client);
  const stopping = new AbortController();
  const working = load(session, stopping.signal);
  working.catch(() => {}); // awaited below
  for (const [what, step] of steps(directory, client)) {
    await step();
    const { node } = await leader();
    const { leader: id, members, learners } = node.status();
    print(
      `${what.padEnd(42)} ${members.join(' ')}${learners.length > 0 ? ` + ${learners.join(' ')}` : ''}, ${id} leads`,
      {
        event: 'step',
        what,
        members,
        learners,
        leader: id,
      },
    );
  }
  stopping.abort();
  const acknowledged = await working;
  const counts = await Promise.all(
    [...servers.values()].map(async ({ id, node, counter }) => {
      await node.read();
      return [id, counter.count] as const;
    }),
  );
  await session.close();
  const countsMatch = counts.every(([, count]) => count === acknowledged);
  const text = counts.map(([id, count]) => `${id} ${count}`).join(', ');
  print(`\n${acknowledged} commands were acknowledged; counted: ${text}.`, {
    event: 'summary',
    acknowledged,
    counts: Object.fromEntries(counts),
  });
  return countsMatch && acknowledged > 0 ? 0 : 1;
}

function describe(): Command {
  return strict(
    new Command('node examples/change-members/main.ts')
      .description('Exchanges all members of a cluster while a client proposes commands, which all of them count.')
      .option('--json', 'one JSON object a line', false)
      .addHelpText(
        'after',
        '\nExit codes: 0 each command was counted once by each member, 1 otherwise, 2 the call is wrong.',
      ),
  );
}

async function main(): Promise<number> {
  const { json } = parseArguments(describe(), process.argv.slice(2)).opts<{ json: boolean }>();
  const directory = await mkdtemp(join(tmpdir(), 'quorate-change-members-'));
  const print = (text: string, event: object): void => console.log(json ? JSON.stringify(event) : text);
  try {
    const work = run(directory, print);
    work.catch(() => {}); // after a signal, `work` fails when the servers stop
    return await Promise.race([work, interrupted]);
  } finally {
    await stopAll();
    await rm(directory, { recursive: true, force: true });
  }
}

await runProgram(main);

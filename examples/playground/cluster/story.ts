import type { NodeId } from 'quorate/core';
import { guides, type Guide } from '../guides.ts';
import type { Pair } from './actions.ts';
import type { Cluster } from './cluster.ts';
import { logOf } from './look.ts';
import { Run } from './run.ts';

/** A step of the tour: the instructions, and the explanation shown once the user has followed them. */
export interface Step {
  readonly title: string;
  readonly text: string;
  /** Creates this step's run, given the previous run. */
  readonly begin: (previous: Run) => Run;
  /** Whether the user has reached the step's goal. */
  readonly reached: (run: Run) => boolean;
  readonly meaning: string;
  readonly guide: Guide;
}

/** The step shown before the tour starts. */
export const opening = {
  title: 'Stop the leader',
  text: 'Five servers keep one value, x. They are the real Raft machines of quorate on a simulated network. Click a server to stop it, and again to start it.',
  begin: () => newRun(5),
  reached: ({ cluster }) => elections(cluster) > 1,
  meaning:
    'Another server leads now: the others missed the heartbeats of the first, and a majority voted. Nothing that was committed is lost.',
  guide: guides.raft,
} satisfies Step;

/** The tour, in order. */
export const tour: readonly Step[] = [
  {
    title: 'One server',
    text: 'One server decides alone. Write a value with “Write to the leader”, then click the server to stop it.',
    begin: () => runWithLeader(1),
    reached: ({ cluster }) => committed(cluster) > 0 && !cluster.server('n1').up,
    meaning: 'Nobody can read or write x until the server is back. Its disk still has the value: start it, and see.',
    guide: guides.state,
  },
  {
    title: 'Three servers',
    text: 'The leader sends each write to the others. Write a value, and watch it travel.',
    begin: () => runWithLeader(3),
    reached: ({ cluster }) => committed(cluster) > 0,
    meaning:
      'As soon as two of three have it on disk, it is committed: the dashed box becomes a full one. Whichever server stops now, one that has the value is left.',
    guide: guides.guarantees,
  },
  {
    title: 'An election',
    text: 'The ring around a follower shows how long it still waits for a heartbeat. Stop the leader, and watch the rings.',
    begin: (previous) =>
      previous.size === 3 && previous.cluster.members().every((id) => previous.cluster.server(id).up)
        ? previous
        : runWithLeader(3),
    reached: ({ cluster }) => elections(cluster) > 1,
    meaning:
      'The first whose ring was empty asked for votes, and two of three are a majority. Each waits for another random time, so that they rarely ask at once.',
    guide: guides.raft,
  },
  {
    title: 'A split',
    text: 'The network is cut: the leader is left with one other server, and has just been asked to set x. Wait until the other three have a leader, and write to it.',
    begin: split,
    reached: ({ cluster }) => committed(cluster) > 0,
    meaning:
      'Three of five are a majority, so their value is committed. The old leader cannot reach one: its value stays a dashed box, and its client hears no success.',
    guide: guides.outcomes,
  },
  {
    title: 'Together again',
    text: 'The links work again. Look at the logs: what happens to the dashed box?',
    begin: healPartition,
    reached: ({ cluster }) => logsAreEqual(cluster),
    meaning:
      'The two servers dropped the value that was never committed, and copied the log of the new leader. All logs are equal again.',
    guide: guides.outcomes,
  },
  {
    title: 'A lost disk',
    text: 'A server has lost its disk, and with it the memory of its votes. The others refuse it. Add a server, then choose “Remove” and click the lost one.',
    begin: loseDisk,
    reached: ({ cluster }) =>
      cluster.configuration().voters.length === 3 && cluster.members().includes('n4') && settled(cluster),
    meaning:
      'The new server got the log first, and votes since it has caught up. Who the members are is an entry of the log, so all agree on it.',
    guide: guides.members,
  },
];

function newRun(size: number): Run {
  return new Run({ seed: FRIENDLY_SEEDS[size] ?? 1, size, actions: [] });
}

/** Seeds whose first elections are easy to follow. */
const FRIENDLY_SEEDS: Readonly<Record<number, number>> = { 1: 1, 3: 1, 5: 4 };
/** An election almost always finishes within this time. */
const MAX_ELECTION_MS = 2000;

/** Creates a run with an elected leader and up-to-date followers. */
function runWithLeader(size: number): Run {
  const run = newRun(size);
  while (run.now < MAX_ELECTION_MS && !settled(run.cluster)) run.goTo(run.now + 5);
  return run;
}

/** Whether there is a leader and all running servers have the whole log. */
function settled(cluster: Cluster): boolean {
  return cluster.lastLeader?.state().role === 'leader' && logsAreEqual(cluster);
}

function split(): Run {
  const run = runWithLeader(5);
  const { cluster } = run;
  const leader = cluster.lastLeader!.id;
  const others = cluster.members().filter((id) => id !== leader);
  const [companion, ...majority] = others as [NodeId, ...NodeId[]];
  const links = majority.flatMap((id): Pair[] => [
    [leader, id],
    [companion, id],
  ]);
  run.act({ type: 'cut', links });
  run.act({ type: 'write', node: leader });
  return run;
}

/** Heals the partition once the logs on the two sides have diverged. */
function healPartition(previous: Run): Run {
  const isSplit = previous.cluster.cut.size > 0 && elections(previous.cluster) > 1;
  const run = isSplit ? previous : split();
  while (run.now < MAX_ELECTION_MS && elections(run.cluster) < 2) run.goTo(run.now + 5);
  run.act({ type: 'mend', links: [...run.cluster.cut].map((link) => link.split(' ') as [NodeId, NodeId]) });
  return run;
}

function loseDisk(): Run {
  const run = runWithLeader(3);
  const follower = run.cluster.members().find((id) => id !== run.cluster.lastLeader!.id)!;
  run.act({ type: 'write', node: run.cluster.lastLeader!.id });
  run.goTo(run.now + 100);
  run.act({ type: 'wipe', node: follower });
  run.goTo(run.now + 20);
  return run;
}

function elections({ chronicle }: Cluster): number {
  return chronicle.events.filter(({ event }) => event.type === 'role' && event.role === 'leader').length;
}

function committed({ chronicle }: Cluster): number {
  return chronicle.events.filter(({ event }) => event.type === 'committed').length;
}

/** Whether all running servers have the same, fully committed log. */
function logsAreEqual(cluster: Cluster): boolean {
  const logs = cluster
    .members()
    .filter((id) => cluster.server(id).up)
    .map((id) => logOf(cluster, id));
  const ends = logs.map(({ entries, committed }) => `${entries.at(-1)?.index} ${entries.at(-1)?.term} ${committed}`);
  return new Set(ends).size === 1 && logs[0]!.committed === logs[0]!.entries.at(-1)?.index;
}

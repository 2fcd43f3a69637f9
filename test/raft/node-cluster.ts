import { RaftNode, type RaftNodeEvents, type RaftNodeOptions } from '../../src/entries/raft.ts';
import { clusterStarter } from '../support/log-cluster.ts';

export { line, numberedLines, Notebook, WatchedJournal, write } from '../support/log-cluster.ts';

export const startCluster = clusterStarter((options: RaftNodeOptions<string>) => RaftNode.open(options));

/** Records every event of a node, in order. */
export function recordEvents(node: RaftNode<string>): unknown[][] {
  const events: unknown[][] = [];
  const names: (keyof RaftNodeEvents)[] = [
    'role',
    'leader',
    'members',
    'removed',
    'drained',
    'snapshot',
    'snapshotFailed',
    'installed',
    'failed',
  ];
  for (const name of names) node.on(name, (...values: unknown[]) => events.push([name, ...values]));
  return events;
}

/** Returns the uncaught exceptions raised during `run`. */
export async function uncaughtDuring(run: () => Promise<void>): Promise<unknown[]> {
  const errors: unknown[] = [];
  const others = process.listeners('uncaughtException');
  process.removeAllListeners('uncaughtException');
  process.on('uncaughtException', (error) => errors.push(error));
  try {
    await run();
    await new Promise((resolve) => setImmediate(resolve));
  } finally {
    process.removeAllListeners('uncaughtException');
    for (const listener of others) process.on('uncaughtException', listener);
  }
  return errors;
}

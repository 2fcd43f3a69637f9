// What the servers of all mixed clusters have in common.
import { answer, settings } from './ipc.js';

const { id, members, directory, secret } = settings;

/** So few entries stay that a server which was away needs the snapshot of another one. */
export const SHORT_LOG = { snapshotEveryEntries: 15, trailingEntries: 2, maxTrailingEntries: 5000 };

/** Options of a member of a state, or of an embedded engine. Its snapshots travel in several pieces. */
export const MEMBER = { id, members, directory, secret, ...SHORT_LOG, snapshotChunkBytes: 4096 };

/** Answers the questions of `lib/upgrade.mjs`, and those given. @param nodes - by the names of their logs */
export function serve({ nodes, transport, stop, questions }) {
  const installed = {};
  for (const [log, node] of Object.entries(nodes)) {
    installed[log] = 0;
    node.on('installed', () => installed[log]++);
    node.on('failed', (error) => {
      process.stderr.write(`${log}: ${error.stack}\n${error.cause?.stack ?? ''}\n`);
      process.exit(1);
    });
  }
  process.on('SIGTERM', () => stop().then(() => process.exit(0)));
  answer({
    ...questions,
    status(log) {
      const { role, leader, appliedIndex, commitIndex, malformed } = nodes[log].status();
      return { role, leader, appliedIndex, commitIndex, malformed, installed: installed[log] };
    },
    // The store of e01c831 does not show its transport.
    refused: () =>
      Object.keys(transport?.status().refused ?? {}).filter((reason) => /malformed|version|bad/.test(reason)),
    handOver: (log, to) => nodes[log].transferLeadership(to).catch(() => {}), // the check asks again
  });
}

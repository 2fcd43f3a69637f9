// Options and helpers shared by the servers of all mixed-version clusters.
import { answer, settings } from './ipc.js';

const { id, members, directory, secret } = settings;

/** Retains so few entries that a restarted server needs a snapshot to catch up. */
export const SHORT_LOG = { snapshotEveryEntries: 15, trailingEntries: 2, maxTrailingEntries: 5000 };

/** Options for a member of a replicated state or embedded engine. Snapshots are sent in several chunks. */
export const MEMBER = { id, members, directory, secret, ...SHORT_LOG, snapshotChunkBytes: 4096 };

/**
 * Serves the IPC requests of `upgrade.mjs`, plus the handlers in `questions`.
 * @param nodes - the nodes, by log name
 */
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
    refused: () => Object.keys(transport.status().refused).filter((reason) => /malformed|version|bad/.test(reason)),
    handOver: (log, to) => nodes[log].transferLeadership(to).catch(() => {}), // the check retries
  });
}

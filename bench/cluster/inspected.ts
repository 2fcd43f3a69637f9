import type { Transport } from 'quorate/core';
import { openInspection } from 'quorate/inspect/node';
import { Metrics, raftMetrics } from 'quorate/metrics';
import type { RaftNode } from 'quorate/raft';
import type { FileJournal } from 'quorate/storage/file';

/** The bearer token for the inspection endpoint of a benchmark server. */
export const TOKEN = 'the-token-of-the-benchmark';

/** Opens an inspection endpoint with a token and metrics, as the guides do. Resolves with its address. */
export async function openInspected(node: RaftNode, journal: FileJournal, transport: Transport): Promise<string> {
  const member = { node, journal, transport, status: () => node.status() };
  const metrics = new Metrics();
  metrics.add(raftMetrics(member));
  return (await openInspection({ member }, { metrics, token: TOKEN })).url;
}

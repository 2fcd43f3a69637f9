/**
 * A store member that runs under an agent, and notifies the agent of its readiness and leadership. Versions differ only
 * in their `version.json`: the bad version exits after a delay.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { openStore } from 'quorate/coordination/node';
import { notifySupervisor } from 'quorate/supervisor';

const [id = '', directory = '', addresses = '{}', versions = ''] = process.argv.slice(2);
const version = readFileSync(join(versions, process.env.QUORATE_VERSION!, 'version.json'), 'utf8');
const { failsAfterMs } = JSON.parse(version) as { readonly failsAfterMs: number | null };
const store = await openStore({
  id,
  directory,
  members: JSON.parse(addresses) as Record<string, string>,
  electionTimeoutMs: 500,
  heartbeatIntervalMs: 100,
  stopOnSignals: true, // hands leadership over first
});
await store.ready();

const reportLeader = (leader: string | null): void =>
  notifySupervisor({ leader: leader === id, status: leader === id ? 'leads' : 'follows' });
reportLeader(store.status().leader);
store.node.on('leader', reportLeader);
if (failsAfterMs !== null) {
  setTimeout(() => {
    console.error('the bad version fails');
    process.exit(1);
  }, failsAfterMs);
}

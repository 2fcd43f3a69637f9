/**
 * A candidate process that prints the start and end of each of its terms. It counts as leader at time t if
 * `requireHeld` succeeds after t.
 */
import { sleep } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { connectKubernetes, LeaseElection, type KubernetesOptions } from '../../../src/entries/kubernetes.ts';

const { name, ttlMs, ...options } = JSON.parse(process.argv[2]!) as KubernetesOptions & { name: string; ttlMs: number };
const client = await connectKubernetes(options);
const election = new LeaseElection(client, name, { owner: 'ours', ttlMs, onError: () => {} });
process.once('SIGTERM', () => void election.close());

await election.run(async (grant) => {
  let ledAt = Date.now();
  grant.requireHeld();
  console.log(JSON.stringify({ from: ledAt, token: `${grant.token}` }));
  try {
    for (;;) {
      await sleep(systemClock, 10, grant.signal);
      const now = Date.now();
      grant.requireHeld();
      ledAt = now;
    }
  } finally {
    console.log(JSON.stringify({ to: ledAt }));
  }
});

import type { Authority } from './certificates.ts';
import { CLIENT_ID, KvClient } from './client.ts';
import type { Cluster } from './cluster.ts';
import { CONTENDED_KEYS, Contention } from './contention.ts';
import { LeaderKiller } from './failures.ts';
import { killPoints } from './kill-schedule.ts';
import { runLoad } from './load.ts';
import type { Reporter } from './narrator.ts';
import type { Options } from './options.ts';
import { Progress } from './progress.ts';
import type { RecordedHistory } from './recorded-history.ts';
import type { Result } from './report.ts';
import { verify } from './verification.ts';
import type { Workload } from './workload.ts';

/** The dependencies of a demo run. */
export interface DemoParts {
  readonly options: Options;
  readonly workload: Workload;
  readonly cluster: Cluster;
  /** Issues the client's certificate; `null` without TLS. */
  readonly authority: Authority | null;
  readonly history: RecordedHistory;
  readonly narrator: Reporter;
  /** Rejects when the run must be aborted. */
  readonly stopped: Promise<never>;
}

/** Runs the demo, from starting the servers to verification. The caller must stop the servers, even on failure. */
export async function runDemo(parts: DemoParts): Promise<Result> {
  const { options, cluster, authority, narrator, stopped } = parts;
  const start = performance.now();
  await Promise.race([cluster.start(), stopped]);
  await using client = await KvClient.open(cluster.addresses, (await authority?.issue(CLIENT_ID)) ?? null);
  const leader = await Promise.race([client.findLeader(), stopped]);
  const startMs = (performance.now() - start).toFixed(0);
  narrator.say(`${cluster.ids.join(', ')} are up after ${startMs} ms; ${leader} leads; seed ${options.seed}`);
  return await Promise.race([writeAndVerify(parts, client), stopped]); // on abort, closing the client cancels the remaining work
}

async function writeAndVerify(parts: DemoParts, client: KvClient): Promise<Result> {
  const { options, workload, cluster, history, narrator } = parts;
  const progress = new Progress(workload.size);
  const killer = new LeaderKiller(cluster, client, progress, narrator);
  const inFlight = writesInFlight(options);
  const contention = new Contention(client, history, inFlight + 1);
  narrator.follow(progress, client);
  const [load, failoverMs] = await Promise.all([
    runLoad(workload, client, progress, history, inFlight).finally(() => contention.stop()),
    killer.run(killPoints(options.seed, workload.size), inFlight),
    contention.run(),
  ]);
  await contention.settle();
  narrator.stop();
  narrator.say('all writes are acknowledged; reading everything back from each server');
  for (const id of cluster.ids) await killer.caughtUp(id);
  const firstProcess = inFlight + 1 + Contention.processes;
  const verdict = await verify({
    workload,
    client,
    ids: cluster.ids,
    history,
    firstProcess,
    unforeseen: CONTENDED_KEYS,
  });
  return { load, failoverMs, verdict, consistency: history.check() };
}

/** Limits concurrency in a very short run, which would otherwise finish before the second kill. */
function writesInFlight({ clients, ops }: Options): number {
  return Math.min(clients, Math.ceil(ops / 10));
}

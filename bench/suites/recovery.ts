import { Scratch } from '../cluster/scratch.ts';
import type { MeasuredCase, Suite } from '../harness.ts';
import { startEtcd } from '../peers/etcd-recovery/run.ts';
import { Network } from '../recovery/network.ts';
import { startStore } from '../recovery/store.ts';
import { FAULTS, runTrial, type Fault, type Subject, type RecoveryTimes } from '../recovery/trial.ts';
import { median } from '../statistics.ts';

/*
 * Measures the time from killing or freezing the leader, or from healing a partition, to the first acknowledged write
 * and the first watch event, in election timeouts. `docs/performance.md` describes the method.
 */

/** The trials per fault and round, multiplied by `--seconds`. */
const TRIALS_PER_SECOND = 8;

const p99 = (values: readonly number[]): number =>
  [...values].sort((a, b) => a - b)[Math.ceil(0.99 * values.length) - 1]!;

function casesOf(fault: Fault, { protocol, peer }: Subject, times: readonly RecoveryTimes[]): MeasuredCase[] {
  return (['write', 'watch'] as const).flatMap((what) =>
    Object.entries({ median, p99 }).map(([figure, of]): MeasuredCase => {
      const total = (): number => of(times.map((one) => one[what]));
      const name = `${protocol}, ${fault}, ${what}: ${figure} in election timeouts`;
      return { name, ...(peer === undefined ? {} : { peer }), unit: 'ratio', measure: total, total };
    }),
  );
}

const suite: Suite = async () => {
  const environment = { network: new Network(), scratch: new Scratch('recovery') };
  const etcd = await startEtcd(environment);
  const subjects: Subject[] = [];
  for (const protocol of ['Raft', 'Multi-Paxos', 'Zab'] as const)
    subjects.push(await startStore(protocol, environment));
  if (etcd !== null) subjects.push(etcd);
  const series = FAULTS.map((fault) => ({ fault, times: subjects.map((): RecoveryTimes[] => []) }));
  const cases = series.flatMap(({ fault, times }) => subjects.flatMap((one, i) => casesOf(fault, one, times[i]!)));
  const first = cases[0]!;
  // The first case runs a round's trials, and all cases read their results.
  const measure: MeasuredCase['measure'] = async (seconds) => {
    for (let completed = 0; completed < seconds * TRIALS_PER_SECOND; completed++) {
      for (const { fault, times } of series) {
        for (const [i, one] of (await runTrial(fault, subjects, environment.network)).entries()) times[i]!.push(one);
      }
    }
    return first.measure(seconds);
  };
  const close = async (): Promise<void> => {
    for (const subject of subjects) await subject.close();
    await environment.scratch.end();
    environment.network.close();
  };
  return [{ ...first, measure, close }, ...cases.slice(1)];
};

export default suite;

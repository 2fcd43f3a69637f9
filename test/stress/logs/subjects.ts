/** Runs each scenario on Raft and on Multi-Paxos in one test, which fails if their costs are far apart. */
import { expect, it, vi } from 'vitest';
import { LogCluster, type Protocol, type Setup } from './cluster.ts';
import { excesses, noCosts, type Costs } from './costs.ts';

export interface Subject {
  readonly protocols: readonly Protocol[];
  /** Declares a test that runs once for each protocol. Its clusters are closed and its mocks restored after each run. */
  readonly it: ((title: string, scenario: () => Promise<void>) => void) & Pick<typeof it, 'each'>;
  /** Opens a cluster of the protocol whose turn it is. */
  readonly open: (setup: Setup) => Promise<LogCluster>;
  readonly loadOn: NonNullable<Setup['loadOn']>;
}

type Scenario = (...row: unknown[]) => Promise<void>;

function subject(protocols: readonly Protocol[], loadOn: Subject['loadOn'] = 'leader'): readonly [string, Subject] {
  let run: { protocol: Protocol; costs: Costs; clusters: LogCluster[] };

  async function open(setup: Setup): Promise<LogCluster> {
    const cluster = await LogCluster.open(run.protocol, { ...setup, loadOn }, run.costs);
    run.clusters.push(cluster);
    return cluster;
  }

  async function costsOf(protocol: Protocol, scenario: () => Promise<void>): Promise<Costs> {
    run = { protocol, costs: noCosts(), clusters: [] };
    try {
      await scenario();
      return run.costs;
    } catch (error) {
      throw Object.assign(error as Error, { message: `${protocol}: ${(error as Error).message}` });
    } finally {
      vi.restoreAllMocks();
      for (const cluster of run.clusters) await cluster[Symbol.asyncDispose]();
    }
  }

  async function compare(scenario: () => Promise<void>): Promise<void> {
    const runs = new Map<Protocol, Costs>();
    for (const protocol of protocols) runs.set(protocol, await costsOf(protocol, scenario));
    expect(excesses(runs)).toEqual([]);
  }

  const test = (title: string, scenario: Scenario) => it(title, () => compare(scenario));
  const each = (rows: unknown[]) => (title: string, scenario: Scenario) =>
    it.each(rows)(title, (...row) => compare(() => scenario(...row)));
  const title = protocols.join(' and ') + (loadOn === 'followers' ? ' with its load on the followers' : '');
  return [title, { protocols, loadOn, open, it: Object.assign(test, { each: each as typeof it.each }) }];
}

export const NODES = [subject(['Raft', 'Multi-Paxos']), subject(['Zab']), subject(['primary-backup'])];

/** The bare machines, in the host of the guide `hosting-a-core.md`. */
export const CORES = [subject(['Raft core', 'Multi-Paxos core'])];

export const FORWARDING = (['Raft', 'Multi-Paxos', 'Zab', 'primary-backup'] as const).map((name) =>
  subject([name], 'followers'),
);

export const SUBJECTS = [...NODES, ...CORES, ...FORWARDING];

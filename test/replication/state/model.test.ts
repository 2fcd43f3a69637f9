import { describe, expect, it } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { seededRandom } from '../../../src/entries/core.ts';
import { PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { defineState, map, orderedMap, queue, schedule } from '../../../src/entries/state.ts';
import { openTestCluster, type TestCluster, type TestClusterOptions } from '../../../src/entries/state/testing.ts';
import { budget, seedsFor } from '../../support/budget.ts';
import { logs } from './cluster.ts';
import { Model, runScript, randomScript, summary, type ScriptTarget, type Step } from './model.ts';

/** A committed run of a script. */
interface Run {
  readonly id: string;
  readonly time: number;
  readonly seen: string;
}

const state = defineState(
  { plain: map(), sorted: orderedMap(), line: queue(), timers: schedule(), runs: queue<Run>() },
  {
    run(data, id: string, script: unknown, throws = false) {
      const run = { id, time: data.context.time, seen: runScript(data as ScriptTarget, script as Step[]) };
      data.runs.push(run);
      if (throws) throw new Error('taken back');
      return run;
    },
  },
  {
    look: (data) => ({ runs: data.runs.size, summary: summary(data as unknown as ScriptTarget) }),
    runs: ({ runs }) => [...runs],
  },
);

interface History {
  readonly acknowledged: Map<string, { readonly script: readonly Step[]; readonly run: Run }>;
  readonly looks: { readonly runs: number; readonly summary: string }[];
}

async function runClient(cluster: TestCluster<typeof state>, name: string, random: () => number, history: History) {
  const client = cluster.client().state;
  for (let round = 0; round < budget(8, 40); round++) {
    const id = `${name}${round}`;
    const script = randomScript(random);
    if (random() < 0.2) await expect(client.run(id, script, true)).rejects.toThrow('taken back');
    else history.acknowledged.set(id, { script, run: await client.run(id, script) });
    const least = history.acknowledged.size;
    history.looks.push(await client.look());
    expect(history.looks.at(-1)!.runs).toBeGreaterThanOrEqual(least);
    await cluster.advance(random() * 600);
  }
}

/** Replays the committed runs on the model, and checks everything that commands, queries and watches observed. */
function checkAgainstModel(runs: readonly Run[], { acknowledged, looks }: History): void {
  const model = new Model();
  for (const [at, run] of [...runs, undefined].entries()) {
    const possible = [summary(model)];
    const due = model.advance(run?.time ?? Number.MAX_VALUE, () => possible.push(summary(model)));
    for (const look of looks) if (look.runs === at) expect(possible).toContain(look.summary);
    expect(run?.id === 'timer').toBe(due !== undefined);
    if (run !== undefined) expect(run.seen).toBe(runScript(model, due ?? acknowledged.get(run.id)!.script));
  }
  expect(looks.at(-1)).toEqual({ runs: runs.length, summary: summary(model) });
  for (const [id, { run }] of acknowledged) expect(runs.filter((one) => one.id === id)).toEqual([run]);
}

describe.each([...Object.keys(logs), 'primary-backup'].slice(0, budget(1, 4)))('under faults on %s', (log) => {
  it.each(seedsFor(1, 6))('random commands match a model built on plain Maps (seed %i)', async (seed) => {
    await using store = memoryStore();
    const options: TestClusterOptions = logs[log] ?? {
      openNode: (parts) => PrimaryBackupNode.open({ ...parts, store, key: 'model' }),
    };
    const tuning = { snapshotEveryEntries: 30, trailingEntries: 3, maxTrailingEntries: 10, callTimeoutMs: 300_000 };
    await using cluster = await openTestCluster(state, { ...options, ...tuning, seed, onError() {} });
    const history: History = { acknowledged: new Map(), looks: [] };
    const watch = cluster.client().watch('look');
    const watched: History['looks'] = [];
    const watching = (async () => {
      for await (const look of watch) watched.push(look);
    })();
    const random = seededRandom(seed);
    await cluster.withFaults(() => Promise.all([...'xyz'].map((name) => runClient(cluster, name, random, history))));
    await cluster.advance(12_000);
    await watch.return().then(() => watching);
    history.looks.push(...watched);
    for (const id of cluster.ids) expect(cluster.member(id).local.look()).toEqual(watched.at(-1));
    checkAgainstModel(await cluster.state.runs(), history);
  });
});

import { beforeAll, describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/base/waiting/index.js';
import * as current from '../../../../src/entries/coordination.js';
import { releaseForTests } from '../../../support/released-package.js';
import { Owners } from '../owners.js';

type Version = 'released' | 'current';

describe('tasks shared with release 8ede0d96', () => {
  const importReleased = releaseForTests('8ede0d96');
  let released: typeof current;
  beforeAll(async () => {
    released = await importReleased('./coordination');
  });

  it.each<[Version, Version[], Version[]]>([
    ['released', ['released'], ['current']],
    ['current', ['current'], ['released']],
    ['current', ['released', 'current'], ['released', 'current']],
    ['released', ['released', 'current'], ['released', 'current']],
  ])('complete and leave no keys when added by %s, started by %j and finished by %j', async (adder, before, after) => {
    const owners = new Owners();
    const open = (version: Version): current.Tasks =>
      new (version === 'current' ? current : released).Tasks(owners.open(), 'jobs', { retryMs: 20, keepMs: 20_000 });
    const handler = async (task: current.Task): Promise<unknown> => {
      await sleepInBackground(owners.clock, 5);
      if (task.input === 2 && task.attempt === 1) throw new Error('no paper');
      if (!Array.isArray(task.input)) return task.input;
      const parts = await task.gather();
      return parts?.map((part) => (part.status === 'fulfilled' ? part.value : null)) ?? task.split(task.input);
    };
    const tasks = open(adder);
    const inputs = Array.from({ length: 40 }, (_, n) => [n, [1, 2]]);
    for (const [n, input] of inputs.entries()) await tasks.add(`${n}`, input, { runAt: n < 20 ? 0 : 3000 });
    const stop = new AbortController();
    const working = before.map((version) => open(version).work(handler, { concurrency: 2, signal: stop.signal }));
    await owners.run(200);
    stop.abort();
    await owners.settled(Promise.all(working));
    for (const version of after) void open(version).work(handler, { concurrency: 2 });
    await owners.run(15_000);
    expect(await Promise.all(inputs.map(async (_, n) => (await tasks.get(`${n}`))?.result))).toEqual(inputs);
    await owners.run(100_000, 100);
    const { entries } = await owners.open().list('tasks/');
    expect(entries.map(({ key }) => key).filter((key) => !/bell|workers/.test(key))).toEqual([]);
  });
});

import { exploreFaults } from 'quorate/app/testing';
import { expect, it } from 'vitest';
import { bugs, scenarioOf } from './bugs.ts';

const messageOf = (exploration: Promise<unknown>) =>
  exploration.then(
    () => 'passed',
    (error: Error) => error.message,
  );

it.each(Object.keys(bugs))(
  '`exploreFaults` finds and replays %s, and the fixed version passes the replay',
  async (name) => {
    const traces: unknown[] = [];
    const scenario = scenarioOf(name, false, traces);
    const failure = await messageOf(exploreFaults(scenario));
    expect(failure).toMatch(/^wrong outcome: .*\nFault: .*\nReplay: /s);
    const failedTrace = traces.splice(0).at(-1);

    const replay = /replay: "(.*)"/.exec(failure)![1]!;
    expect(await messageOf(exploreFaults(scenario, { replay }))).toBe(failure);
    expect(traces).toEqual([failedTrace]);

    await exploreFaults(scenarioOf(name, true), { replay });
  },
);

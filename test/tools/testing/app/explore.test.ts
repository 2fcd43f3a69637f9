import { exploreFaults, openTestApp } from 'quorate/app/testing';
import { expect, it, vi } from 'vitest';

const openWorld = () => openTestApp({ members: ['a'] }, (app) => void app.jobs.queue('mails').work(() => {}));

/** Has two fault points: the start and the end of the handler. */
async function sendMail() {
  await using world = await openWorld();
  await world.withFaults(() => world.client().jobs.queue('mails').add('ann'));
}

it('`exploreFaults` reports full coverage after two runs per fault point', async () => {
  expect(await exploreFaults(sendMail)).toEqual({ points: 2, covered: 2, runs: 4 });
});

it('`exploreFaults` stops at `maxRuns`, and counts only fully tested fault points as covered', async () => {
  const scenario = vi.fn(sendMail);
  expect(await exploreFaults(scenario, { maxRuns: 3 })).toEqual({ points: 2, covered: 1, runs: 3 });
  expect(scenario).toHaveBeenCalledTimes(4); // the first run has no fault
});

it('the `exploreFaults` error for a crash before a timer names the file that set the timer', async () => {
  async function scenario() {
    await using world = await openWorld();
    await world.withFaults(() => world.runOn('a', () => new Promise((resolve) => globalThis.setTimeout(resolve, 5))));
  }
  await expect(exploreFaults(scenario, { replay: 'crash at a request: wait 1, timer #1' })).rejects.toThrow(
    /Fault: process a crashed in a request, before its timer fired\n +set in .*explore.test.ts/,
  );
});

it('`exploreFaults` starts no further run once its signal is aborted', async () => {
  const stop = new AbortController();
  const scenario = vi.fn(() => sendMail().then(() => stop.abort(new Error('enough'))));
  await expect(exploreFaults(scenario, { signal: stop.signal })).rejects.toThrow('enough');
  expect(scenario).toHaveBeenCalledOnce();
});

it('`exploreFaults` rejects when the scenario never reaches the fault point in `replay`', async () => {
  const replay = 'crash at the handler of the queue mails: end #2';
  await expect(exploreFaults(sendMail, { replay })).rejects.toMatchObject({
    code: 'invalid-option',
    message: expect.stringContaining(replay),
  });
});

it('`exploreFaults` rejects a scenario that has no fault points', async () => {
  async function scenario() {
    await using world = await openWorld();
    await world.withFaults(async () => {});
  }
  await expect(exploreFaults(scenario)).rejects.toThrow('the scenario reached no fault point');
});

it('`exploreFaults` stops after one run if the scenario fails without any injected fault', async () => {
  const scenario = vi.fn(async () => {
    await sendMail();
    throw new Error('no mail arrived');
  });
  await expect(exploreFaults(scenario)).rejects.toThrow('no mail arrived\nThe scenario fails even without a fault.');
  expect(scenario).toHaveBeenCalledOnce();
});

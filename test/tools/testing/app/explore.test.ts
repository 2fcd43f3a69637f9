import { exploreFaults, openTestApp } from 'quorate/app/testing';
import { saga } from 'quorate/transaction';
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

it.each([false, true])('`exploreFaults` closes the apps that a scenario leaves open (it throws: %s)', async (fails) => {
  const realTimer = globalThis.setTimeout;
  async function scenario() {
    const world = await openWorld();
    if (fails) throw new Error('failed');
    await world.withFaults(() => world.client().jobs.queue('mails').add('ann'));
  }
  await Promise.allSettled([exploreFaults(scenario, { maxRuns: 1 })]);
  expect(globalThis.setTimeout).toBe(realTimer);
});

it('`exploreFaults` does not count a point as covered if later runs do not reach it', async () => {
  const scenario = vi.fn(async () => {}).mockImplementationOnce(sendMail);
  expect(await exploreFaults(scenario)).toEqual({ points: 2, covered: 0, runs: 4 });
});

it('`exploreFaults` covers every point before it returns to a later occurrence of a point', async () => {
  async function scenario() {
    await using world = await openWorld();
    const mails = world.client().jobs.queue('mails');
    await world.withFaults(() => Promise.all([mails.add('ann'), mails.add('bob')]));
  }
  expect(await exploreFaults(scenario, { maxRuns: 4 })).toEqual({ points: 2, covered: 2, runs: 4 });
});

it.each([
  [{ maxRuns: 1 }, 1000, { starts: 2, mails: 2 }],
  [{ replay: 'crash at the handler of the queue mails: start #1' }, 60_000, { starts: 2, mails: 1 }],
  [{ replay: 'freeze at the handler of the queue mails: end #1' }, 1000, { starts: 1 }],
])('with %j, `withFaults` waits until an interrupted job of %i ms has ended', async (options, ms, expected) => {
  const results: object[] = [];
  await exploreFaults(async () => {
    const counts = { starts: 0, mails: 0 };
    await using world = await openTestApp({ members: ['a'] }, ({ jobs }) => {
      counts.starts++;
      void jobs
        .queue('mails')
        .work(() => new Promise((resolve) => globalThis.setTimeout(() => resolve(counts.mails++), ms)));
    });
    await world.withFaults(() => world.client().jobs.queue('mails').add('ann'));
    results.push({ ...counts });
  }, options);
  expect(results.at(-1)).toMatchObject(expected);
});

it('`withFaults` returns after two minutes if a handler is still running', async () => {
  const handler = () => new Promise((resolve) => globalThis.setTimeout(resolve, 300_000));
  async function scenario() {
    await using world = await openTestApp({ members: ['a'] }, ({ jobs }) => void jobs.queue('mails').work(handler));
    const start = Date.now();
    await world.withFaults(() => world.client().jobs.queue('mails').add('ann'));
    expect(Math.round((Date.now() - start) / 60_000)).toBe(2);
  }
  await exploreFaults(scenario, { replay: 'crash at the handler of the queue mails: start #1' });
});

it('no fault is injected after `withFaults` has returned', async () => {
  async function scenario() {
    await using world = await openWorld();
    await world.withFaults(async () => {});
    await world.runOn('a', () => {});
  }
  await expect(exploreFaults(scenario)).rejects.toMatchObject({ code: 'simulation-failed' });
});

it('`exploreFaults` strikes the steps of child sagas', async () => {
  const shipTwo = (isIdempotent: boolean) => async () => {
    const parcels: string[] = [];
    const book = ({ key }: { key: string }) => void ((isIdempotent && parcels.includes(key)) || parcels.push(key));
    const ship = saga('ship', (step) => step('book', book));
    const order = saga('order', (step) => Promise.all([step.child('a', ship), step.child('b', ship)]));
    await using world = await openTestApp({ members: ['a'] }, (app) => void app.sagas.work([order, ship]));
    await world.withFaults(() => world.client().sagas.start(order, 'o'));
    expect(parcels.sort()).toEqual(['o/a/book', 'o/b/book']);
  };
  const { points, covered } = await exploreFaults(shipTwo(true));
  expect(covered).toBe(points);
  await expect(exploreFaults(shipTwo(false))).rejects.toThrow('the step book of ship');
});

import { describe, expect, it, onTestFinished } from 'vitest';
import { QuorateError } from 'quorate/core';
import { memoryStore } from 'quorate/coordination';
import { Jobs, openSchedule, type JobEngine } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { World, type Deployment } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

const MINUTE = 60_000;

/** One process's connection to a shared engine. */
function connect(engine: JobEngine, isPartitioned = () => false): JobEngine {
  return new Proxy(engine, {
    get(_, name: keyof JobEngine) {
      const member = engine[name];
      if (typeof member !== 'function') return member;
      if (name === 'close') return async () => {};
      if (name.startsWith('watch') || !isPartitioned()) return member.bind(engine);
      return () => Promise.reject(new QuorateError('unavailable', 'no route'));
    },
  });
}

/** The model: jobs run once and in order, and each schedule slot runs once, eventually with the deployed definition. */
function deploy(world: World): Deployment {
  const { clock, scale } = world;
  // Schedules have fixed timers, so the whole clock is slowed down.
  const after: typeof clock.after = (ms, call) => clock.after(ms * scale, call);
  const settings = { clock: { now: () => clock.now() / scale, wall: () => clock.wall() / scale, after }, log() {} };
  const web = memoryJobs(settings);
  const running = new Map<string, { jobs: Jobs; cut(): void }>();
  const [mails, slots] = [[] as unknown[], [] as number[]];
  let [sent, deployed, lastInput, retainedJobs] = [0, 1, 0, 0];
  return {
    async start({ id, version }) {
      let isDead = false;
      const engine = connect(web.engine, () => isDead || world.isolated.has(id));
      const jobs = new Jobs(engine, settings);
      running.set(id, { jobs, cut: () => (isDead = true) });
      deployed = version;
      const queue = jobs.queue<number>('mails', { keep: { done: { maxCount: 20 } } });
      queue.work(({ slot, input }) => {
        if (slot === undefined) return void mails.push(input);
        slots.push(slot);
        lastInput = input;
      });
      const defined = queue.schedule('digest', { everyMs: 10_000, input: version });
      if (world.isolated.has(id)) defined.catch(() => {});
      else await world.settle(defined);
    },
    stop: (id) => world.settle(running.get(id)!.jobs.close()),
    async crash(id) {
      running.get(id)!.cut();
      void running.get(id)!.jobs.close();
    },
    discover: async () => {},
    async work() {
      await world.settle(web.queue('mails').add(sent++, { key: 'ann' }));
      retainedJobs = (await web.queue('mails').counts()).done;
    },
    async verify() {
      await world.pass(3 * MINUTE);
      expect(mails).toEqual([...Array(sent).keys()]);
      expect(slots).toEqual(slots.map((_, at) => slots[0]! + at * 10_000));
      expect(lastInput).toBe(deployed);
    },
    verifyBounds: () => expect(retainedJobs).toBeLessThan(200),
    async [Symbol.asyncDispose]() {
      await world.settle(Promise.all([...running.values()].map(({ jobs }) => jobs.close())));
      await world.settle(web.close());
    },
  };
}

describeLifecycle('a queue with a schedule', deploy, {
  'a restore from backup': 'the memory engine has no backups',
});

describe.each(['queue', 'store'])('a changed schedule in a %s', (kind) => {
  function open() {
    const world = new World(1);
    const settings = { clock: world.clock, log() {} };
    const [{ engine }, store] = [memoryJobs(settings), memoryStore(settings)];
    let runs = 0;
    const run = () => void runs++;
    /** Starts a replica, and returns its stop function. */
    async function start(minutes: number, version = 0) {
      const definition = { everyMs: minutes * MINUTE, version };
      const jobs = new Jobs(connect(engine), settings);
      if (kind === 'queue') jobs.queue('q').work(run);
      const schedule = await world.settle(
        kind === 'queue' ? jobs.queue('q').schedule('s', definition) : openSchedule(store, 's', definition, run),
      );
      const stop = () => world.settle(schedule.close().then(() => jobs.close()));
      onTestFinished(stop);
      return stop;
    }
    async function observedMinutes() {
      await world.pass(3 * MINUTE + 1000);
      runs = 0;
      await world.pass(10 * MINUTE);
      return 10 / runs;
    }
    return { start, observedMinutes };
  }

  it('uses the deployed interval after a deploy, a rollback and a redeploy', async () => {
    const { start, observedMinutes } = open();
    for (const minutes of [5, 1, 5, 1]) {
      const stop = await start(minutes);
      expect(await observedMinutes()).toBe(minutes);
      await stop();
    }
  });

  it.each([
    ['reverts to the old interval when the canary that changed it stops', 0, 5],
    ['keeps the new interval after the canary stops if its version is higher', 1, 1],
  ])('%s', async (_, version, minutes) => {
    const { start, observedMinutes } = open();
    await start(5);
    const stopCanary = await start(1, version);
    expect(await observedMinutes()).toBe(1);
    await stopCanary();
    expect(await observedMinutes()).toBe(minutes);
  });
});

import { holds, same, type ConformanceCase } from './case.js';
import { fits, HOUR, idsOf, numbers, SHORT_MS, type JobTest } from './job-bench.js';

/** Cases for claiming and settling jobs: order, keys, limits and leases. */
export function claimCases(test: JobTest): ConformanceCase[] {
  return [order, keys, limits, leases, settling].flatMap((cases) => cases(test));
}

/** Jobs whose key is the first letter of their id. */
const keyed = (...ids: string[]) => ids.map((id) => ({ id, key: id[0]! }));

function order(test: JobTest): ConformanceCase[] {
  return [
    test('starts jobs by priority, then by the time since when they could start', async (b) => {
      for (const [id, priority] of [
        ['low', -1000],
        ['z', 0],
        ['high', 1000],
        ['y', 0],
        ['one', 1],
        ['x', 0],
      ] as const) {
        await b.add({ id, priority });
        await b.pass();
      }
      const high = await b.next('high');
      holds(high.token > 0, 'a token above 0', high.token);
      fits('a claimed job', high, { state: 'running', attempts: 1, wasLost: false });
      await b.has('high', { state: 'running', attempts: 1, token: high.token });
      for (const id of ['one', 'z', 'y', 'x', 'low']) await b.next(id);
    }),
    test('starts no job before its time, and says when to come back', async (b) => {
      const now = await b.now();
      await b.add({ id: 'delay', delayMs: HOUR, runAt: now, priority: 9 }, { id: 'at', delayMs: 1, runAt: now + HOUR });
      await b.add({ id: 'far', runAt: 4e12 });
      await b.has('at', { runAt: now + HOUR });
      await b.has('far', { runAt: 4e12 });
      await b.none({}, HOUR);
      await b.until('nextInMs not to be 0 for ever', async () => (await b.claim()).nextInMs !== 0);
      await b.add({ id: 'soon', delayMs: SHORT_MS });
      const { runAt } = await b.next('soon');
      holds(runAt! >= now + SHORT_MS && (await b.now()) >= runAt!, 'a job to wait for its delay', runAt);
    }),
    test('says when to come back for jobs that a full claim left', async (b) => {
      await b.add('a', 'b');
      same('nextInMs', (await b.claim({ maxJobs: 1 })).nextInMs, 0);
    }),
    test('lets a job that became due go before older ones of a lower priority', async (b) => {
      await b.add('old', { id: 'urgent', priority: 1, delayMs: SHORT_MS });
      await b.pass(SHORT_MS);
      await b.next('urgent');
    }),
    test('puts the next job of a hot key behind those that could start earlier', async (b) => {
      await b.add(...keyed(...numbers(50).map((n) => `h${n}`)));
      const first = await b.next('h0');
      await b.add(...keyed('c0'));
      await b.pass();
      await b.finish([first]);
      await b.next('c0');
      await b.only(['h1']);
    }),
  ];
}

function keys(test: JobTest): ConformanceCase[] {
  return [
    test('starts the jobs of a key one at a time in order, whatever their priority', async (b) => {
      await b.add(...keyed('k9', 'j1'), { id: 'k5', key: 'k', priority: 5 }, 'free1', 'free2');
      await b.add(...keyed('k1'));
      const [first] = await b.only(['k9', 'j1', 'free1', 'free2']);
      await b.finish([first!]);
      await b.finish(await b.only(['k5']), 'dead');
      await b.finish(await b.only(['k1']));
      await b.add(...keyed('k0'));
      await b.only(['k0']);
    }),
    test('holds back a job that is added while the only other one of its key runs', async (b) => {
      await b.add(...keyed('k0'));
      const running = await b.only(['k0']);
      await b.add(...keyed('k1'), 'free');
      await b.only(['free']);
      await b.finish(running);
      await b.only(['k1']);
    }),
    test('lets a delay or a retry hold up its key, until the job is removed', async (b) => {
      await b.add({ id: 'k0', key: 'k', delayMs: HOUR }, ...keyed('k1', 'k2', 'k3', 'k4', 'k5'));
      await b.none({}, HOUR);
      await b.engine.remove(b.queue, ['k0', 'k2']);
      await b.settle(await b.next('k1'), { type: 'retry', delayMs: 0 });
      const [again] = await b.only(['k1']);
      await b.settle(again!, { type: 'retry', delayMs: HOUR });
      await b.none({}, HOUR);
      await b.engine.remove(b.queue, ['k1']);
      await b.only(['k3']);
      await b.engine.remove(b.queue, ['k3']);
      await b.only(['k4']);
    }),
    test('starts up to keyConcurrency jobs of a key, in order', async (b) => {
      const limits = { keyConcurrency: 3 };
      await b.add(...keyed('k0', 'k1', 'k2', 'k3', 'k4'), { id: 'k5', key: 'k', delayMs: HOUR }, ...keyed('k6'));
      const [first, second, third] = await b.only(['k0', 'k1', 'k2'], limits);
      await b.settle(first!, { type: 'retry', delayMs: HOUR });
      await b.none(limits);
      await b.finish([third!]);
      await b.finish([second!, ...(await b.only(['k3'], limits))]);
      await b.only(['k4'], limits);
      await b.add(...keyed('j0'));
      await b.only(['j0'], limits);
      await b.add(...keyed('j1'));
      await b.only(['j1'], limits);
    }),
  ];
}

function limits(test: JobTest): ConformanceCase[] {
  return [
    test('runs no more jobs at once than concurrency', async (b) => {
      const limits = { concurrency: 2 };
      await b.add(...numbers(5).map((id, at) => ({ id, priority: 5 - at })));
      const [first, second] = await b.only(['0', '1'], limits);
      await b.finish([first!]);
      await b.only(['2'], limits);
      await b.settle(second!, { type: 'retry', delayMs: HOUR });
      await b.only(['3'], limits);
      await b.engine.remove(b.queue, ['3']);
      await b.only(['4'], limits);
    }),
    test('counts each attempt against the rate', async (b) => {
      const limits = { rate: { limit: 3, windowMs: 3 * HOUR } };
      await b.none(limits);
      await b.add('a');
      for (const _ of [1, 2, 3])
        await b.settle(await b.next('a', { limits, ttlMs: 9 * HOUR }), { type: 'retry', delayMs: 0 });
      await b.add('b');
      await b.none(limits, HOUR);
    }),
    test('limits the rate of each key, also of one that had no jobs meanwhile', async (b) => {
      const limits = { keyRate: { limit: 2, windowMs: 2 * HOUR } };
      for (const id of ['k0', 'k1']) {
        await b.add(...keyed(id));
        await b.finish(await b.only([id], limits));
      }
      await b.add({ id: 'k2', key: 'k', priority: 1 }, ...keyed('j0'), 'x', 'y', 'z');
      const [job, ...rest] = await b.only(['j0', 'x', 'y', 'z'], limits);
      await b.settle(job!, { type: 'retry', delayMs: 0 });
      await b.finish(rest);
      await b.settle(await b.next('j0', { limits }), { type: 'retry', delayMs: 0 });
      await b.none(limits, HOUR);
    }),
    ...(['rate', 'keyRate'] as const).map((name) =>
      test(`does not let jobs wait for a former ${name}, and counts on when it comes back`, async (b) => {
        const by = (limit: number, windowMs: number) => ({ [name]: { limit, windowMs } });
        const former = by(1, 9 * HOUR);
        await b.add(...keyed('k0', 'k1', 'k2', 'k3', 'k4'));
        for (const [at, limits] of [former, {}, by(1, HOUR), by(1_000_000, 9 * HOUR)].entries()) {
          await b.finish([await b.next(`k${at}`, { limits, maxJobs: 1 })]);
          await b.none(former, 9 * HOUR);
        }
      }),
    ),
    ...(['rate', 'keyRate'] as const).map((name) =>
      test(`starts more jobs as time passes, by ${name}`, async (b) => {
        await b.add(...keyed('k0', 'k1', 'k2', 'k3'));
        const from = await b.now();
        await b.take(4, { limits: { keyConcurrency: 4, [name]: { limit: 2, windowMs: 2 * SHORT_MS } } });
        const tookMs = (await b.now()) - from;
        holds(tookMs >= 2 * SHORT_MS - 1, `four starts to take ${2 * SHORT_MS} ms`, tookMs);
      }),
    ),
  ];
}

function leases(test: JobTest): ConformanceCase[] {
  return [
    test('gives a job whose lease ran out to the next claim first, and refuses its former worker', async (b) => {
      await b.add(...keyed('k0', 'k1'));
      const former = await b.next('k0', { ttlMs: SHORT_MS });
      await b.settle(former, { type: 'renew', ttlMs: SHORT_MS, checkpoint: 'half' });
      await b.add({ id: 'urgent', priority: 9 });
      await b.pass(SHORT_MS);
      const job = await b.next('k0', { limits: { concurrency: 1 } });
      fits('the job', job, { wasLost: true, attempts: 2, checkpoint: 'half' });
      holds(job.token > former.token, `a token above ${former.token}`, job.token);
      for (const what of [
        { type: 'renew', ttlMs: 1 },
        { type: 'retry', delayMs: 0 },
        { type: 'dead' },
        { type: 'done' },
      ] as const)
        same(`${what.type} of the former worker`, await b.settle(former, { ...what, progress: 'old' }), false);
      await b.has('k0', { state: 'running', progress: null });
      await b.only(['urgent']);
      await b.none({}, HOUR);
      await b.finish([job]);
      same('done of the former worker, at last', await b.settle(former, { type: 'done' }), false);
      await b.only(['k1']);
    }),
    test('applies settlements after the lease ran out, while nobody else has the job', async (b) => {
      await b.add('a');
      const job = await b.next('a', { ttlMs: 1 });
      await b.pass(2);
      same('a late renewal', await b.settle(job, { type: 'renew', ttlMs: HOUR }), true);
      await b.none({}, HOUR);
      await b.add('b');
      const late = await b.next('b', { ttlMs: 1 });
      await b.pass(2);
      await b.finish([late]);
      await b.none();
    }),
    test('answers a repeated claim with its jobs alone, renewed and counted once', async (b) => {
      const limits = { rate: { limit: 2, windowMs: HOUR } };
      await b.add('a');
      const { claim, token } = await b.next('a', { ttlMs: 1, limits });
      await b.add('b');
      await b.pass(2);
      const { jobs } = await b.claim({ id: claim, isRepeat: true, limits }, b.other);
      same('its jobs', idsOf(jobs), ['a']);
      fits('its job', jobs[0]!, { attempts: 1, token, state: 'running' });
      await b.next('b', { id: `${b.queue}-unheard`, isRepeat: true, limits });
      await b.none();
      await b.finish(jobs);
    }),
  ];
}

function settling(test: JobTest): ConformanceCase[] {
  return [
    test('stores what a worker says, and keeps texts that are left out', async (b) => {
      await b.add('a');
      const first = await b.next('a');
      await b.settle(first, { type: 'renew', ttlMs: HOUR, progress: 'p', checkpoint: 'c' });
      await b.settle(first, { type: 'renew', ttlMs: HOUR, progress: '' });
      const from = await b.now();
      await b.settle(first, { type: 'retry', delayMs: SHORT_MS, outcome: 'failed' });
      await b.has('a', { state: 'waiting', attempts: 1, finishedAt: null });
      const second = await b.next('a');
      holds((await b.now()) >= from + SHORT_MS, 'a retry to wait for its delay');
      const texts = { progress: '', checkpoint: 'c', outcome: 'failed' };
      fits('the second attempt', second, { ...texts, attempts: 2, wasLost: false });
      holds(second.token > first.token, `a token above ${first.token}`, second.token);
      await b.finish([second], 'dead');
      const { finishedAt } = await b.has('a', { ...texts, state: 'dead', attempts: 2 });
      holds(finishedAt! > from && finishedAt! <= (await b.now()), 'the time of its end', finishedAt);
    }),
    test('answers each settlement by itself', async (b) => {
      await b.add('a', 'b', 'c', { id: 'later', delayMs: HOUR });
      const [first, second] = await b.only(['a', 'b', 'c']);
      const answers = await b.engine.settle(b.queue, [
        { id: 'nobody', claim: first!.claim, type: 'done' },
        { id: 'b', claim: second!.claim, type: 'dead' },
        { id: 'later', claim: first!.claim, type: 'done' },
        { id: 'c', claim: 'wrong', type: 'done' },
        { id: 'a', claim: first!.claim, type: 'retry', delayMs: HOUR },
      ]);
      same('answers', answers, [false, true, false, false, true]);
      const states = await b.engine.states(b.queue, ['a', 'b', 'c', 'later']);
      same('states', states, ['waiting', 'dead', 'running', 'waiting']);
    }),
    test('lets a repeated settlement hold and change nothing, until the job is claimed, retried or removed', async (b) => {
      await b.add('a');
      const ends = [
        [{ type: 'retry', delayMs: 0, isUncounted: true }, () => b.next('a'), 0],
        [{ type: 'dead' }, () => b.engine.retry(b.queue, ['a']), 1],
        [{ type: 'done' }, () => b.engine.remove(b.queue, ['a']), 1],
      ] as const;
      let job = await b.next('a');
      for (const [at, [what, moveOn, attempts]] of ends.entries()) {
        await b.settle(job, { ...what, outcome: 'first' });
        const stored = await b.has('a', { attempts, token: job.token });
        holds(job.token > at, `a token above ${at}`, job.token);
        await b.pass();
        same(`${what.type} again`, await b.settle(job, { ...what, outcome: 'second' }), true);
        same(`a renewal after ${what.type}`, await b.settle(job, { type: 'renew', ttlMs: 1, progress: 'p' }), false);
        await b.has('a', stored);
        const moved = await moveOn();
        same(`${what.type} when the job has moved on`, await b.settle(job, what), false);
        if (what.type !== 'done') job = 'claim' in moved ? moved : await b.next('a');
      }
    }),
  ];
}

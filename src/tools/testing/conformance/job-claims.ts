import { assert, assertEqual, described, type ConformanceCase } from './case.ts';
import { assertFields, HOUR, idsOf, numberedIds, SHORT_MS, type JobTest } from './job-fixture.ts';

/**
 * Conformance cases for how a job engine hands jobs to workers (claims) and records their results (settlements): order,
 * keys, limits and leases. In each case, `f` is the `JobFixture`, and `f.pass` lets time pass.
 */
export function claimCases(test: JobTest): ConformanceCase[] {
  return [orderCases, keyCases, limitCases, leaseCases, settleCases, repeatedSettleCases].flatMap((cases) =>
    cases(test),
  );
}

/** Jobs whose key is the first letter of their id. */
const keyedJobs = (...ids: string[]) => ids.map((id) => ({ id, key: id[0]! }));

function orderCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'Jobs start by priority, and within one priority in the order in which they became due.',
      test('starts jobs by priority, then by the time since when they could start', async (f) => {
        for (const [id, priority] of [
          ['low', -1000],
          ['z', 0],
          ['high', 1000],
          ['y', 0],
          ['one', 1],
          ['x', 0],
        ] as const) {
          await f.add({ id, priority });
          await f.pass();
        }
        const high = await f.claimNext('high');
        assert(high.token > 0, 'a token above 0', high.token);
        assertFields('a claimed job', high, { state: 'running', attempts: 1, wasLost: false });
        await f.assertJob('high', { state: 'running', attempts: 1, token: high.token });
        for (const id of ['one', 'z', 'y', 'x', 'low']) await f.claimNext(id);
      }),
    ),
    described(
      'A delayed job does not start early, and `nextInMs` says when to claim again.',
      test('starts no job before its time, and says when to come back', async (f) => {
        const now = await f.now();
        await f.add(
          { id: 'delay', delayMs: HOUR, runAt: now, priority: 9 },
          { id: 'at', delayMs: 1, runAt: now + HOUR },
        );
        await f.add({ id: 'far', runAt: 4e12 });
        await f.assertJob('at', { runAt: now + HOUR });
        await f.assertJob('far', { runAt: 4e12 });
        await f.assertNone({}, HOUR);
        await f.until('nextInMs to stop being 0', async () => (await f.claim()).nextInMs !== 0);
        await f.add({ id: 'soon', delayMs: SHORT_MS });
        const { runAt } = await f.claimNext('soon');
        assert(runAt! >= now + SHORT_MS && (await f.now()) >= runAt!, 'a job to wait for its delay', runAt);
      }),
    ),
    described(
      '`nextInMs` is 0 if a claim reached `maxJobs` while more jobs were due.',
      test('says when to come back for jobs that a full claim left', async (f) => {
        await f.add('a', 'b');
        assertEqual('nextInMs', (await f.claim({ maxJobs: 1 })).nextInMs, 0);
      }),
    ),
    test('lets a job that became due go before older ones of a lower priority', async (f) => {
      await f.add('old', { id: 'urgent', priority: 1, delayMs: SHORT_MS });
      await f.pass(SHORT_MS);
      await f.claimNext('urgent');
    }),
    described(
      'A key with a backlog does not starve other keys: its next job queues behind jobs that were already due.',
      test('puts the next job of a hot key behind those that could start earlier', async (f) => {
        await f.add(...keyedJobs(...numberedIds(50).map((n) => `h${n}`)));
        const first = await f.claimNext('h0');
        await f.add(...keyedJobs('c0'));
        await f.pass();
        await f.finish([first]);
        await f.claimNext('c0');
        await f.claimOnly(['h1']);
      }),
    ),
  ];
}

function keyCases(test: JobTest): ConformanceCase[] {
  return [
    test('starts the jobs of a key one at a time in order, whatever their priority', async (f) => {
      await f.add(...keyedJobs('k9', 'j1'), { id: 'k5', key: 'k', priority: 5 }, 'free1', 'free2');
      await f.add(...keyedJobs('k1'));
      const [first] = await f.claimOnly(['k9', 'j1', 'free1', 'free2']);
      await f.finish([first!]);
      await f.finish(await f.claimOnly(['k5']), 'dead');
      await f.finish(await f.claimOnly(['k1']));
      await f.add(...keyedJobs('k0'));
      await f.claimOnly(['k0']);
    }),
    test('holds back a job that is added while the only other one of its key runs', async (f) => {
      await f.add(...keyedJobs('k0'));
      const running = await f.claimOnly(['k0']);
      await f.add(...keyedJobs('k1'), 'free');
      await f.claimOnly(['free']);
      await f.finish(running);
      await f.claimOnly(['k1']);
    }),
    described(
      'A delayed or retrying job blocks the later jobs of its key, until it is removed.',
      test('lets a delay or a retry hold up its key, until the job is removed', async (f) => {
        await f.add({ id: 'k0', key: 'k', delayMs: HOUR }, ...keyedJobs('k1', 'k2', 'k3', 'k4', 'k5'));
        await f.assertNone({}, HOUR);
        await f.engine.remove(f.queue, ['k0', 'k2']);
        await f.settle(await f.claimNext('k1'), { type: 'retry', delayMs: 0 });
        const [retried] = await f.claimOnly(['k1']);
        await f.settle(retried!, { type: 'retry', delayMs: HOUR });
        await f.assertNone({}, HOUR);
        await f.engine.remove(f.queue, ['k1']);
        await f.claimOnly(['k3']);
        await f.engine.remove(f.queue, ['k3']);
        await f.claimOnly(['k4']);
      }),
    ),
    test('starts up to keyConcurrency jobs of a key, in order', async (f) => {
      const limits = { keyConcurrency: 3 };
      await f.add(
        ...keyedJobs('k0', 'k1', 'k2', 'k3', 'k4'),
        { id: 'k5', key: 'k', delayMs: HOUR },
        ...keyedJobs('k6'),
      );
      const [first, second, third] = await f.claimOnly(['k0', 'k1', 'k2'], limits);
      await f.settle(first!, { type: 'retry', delayMs: HOUR });
      await f.assertNone(limits);
      await f.finish([third!]);
      await f.finish([second!, ...(await f.claimOnly(['k3'], limits))]);
      await f.claimOnly(['k4'], limits);
      await f.add(...keyedJobs('j0'));
      await f.claimOnly(['j0'], limits);
      await f.add(...keyedJobs('j1'));
      await f.claimOnly(['j1'], limits);
    }),
  ];
}

function limitCases(test: JobTest): ConformanceCase[] {
  return [
    test('runs no more jobs at once than concurrency', async (f) => {
      const limits = { concurrency: 2 };
      await f.add(...numberedIds(5).map((id, index) => ({ id, priority: 5 - index })));
      const [first, second] = await f.claimOnly(['0', '1'], limits);
      await f.finish([first!]);
      await f.claimOnly(['2'], limits);
      await f.settle(second!, { type: 'retry', delayMs: HOUR });
      await f.claimOnly(['3'], limits);
      await f.engine.remove(f.queue, ['3']);
      await f.claimOnly(['4'], limits);
    }),
    test('counts each attempt against the rate', async (f) => {
      const limits = { rate: { limit: 3, windowMs: 3 * HOUR } };
      await f.assertNone(limits);
      await f.add('a');
      for (const _ of [1, 2, 3])
        await f.settle(await f.claimNext('a', { limits, ttlMs: 9 * HOUR }), { type: 'retry', delayMs: 0 });
      await f.add('b');
      await f.assertNone(limits, HOUR);
    }),
    described(
      "`keyRate` remembers a key's earlier starts even if the key had no jobs for a while.",
      test('limits the rate of each key, also of one that had no jobs meanwhile', async (f) => {
        const limits = { keyRate: { limit: 2, windowMs: 2 * HOUR } };
        for (const id of ['k0', 'k1']) {
          await f.add(...keyedJobs(id));
          await f.finish(await f.claimOnly([id], limits));
        }
        await f.add({ id: 'k2', key: 'k', priority: 1 }, ...keyedJobs('j0'), 'x', 'y', 'z');
        const [job, ...rest] = await f.claimOnly(['j0', 'x', 'y', 'z'], limits);
        await f.settle(job!, { type: 'retry', delayMs: 0 });
        await f.finish(rest);
        await f.settle(await f.claimNext('j0', { limits }), { type: 'retry', delayMs: 0 });
        await f.assertNone(limits, HOUR);
      }),
    ),
    ...(['rate', 'keyRate'] as const).map((name) =>
      described(
        'Raising or removing a rate limit takes effect at once. If it is restored, earlier starts still count.',
        test(`does not let jobs wait for a former ${name}, and counts on when it comes back`, async (f) => {
          const rateOf = (limit: number, windowMs: number) => ({ [name]: { limit, windowMs } });
          const oldLimits = rateOf(1, 9 * HOUR);
          await f.add(...keyedJobs('k0', 'k1', 'k2', 'k3', 'k4'));
          for (const [index, limits] of [oldLimits, {}, rateOf(1, HOUR), rateOf(1_000_000, 9 * HOUR)].entries()) {
            await f.finish([await f.claimNext(`k${index}`, { limits, maxJobs: 1 })]);
            await f.assertNone(oldLimits, 9 * HOUR);
          }
        }),
      ),
    ),
    ...(['rate', 'keyRate'] as const).map((name) =>
      test(`starts more jobs as time passes, by ${name}`, async (f) => {
        await f.add(...keyedJobs('k0', 'k1', 'k2', 'k3'));
        const from = await f.now();
        await f.take(4, { limits: { keyConcurrency: 4, [name]: { limit: 2, windowMs: 2 * SHORT_MS } } });
        const tookMs = (await f.now()) - from;
        assert(tookMs >= 2 * SHORT_MS - 1, `four starts to take ${2 * SHORT_MS} ms`, tookMs);
      }),
    ),
  ];
}

function leaseCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'A job with an expired lease is reclaimed before any other job, and its former worker can no longer settle it.',
      test('gives a job whose lease ran out to the next claim first, and refuses its former worker', async (f) => {
        await f.add(...keyedJobs('k0', 'k1'));
        const expiredClaim = await f.claimNext('k0', { ttlMs: SHORT_MS });
        await f.settle(expiredClaim, { type: 'renew', ttlMs: SHORT_MS, checkpoint: 'half' });
        await f.add({ id: 'urgent', priority: 9 });
        await f.pass(SHORT_MS);
        const job = await f.claimNext('k0', { limits: { concurrency: 1 } });
        assertFields('the reclaimed job', job, { wasLost: true, attempts: 2, checkpoint: 'half' });
        assert(job.token > expiredClaim.token, `a token above ${expiredClaim.token}`, job.token);
        for (const settlement of [
          { type: 'renew', ttlMs: 1 },
          { type: 'retry', delayMs: 0 },
          { type: 'dead' },
          { type: 'done' },
        ] as const)
          assertEqual(
            `the result of ${settlement.type} by the former worker`,
            await f.settle(expiredClaim, { ...settlement, progress: 'old' }),
            false,
          );
        await f.assertJob('k0', { state: 'running', progress: null });
        await f.claimOnly(['urgent']);
        await f.assertNone({}, HOUR);
        await f.finish([job]);
        assertEqual(
          'the result of done by the former worker after the job finished',
          await f.settle(expiredClaim, { type: 'done' }),
          false,
        );
        await f.claimOnly(['k1']);
      }),
    ),
    test('applies settlements after the lease ran out, while nobody else has the job', async (f) => {
      await f.add('a');
      const job = await f.claimNext('a', { ttlMs: 1 });
      await f.pass(2);
      assertEqual('a late renewal', await f.settle(job, { type: 'renew', ttlMs: HOUR }), true);
      await f.assertNone({}, HOUR);
      await f.add('b');
      const late = await f.claimNext('b', { ttlMs: 1 });
      await f.pass(2);
      await f.finish([late]);
      await f.assertNone();
    }),
    described(
      'A retried claim is idempotent: it returns the same jobs, renews their leases, and counts no extra attempt.',
      test('answers a repeated claim with its jobs alone, renewed and counted once', async (f) => {
        const limits = { rate: { limit: 2, windowMs: HOUR } };
        await f.add('a');
        const { claim, token } = await f.claimNext('a', { ttlMs: 1, limits });
        await f.add('b');
        await f.pass(2);
        const { jobs } = await f.claim({ id: claim, isRepeat: true, limits }, f.other);
        assertEqual('the jobs of the repeated claim', idsOf(jobs), ['a']);
        assertFields('the job of the repeated claim', jobs[0]!, { attempts: 1, token, state: 'running' });
        await f.claimNext('b', { id: `${f.queue}-unheard`, isRepeat: true, limits });
        await f.assertNone();
        await f.finish(jobs);
      }),
    ),
  ];
}

function settleCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'A settlement stores `progress`, `checkpoint` and `outcome`. An omitted field keeps its value.',
      test('stores what a worker says, and keeps texts that are left out', async (f) => {
        await f.add('a');
        const first = await f.claimNext('a');
        await f.settle(first, { type: 'renew', ttlMs: HOUR, progress: 'p', checkpoint: 'c' });
        await f.settle(first, { type: 'renew', ttlMs: HOUR, progress: '' });
        const from = await f.now();
        await f.settle(first, { type: 'retry', delayMs: SHORT_MS, outcome: 'failed' });
        await f.assertJob('a', { state: 'waiting', attempts: 1, finishedAt: null });
        const second = await f.claimNext('a');
        assert((await f.now()) >= from + SHORT_MS, 'a retry to wait for its delay');
        const reportedFields = { progress: '', checkpoint: 'c', outcome: 'failed' };
        assertFields('the second attempt', second, { ...reportedFields, attempts: 2, wasLost: false });
        assert(second.token > first.token, `a token above ${first.token}`, second.token);
        await f.finish([second], 'dead');
        const { finishedAt } = await f.assertJob('a', { ...reportedFields, state: 'dead', attempts: 2 });
        assert(
          finishedAt! > from && finishedAt! <= (await f.now()),
          'finishedAt to be the time of the settlement',
          finishedAt,
        );
      }),
    ),
    described(
      'Each settlement in a batch succeeds or fails independently.',
      test('answers each settlement by itself', async (f) => {
        await f.add('a', 'b', 'c', { id: 'later', delayMs: HOUR });
        const [first, second] = await f.claimOnly(['a', 'b', 'c']);
        const results = await f.engine.settle(f.queue, [
          { id: 'nobody', claim: first!.claim, type: 'done' },
          { id: 'b', claim: second!.claim, type: 'dead' },
          { id: 'later', claim: first!.claim, type: 'done' },
          { id: 'c', claim: 'wrong', type: 'done' },
          { id: 'a', claim: first!.claim, type: 'retry', delayMs: HOUR },
        ]);
        assertEqual('the results of settle', results, [false, true, false, false, true]);
        const states = await f.engine.states(f.queue, ['a', 'b', 'c', 'later']);
        assertEqual('states', states, ['waiting', 'dead', 'running', 'waiting']);
      }),
    ),
  ];
}

function repeatedSettleCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'A repeated settlement succeeds and has no further effect, until the job is claimed, retried or removed.',
      test('lets a repeated settlement hold and change nothing, until the job is claimed, retried or removed', async (f) => {
        await f.add('a');
        const finalSettlements = [
          [{ type: 'retry', delayMs: 0, isUncounted: true }, () => f.claimNext('a'), 0],
          [{ type: 'dead' }, () => f.engine.retry(f.queue, ['a']), 1],
          [{ type: 'done' }, () => f.engine.remove(f.queue, ['a']), 1],
        ] as const;
        let job = await f.claimNext('a');
        for (const [index, [settlement, advanceJob, attempts]] of finalSettlements.entries()) {
          await f.settle(job, { ...settlement, outcome: 'first' });
          const stored = await f.assertJob('a', { attempts, token: job.token });
          assert(job.token > index, `a token above ${index}`, job.token);
          await f.pass();
          assertEqual(`a repeated ${settlement.type}`, await f.settle(job, { ...settlement, outcome: 'second' }), true);
          assertEqual(
            `a renewal after ${settlement.type}`,
            await f.settle(job, { type: 'renew', ttlMs: 1, progress: 'p' }),
            false,
          );
          await f.assertJob('a', stored);
          const advanceResult = await advanceJob();
          assertEqual(
            `${settlement.type} after the job was claimed, retried or removed`,
            await f.settle(job, settlement),
            false,
          );
          if (settlement.type !== 'done') job = 'claim' in advanceResult ? advanceResult : await f.claimNext('a');
        }
      }),
    ),
  ];
}

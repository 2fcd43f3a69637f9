import { describe, expect, it } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { hedged, retrying } from '../../../src/entries/balancer/layers.ts';
import { httpStatusOf, meaningOf, QuorateError, TimeoutError, wasNotSent } from '../../../src/entries/core.ts';
import { gather, or, sloppyQuorum } from '../../../src/entries/quorum.ts';
import { Failover, Fallback, RefusedError, Retry } from '../../../src/entries/resilience.ts';
import { RequestError } from '../../../src/entries/rpc.ts';

const connectError = () => Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
const timeOut = () => Promise.reject(new TimeoutError('the server', 5));
const refuse = () => Promise.reject(new RefusedError('circuit-open', 'the circuit is open'));
const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => expect.unreachable(),
    (error: unknown) => error,
  );

type Task = () => Promise<unknown>;
const inTurn =
  (...tasks: Task[]): Task =>
  () =>
    tasks.shift()!();
const idempotent = true;

/** Calls that make two attempts. */
const REPEATING: Record<string, (task: Task, rules?: object) => Promise<unknown>> = {
  Retry: (task, rules) => new Retry({ idempotent, maxAttempts: 2, backoffMs: 0, ...rules }).run(task),
  Failover: (task, rules) => new Failover({ idempotent, targets: ['a', 'b'], ...rules }).run(task),
  retrying: (task, rules) => retrying(new RoundRobin(['a', 'b']), task, { idempotent, maxAttempts: 2, ...rules }),
  hedged: (task) => hedged(new RoundRobin(['a', 'b']), task, { idempotent, maxAttempts: 2, delayMs: 60_000 }),
  Fallback: (task) => new Fallback({ use: task }).run(task),
};

describe.each(Object.entries(REPEATING))('%s', (name, run) => {
  it('ends as unknown, with the class of the last error, if an earlier attempt was not answered', async () => {
    const error = await errorOf(run(inTurn(timeOut, refuse)));
    expect(error).toBeInstanceOf(RefusedError);
    expect(error).toMatchObject({ code: 'circuit-open', outcome: 'unknown' });
    expect(httpStatusOf(error)).toBe(httpStatusOf(await errorOf(refuse())));
  });

  it('does not let a failed connection prove anything after such an attempt', async () => {
    const last = connectError();
    expect(await errorOf(run(inTurn(timeOut, () => Promise.reject(last))))).toBe(last);
    expect([meaningOf(last).outcome, wasNotSent(last)]).toEqual(['unknown', false]);
  });

  it('ends as failed if no attempt had an effect', async () => {
    for (const first of [refuse, () => Promise.reject(connectError())])
      expect(await errorOf(run(inTurn(first, refuse)))).toMatchObject({ outcome: 'failed' });
  });

  if (['hedged', 'Fallback'].includes(name)) return;

  it('trusts `wasNotDone` for an earlier attempt', async () => {
    const wasNotDone = (error: unknown) => error instanceof TimeoutError;
    for (const rules of [{ wasNotDone }, { wasNotDone, idempotent: false }])
      expect(await errorOf(run(inTurn(timeOut, refuse), rules))).toMatchObject({ outcome: 'failed' });
  });
});

it('Fallback keeps the outcome of a `RequestError` that the fallback creates', async () => {
  const own = new RequestError('unavailable', 'try again');
  expect(await errorOf(new Fallback({ use: () => Promise.reject(own) }).run(timeOut))).toBe(own);
});

it('Retry ends as unknown if an earlier attempt returned status 504', async () => {
  const task = inTurn(async () => new Response('', { status: 504 }), refuse);
  expect(await errorOf(REPEATING['Retry']!(task))).toMatchObject({ code: 'circuit-open', outcome: 'unknown' });
});

it('Failover ends as unknown if an earlier target returned status 504, and the last error is final', async () => {
  const invalid = () => Promise.reject(new QuorateError('invalid-input', ''));
  const task = inTurn(async () => new Response('', { status: 504 }), invalid);
  expect(await errorOf(REPEATING['Failover']!(task))).toMatchObject({ code: 'invalid-input', outcome: 'unknown' });
});

it('Retry without `idempotent` does not repeat a wrapped refusal that followed an unanswered attempt', async () => {
  let calls = 0;
  const wrapped = () => Promise.reject(new Error('wrapped', { cause: new QuorateError('unreachable', '') }));
  await errorOf(new Retry({ backoffMs: 0 }).run(() => (calls++, REPEATING['Retry']!(inTurn(timeOut, wrapped)))));
  expect(calls).toBe(1);
});

it.each(['retrying', 'Fallback'])('%s rejects with the reason of its signal itself', async (name) => {
  const controller = new AbortController();
  const { signal } = controller;
  const task = inTurn(timeOut, async () => (controller.abort(new QuorateError('closed', '')), signal.throwIfAborted()));
  const call =
    name === 'retrying' ? REPEATING[name]!(task, { signal }) : new Fallback({ use: task }).run(task, { signal });
  expect(await errorOf(call)).toBe(signal.reason);
});

describe('a quorum that is not reached', () => {
  const accepts = ({ ok }: Response) => ok;

  it.each([
    [504, 'unknown'],
    [500, 'unknown'],
    [501, 'failed'],
    [409, 'failed'],
  ])('after rejected responses with status %i has the outcome %s', async (status, outcome) => {
    const request = async () => new Response('', { status });
    expect(await errorOf(gather(request, or('a', 'b'), { accepts }))).toMatchObject({ outcome, no: { size: 2 } });
    expect(await errorOf(sloppyQuorum(request, or('a'), { accepts, fallbacks: ['b'] }))).toMatchObject({ outcome });
  });

  it('has the outcome unknown if `accepts` throws, because the member has answered', async () => {
    const call = gather(async () => 1, or('a'), { accepts: refuse });
    expect(await errorOf(call)).toMatchObject({ code: 'quorum-not-reached', outcome: 'unknown' });
  });
});

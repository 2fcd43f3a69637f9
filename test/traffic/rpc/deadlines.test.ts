import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../src/entries/core.ts';
import { defineService, implement, method, rpcServer, type CallContext } from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { Scene } from './scene.ts';

const jobs = defineService('jobs', { run: method() });
const never = (): Promise<never> => new Promise(() => {});

/** Makes an HTTP call with a 100 ms timeout, and returns its status and error code. */
async function answerOf(time: Scene, run: (input: unknown, within: CallContext) => Promise<void>): Promise<string> {
  const handler = httpHandler(rpcServer({ services: [implement(jobs, { run })], clock: time.clock }));
  const request = new Request('http://api/jobs/run', { method: 'POST', headers: { 'timeout-ms': '100' } });
  const response = await time.settled(handler(request));
  return `${response.status} ${((await response.json()) as { code: string }).code}`;
}

async function hanging(time: Scene) {
  await time.server('hanging', implement(jobs, { run: never }));
  return (await time.client(['hanging'])).service(jobs);
}

describe('a handler whose downstream call hangs', () => {
  it('responds with `timeout` when its own deadline ends the downstream call', async () => {
    const time = new Scene();
    const { run } = await hanging(time);
    expect(await answerOf(time, (_, within) => run(undefined, { within }))).toBe('504 timeout');
  });

  it("responds with `timeout` even if the downstream call's timer fires slightly early", async () => {
    const time = new Scene();
    const clock: Clock = {
      now: () => time.clock.now(),
      wall: () => time.clock.wall(),
      after: (ms, callback) => time.clock.after(ms - 2, callback),
    };
    const fetch = (_: unknown, init?: RequestInit): Promise<Response> =>
      new Promise((_resolve, reject) => init!.signal!.addEventListener('abort', () => reject(new Error('aborted'))));
    const { run } = httpClient({ fetch, clock }).service(jobs);
    expect(await answerOf(time, (_, within) => run(undefined, { within }))).toBe('504 timeout');
  });

  it('responds with `dependency-failed` when the downstream call had a shorter timeout', async () => {
    const time = new Scene();
    const { run } = await hanging(time);
    const answer = await answerOf(time, (_, within) => run(undefined, { within, timeoutMs: 90 }));
    expect(answer).toBe('502 dependency-failed');
  });
});

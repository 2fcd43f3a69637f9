import { setTimeout as sleep } from 'node:timers/promises';
import { exploreFaults, fake, openTestApp } from 'quorate/app/testing';
import { expect, it, vi } from 'vitest';

const AT = 'the handler of the queue q';

/** Runs one job with the handler. */
async function runJob(handler: () => unknown) {
  await using world = await openTestApp({ members: 1 }, ({ jobs }) => void jobs.queue('q').work(handler));
  await world.withFaults(() => world.client().jobs.queue('q').add(1));
}

const pointsOf = async (handler: () => unknown) =>
  (await exploreFaults(() => runJob(handler), { maxRuns: 1 })).list.map(({ point }) => point.slice(AT.length + 2));

it.each([
  ['crash', 'before', ['call', 'call', 'effect', 'ok']],
  ['crash', 'after', ['call', 'effect', 'call', 'effect', 'ok']],
  ['rejection', 'before', ['call', 'ECONNREFUSED']],
  ['lost response', 'after', ['call', 'effect', 'ECONNRESET']],
])('a %s %s the call of a fake gives %j', async (fault, side, expected) => {
  const events: string[] = [];
  const bank = fake('bank', { charge: () => Promise.resolve(void events.push('effect')) });
  async function handler() {
    events.push('call');
    events.push(
      await bank.charge().then(
        () => 'ok',
        (error) => error.code,
      ),
    );
  }
  await exploreFaults(() => runJob(handler), { replay: `${fault} at ${AT}: ${side} bank.charge #1` });
  expect(events).toEqual(expected);
});

it('a freeze before the call of a fake delays its effect', async () => {
  const now = fake('now', async () => Date.now());
  const delays: number[] = [];
  const handler = async () => delays.push(-Date.now() + (await now()));
  await exploreFaults(() => runJob(handler), { replay: `freeze at ${AT}: before now #1` });
  expect(Math.max(...delays)).toBeGreaterThanOrEqual(25_000);
});

it('a failure names the call of the fake', async () => {
  async function scenario() {
    const bank = fake('bank', { charge: vi.fn(async () => {}) });
    await runJob(() => bank.charge());
    expect(bank.charge).toHaveBeenCalledOnce();
  }
  await expect(exploreFaults(scenario)).rejects.toThrow(/Fault: process a crashed in .*, after bank.charge\n/);
});

it('the result lists the faults of each point', async () => {
  const send = fake('send', () => Promise.resolve());
  expect((await exploreFaults(() => runJob(() => send()))).list.slice(1, 3)).toEqual([
    { point: `${AT}: before send`, faults: ['crash', 'freeze', 'rejection'], isCovered: true },
    { point: `${AT}: after send`, faults: ['crash', 'freeze', 'lost response'], isCovered: true },
  ]);
});

it('a fake keeps its private fields and synchronous methods, and its own timers are no fault points', async () => {
  class Bank {
    #fee = 3;
    readonly refunds = Object.freeze({ create: () => sleep(5) });
    fee() {
      return this.#fee;
    }
  }
  const bank = fake('bank', new Bank());
  const points = await pointsOf(() => bank.fee() === 3 && bank.refunds.create.call(undefined));
  expect(points).toEqual(['start', 'before bank.refunds.create', 'after bank.refunds.create', 'end']);
  expect(bank).toBeInstanceOf(Bank);
});

it('only the first three calls of a loop are distinct points', async () => {
  const send = fake('send', async () => {});
  const points = await pointsOf(async () => {
    for (let n = 0; n < 10; n++) await send();
  });
  expect(points.filter((point) => point.startsWith('after'))).toEqual([
    'after send',
    'after send (call 2)',
    'after send (call 3)',
  ]);
});

it('a process that has just crashed cannot call a fake', async () => {
  const service = fake('service', { first: async () => {}, second: vi.fn(async () => {}) });
  const handler = () => Promise.all([service.first(), service.second()]);
  await exploreFaults(() => runJob(handler), { replay: `crash at ${AT}: before service.first #1` });
  expect(service.second).toHaveBeenCalledOnce();
});

it.each([
  [{}, {}],
  ['bank', undefined],
])('`fake` refuses the arguments %j and %j', (name, service) => {
  expect(() => fake(name as string, service!)).toThrow(expect.objectContaining({ code: 'invalid-option' }));
});

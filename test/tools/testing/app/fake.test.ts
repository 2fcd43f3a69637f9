// eslint-disable-next-line no-restricted-imports -- these fakes sleep on a virtual clock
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
  (await exploreFaults(() => runJob(handler), { maxRuns: 1 })).list!.map(({ point }) => point.slice(AT.length + 2));

it.each([
  ['crash', 'before', ['call', 'call', 'effect', 'ok']],
  ['crash', 'after', ['call', 'effect', 'call', 'effect', 'ok']],
  ['rejection', 'before', ['call', 'ECONNREFUSED']],
  ['lost response', 'after', ['call', 'effect', 'ECONNRESET']],
])('a %s injected %s a call to a fake produces the events %j', async (fault, side, expected) => {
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

it("a freeze before a call to a fake delays the call's effect", async () => {
  const now = fake('now', async () => Date.now());
  const delays: number[] = [];
  const handler = async () => delays.push(-Date.now() + (await now()));
  await exploreFaults(() => runJob(handler), { replay: `freeze at ${AT}: before now #1` });
  expect(Math.max(...delays)).toBeGreaterThanOrEqual(25_000);
});

it('an `exploreFaults` error names the call to the fake that triggered it', async () => {
  async function scenario() {
    const bank = fake('bank', { charge: vi.fn(async () => {}) });
    await runJob(() => bank.charge());
    expect(bank.charge).toHaveBeenCalledOnce();
  }
  await expect(exploreFaults(scenario)).rejects.toThrow(/Fault: process a crashed in .*, after bank.charge\n/);
});

it('the `exploreFaults` result lists the faults of each fault point', async () => {
  const send = fake('send', () => Promise.resolve());
  expect((await exploreFaults(() => runJob(() => send()))).list!.slice(1, 3)).toEqual([
    { point: `${AT}: before send`, faults: ['crash', 'freeze', 'rejection'], isCovered: true },
    { point: `${AT}: after send`, faults: ['crash', 'freeze', 'lost response'], isCovered: true },
  ]);
});

it('a fake keeps its private fields and synchronous methods, and its own timers are not fault points', async () => {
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

it('only the first three calls in a loop become distinct fault points', async () => {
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

it.each([[{}, {}]])('`fake` refuses the arguments %j and %j', (name, service) => {
  expect(() => fake(name as string, service!)).toThrow(expect.objectContaining({ code: 'invalid-option' }));
});

it("each read from a fake's async generator is a call that can reject", async () => {
  const list = fake('list', async function* () {
    yield 'file';
  });
  const files: string[] = [];
  const points = await pointsOf(async () => {
    for await (const file of list()) files.push(file);
  });
  expect(points.slice(1, 3)).toEqual(['before list().next', 'after list().next']);
  expect(files).toContain('file');
});

it('the methods of the handles that a fake returns are fault points', async () => {
  class Channel {
    async publish() {}
  }
  const cloud = fake('cloud', {
    bucket: () => ({ file: () => ({ save: async () => {} }) }),
    connect: async () => new Channel(),
  });
  const bucket = cloud.bucket();
  const points = await pointsOf(async () => {
    await bucket.file().save();
    await (await cloud.connect()).publish();
  });
  expect(points).toContain('after cloud.bucket().file().save');
  expect(points).toContain('after cloud.connect().publish');
});

it("a fake's query builder can be chained, and counts as a call only when it is awaited", async () => {
  const query = { where: () => query, then: (resolve: (row: string) => void) => resolve('row') };
  const select = fake('select', () => query);
  const rows = new Set<unknown>();
  const points = await pointsOf(async () => rows.add(await select().where()).size);
  expect(points).toEqual(['start', 'before select().then', 'after select().then', 'end']);
  expect([...rows]).toEqual(['row']);
});

it('data returned by a fake keeps its identity, even if it has cycles', () => {
  const account = { cents: 5, owner: {} };
  account.owner = { account };
  const bank = fake('bank', { account, find: () => account });
  expect(bank.account).toBe(account);
  expect(bank.find()).toBe(account);
});

it('a fake that is a collection can be iterated', () => {
  expect([...fake('keys', new Set(['a']))]).toEqual(['a']);
});

it('a method of a fake can be replaced after its first use', () => {
  const bank = fake('bank', { fee: (): number => 1 });
  bank.fee();
  bank.fee = () => 2;
  expect(bank.fee()).toBe(2);
});

it('a process that crashes during a call to a fake gets no response', async () => {
  const send = fake('send', () => sleep(1000));
  const onResponse = vi.fn();
  await using world = await openTestApp({ members: 1 }, () => {});
  await world.runOn('a', () => void send().then(onResponse));
  await world.crash('a');
  await world.advance(2000);
  expect(onResponse).not.toHaveBeenCalled();
});

it('an unhandled rejection of a fake fails the run, and leaves no listener behind', async () => {
  const listeners = process.listenerCount('unhandledRejection');
  const send = fake('send', async () => {});
  const result = exploreFaults(() => runJob(() => void send()), { replay: `rejection at ${AT}: before send #1` });
  await expect(result).rejects.toMatchObject({ code: 'simulation-failed', cause: { code: 'ECONNREFUSED' } });
  expect(process.listenerCount('unhandledRejection')).toBe(listeners);
});

it('the default `maxRuns` is large enough to inject every fault into every call to a fake', async () => {
  const calls = Array.from({ length: 11 }, (_, n) => fake(`call${n}`, async () => {}));
  const firstRun = () => runJob(() => Promise.all(calls.map((call) => call())));
  const scenario = vi.fn(async () => {}).mockImplementationOnce(firstRun);
  expect((await exploreFaults(scenario)).runs).toBe(4 + 11 * 6);
});

it('random faults make the calls of a fake reject, but never interrupt its synchronous methods', async () => {
  const bank = fake('bank', { fee: () => 3, charge: async () => {} });
  const seen = new Set<unknown>();
  async function handler() {
    for (let n = 0; n < 20; n++) {
      seen.add(bank.fee());
      await bank.charge().catch((error) => seen.add(error.code));
    }
  }
  for (let seed = 1; seed <= 20 && seen.size < 3; seed++) {
    await using world = await openTestApp({ members: 1, seed, onError() {} }, () => {});
    await world.withFaults(() => world.runOn('a', handler).catch(() => {}));
  }
  expect(seen).toEqual(new Set([3, 'ECONNREFUSED', 'ECONNRESET']));
});

it('a fake recognizes a handle that is passed back to it', () => {
  const connection = { query: async () => {} };
  const pool = fake('pool', { take: () => connection, owns: (handle: object) => handle === connection });
  expect(pool.owns(pool.take())).toBe(true);
});

it('the default `maxRuns` covers repeated calls of a fake as well as repeated visits to other fault points', async () => {
  const send = fake('send', async () => {});
  const scenario = vi.fn(async () => {});
  scenario.mockImplementationOnce(async () => {
    await using world = await openTestApp({ members: 1 }, () => {});
    await world.withFaults(async () => {
      for (let n = 0; n < 15; n++) await world.runOn('a', () => send());
    });
  });
  expect((await exploreFaults(scenario)).runs).toBeGreaterThanOrEqual(15 * 4 + 6 * 6); // all requests, and six calls
});

it('a program that polls a fake counts as idle', async () => {
  const poll = fake('poll', async () => {});
  async function scenario() {
    await using world = await openTestApp({ members: 1 }, () => void globalThis.setInterval(() => void poll(), 3000));
    const start = Date.now();
    await world.withFaults(() => {});
    expect(Date.now() - start).toBeLessThan(60_000);
  }
  await exploreFaults(scenario, { replay: 'crash at the program: after poll #1' });
});

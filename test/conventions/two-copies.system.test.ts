import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { optionalPackages } from '../../scripts/entries.js';
import { filesOfThePage } from '../../scripts/build/files-of-the-page.js';
import * as ours from './two-copies-bundle.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-copies-'));
const outfile = join(folder, 'copy.cjs');
/** A second, minified copy of the package. */
let theirs: typeof ours;
beforeAll(async () => {
  const entryPoints = ['test/conventions/two-copies-bundle.ts'];
  await build({
    entryPoints,
    outfile,
    bundle: true,
    minify: true,
    plugins: [filesOfThePage],
    platform: 'node',
    external: optionalPackages,
    logLevel: 'error',
  });
  theirs = createRequire(import.meta.url)(outfile) as typeof ours;
});
afterAll(() => rmSync(folder, { recursive: true }));

function errorClassesOf(copy: typeof ours): Map<string, typeof Error> {
  const exported = Object.values(copy).flatMap((part) =>
    Object.entries(part as unknown as Record<string, typeof Error>),
  );
  return new Map(exported.filter(([, value]) => value?.prototype instanceof copy.QuorateError));
}

it('`instanceof` gives the same result for each pair of error classes in either copy', () => {
  const [own, other] = [errorClassesOf(ours), errorClassesOf(theirs)];
  expect(own.size).toBeGreaterThan(20);
  for (const [name, { prototype }] of own) {
    const error = Object.create(prototype) as Error;
    const expected = [...own.keys()].filter((key) =>
      Object.prototype.isPrototypeOf.call(own.get(key)!.prototype, error),
    );
    expect(
      [...own.keys()].filter((key) => error instanceof other.get(key)!),
      name,
    ).toEqual(expected);
    expect(error instanceof theirs.QuorateError).toBe(true);
  }
});

it("a user's error class matches only its own instances, even with the name of a built-in class", () => {
  class Declined extends ours.FinalError {
    static override get name(): string {
      return 'FinalError';
    }
  }
  class TimeoutError extends ours.QuorateError {}
  expect(new Declined('no') instanceof Declined).toBe(true);
  expect(new Declined('no') instanceof theirs.FinalError).toBe(true);
  expect(new theirs.FinalError('no') instanceof Declined).toBe(false);
  expect(new ours.FinalError('no') instanceof Declined).toBe(false);
  expect(new TimeoutError('timeout', 'late') instanceof theirs.TimeoutError).toBe(false);
});

it.each<unknown>([null, undefined, 0, 'text', Object.create(null), new Error('plain')])(
  '%o is not a QuorateError',
  (value) => {
    expect(value instanceof ours.QuorateError).toBe(false);
  },
);

it('`inspect` and `Aggregate` accept the app and the stream of another copy', async () => {
  await using app = await ours.openApp('memory:');
  expect(() => theirs.inspect(app)).not.toThrow();
  const rules = { initial: () => 0, decide: (n: number) => n, evolve: (sum: number, n: number) => sum + n };
  const sums = new theirs.Aggregate(app.streams.stream<number>('sums', { versioned: true }), rules);
  expect(await sums.execute('key', 2)).toMatchObject({ state: 2 });
});

it('a lock taken through one copy of the package blocks the other copy, and closing the app aborts its holder', async () => {
  const app = await ours.openApp('memory:');
  let closing: Promise<void> | undefined;
  await new theirs.Mutex(app.store, 'lock')
    .run(async ({ signal }) => {
      await expect(new ours.Mutex(app.store, 'lock').run(() => {}, { timeoutMs: 20 })).rejects.toBeInstanceOf(
        theirs.TimeoutError,
      );
      closing = app.close();
      await vi.waitUntil(() => signal.aborted);
      expect(signal.reason).toBeInstanceOf(theirs.ClosedError);
    })
    .catch((error: unknown) => expect(error).toBeInstanceOf(theirs.ClosedError));
  await closing;
});

it("an app adds a job in a transaction of another copy's database, and obeys its FinalError", async () => {
  const database = theirs.sqliteDatabase(new DatabaseSync(':memory:'));
  await using app = await ours.openApp(database, { log: () => {} });
  const queue = app.jobs.queue<string>('mails');
  await database.transaction((query) => queue.add('ann', { query }));
  queue.work(() => Promise.reject(new theirs.FinalError('no')));
  await expect.poll(() => queue.counts()).toMatchObject({ dead: 1 });
});

it('the constants that drivers compare by identity are the same in both copies', () => {
  expect(theirs.NOTHING).toBe(ours.NOTHING);
});

it('the schemas that check nothing are recognised by another copy', () => {
  expect(theirs.isNoInput(ours.rpc.method().input)).toBe(true);
  expect(theirs.isNoOutput(ours.rpc.method().output)).toBe(true);
  expect(theirs.isBareType(ours.rpc.type())).toBe(true);
});

it('a wait on the `systemClock` of another copy keeps the process alive', () => {
  const before = ours.processHolds();
  const release = ours.holdProcess(theirs.systemClock);
  expect(ours.processHolds()).toBe(before + 1);
  release();
});

it('`Heartbeats` of another copy count as a restart of stopped ones with the same gpid', async () => {
  const network = new ours.MemoryNetwork();
  await using monitor = new ours.Heartbeats({
    transport: network.transport('a'),
    gpid: '127.0.0.1:1:1:1',
    watchAll: true,
  });
  const options = { transport: network.transport('b'), gpid: '127.0.0.1:2:1:2' };
  for (const copy of [ours, theirs]) {
    await using sender = new copy.Heartbeats(options);
    sender.beatTo('a');
    await expect.poll(() => monitor.peer('b')?.condition).toBe('trusted');
    await sender.stop();
    await expect.poll(() => monitor.peer('b')?.condition).toBe('stopped');
  }
});

it('`wrap` flattens and runs the policies of another copy', async () => {
  const policy = ours.wrap(theirs.wrap(new theirs.Retry(), new theirs.CircuitBreaker()));
  expect(policy.parts).toHaveLength(2);
  expect(await policy.run(() => 1, { priority: 1 })).toBe(1);
});

it('a layer limits the connections of a strategy from another copy', () => {
  const balancer = new ours.ConnectionLimits(new theirs.RoundRobin(), { maxPerNode: 1 });
  for (const node of ['a', 'b']) balancer.add(node);
  const [first, second] = [balancer.pick(), balancer.pick()];
  second.done();
  expect([first.node, second.node, balancer.pick().node]).toEqual(['a', 'b', 'b']);
});

it('`stopOnSignals` stops the parts of both copies in reverse order, and ends the process', () => {
  copyFileSync(outfile, join(folder, 'second.cjs'));
  const program = `
    for (const name of ['copy', 'second'])
      require('./' + name + '.cjs').stopOnSignals(async () => console.log(name));
    setInterval(() => {}, 1000);
    process.emit('SIGTERM', 'SIGTERM');`;
  const result = spawnSync(process.execPath, ['-e', program], { cwd: folder, encoding: 'utf8' });
  expect(result).toMatchObject({ stdout: 'second\ncopy\n', stderr: '' });
});

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { openStore } from '../../../src/entries/coordination/node.ts';
import type { EpochRecord } from '../../../src/entries/primary-backup.ts';
import { connect } from '../../../src/entries/state/node.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { pause } from '../../e2e/process/pause.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { startEtcd } from '../../support/servers/etcd.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { administer, postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { until } from '../../support/until.ts';
import { connectTo, KEY, tally, type ProcessSetup, type TallyStoreLocation } from './node-tally.ts';

const programOf = bundledForTests(['test/services/primary-backup/node-process.ts']);

interface Store {
  readonly address: string;
  /** Stops the store abruptly and starts it again. */
  restart(): Promise<unknown>;
  /** Returns the store's process ids. */
  pids(): Promise<number[]>;
}

const STORES: Record<TallyStoreLocation['engine'], () => Promise<Store>> = {
  async etcd() {
    const server = await startEtcd();
    onTestFinished(() => server.stop());
    return { address: server.url, restart: () => server.restart(), pids: async () => [server.process.pid!] };
  },
  async postgres() {
    const server = await startPostgres(true);
    onTestFinished(() => server.stop());
    const writer = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
    const backends = async () => (await administer(server.port, writer)).map(({ pid }) => Number(pid));
    const pids = async () => [server.process.pid!, ...(await backends())];
    return { address: postgresUrl(server.port), restart: () => server.restart(), pids };
  },
  async embedded() {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const options = { id: 'store', members: { store: address }, directory: await temporaryDirectory() };
    let store = await openStore(options);
    onTestFinished(() => store.close());
    return {
      address,
      restart: () => store.close().then(async () => (store = await openStore(options))),
      pids: async () => [],
    };
  },
};

/** Manages the two member processes, and kills them when the test finishes. */
function processesOf(setup: ProcessSetup) {
  const children = new Map<string, ChildProcess>();
  const kill = async (id: string): Promise<void> => {
    const child = children.get(id)!;
    if (child.kill('SIGKILL')) await once(child, 'exit');
  };
  const start = async (id: string): Promise<void> => {
    const args = [programOf('node-process'), id, JSON.stringify(setup)];
    const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    children.set(id, child);
    await once(child.stdout, 'data');
  };
  onTestFinished(async () => void (await Promise.all([...children.keys()].map(kill))));
  return { children, kill, start };
}

/** Starts writers that each make sequential calls. Each result must be the previous result plus 1. */
function startWriters(add: (writer: string) => Promise<number>) {
  const answers = new Map(['w1', 'w2', 'w3', 'w4'].map((writer) => [writer, [] as number[]]));
  let isOver = false;
  const writing = Promise.all(
    Array.from(answers, async ([writer, results]) => {
      while (!isOver) results.push(await add(writer));
    }),
  );
  writing.catch(() => {});
  onTestFinished(() => void (isOver = true));
  const least = (): number => Math.min(...Array.from(answers.values(), ({ length }) => length));
  return {
    async goesOn(): Promise<void> {
      const before = least();
      await until(async () => least() > before + 5);
    },
    async finish() {
      isOver = true;
      await writing;
      return answers;
    },
  };
}

const engines = (['etcd', 'postgres', 'embedded'] as const).filter((name) => name === 'embedded' || isInstalled(name));

it.each(engines)(
  'no write is lost or duplicated on %s when primary, backup and store are killed or frozen',
  { timeout: 180_000 },
  async (engine) => {
    const server = await STORES[engine]();
    const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
    const setup = { members: { a, b }, folder: await temporaryDirectory(), store: { engine, address: server.address } };
    const { children, kill, start } = processesOf(setup);
    await Promise.all(['a', 'b'].map(start));
    await using store = await connectTo(setup.store);
    await using client = await connect({ members: setup.members, state: tally, callTimeoutMs: 120_000 });
    const writers = startWriters((writer) => client.state.add(writer));
    const record = async () => JSON.parse((await store.get(KEY))!.text) as EpochRecord;
    const untilInSync = (ids: string) => until(async () => (await record()).inSync.join() === ids);

    for (const role of ['primary', 'backup']) {
      for (const fault of ['kill', 'freeze']) {
        await writers.goesOn();
        await untilInSync('a,b');
        const [victim, other] = ((await record()).primary === 'a') === (role === 'primary') ? ['a', 'b'] : ['b', 'a'];
        const resume =
          fault === 'kill'
            ? await kill(victim).then(() => () => start(victim))
            : await pause(children.get(victim)!.pid!);
        await untilInSync(other);
        await writers.goesOn();
        await resume();
        await untilInSync('a,b');
      }
    }
    const thaw = await Promise.all((await server.pids()).map(pause));
    await writers.goesOn().finally(() => Promise.all(thaw.map((resume) => resume())));
    await server.restart();
    await untilInSync('a,b');
    await kill((await record()).primary); // a failover that uses the restarted store
    await writers.goesOn();

    for (const [writer, answers] of await writers.finish()) {
      expect(answers).toEqual(answers.map((_, at) => at + 1));
      expect(await client.state.get(writer)).toBe(answers.length);
    }
  },
);

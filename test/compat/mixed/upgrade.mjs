// A rolling upgrade of three servers, under load from a client of each version. Their programs are in `programs/`.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { copyFor, IS_THOROUGH, temporaryFolder, exitWithUsageError } from '../lib/environment.mjs';
import { freeAddresses } from '../lib/ports.mjs';
import { Program } from '../lib/processes.mjs';
import { sleep, until } from '../lib/waiting.mjs';

export const IDS = ['a', 'b', 'c'];
export const VERSIONS = ['old', 'new'];

/** How long all servers run the new version before one is rolled back, so that they could adopt a newer format. */
const WAIT_MS = IS_THOROUGH ? 35_000 : 7000;

/** The clients write a snapshot's worth of entries in this many rounds: see `SHORT_LOG` in `programs/member.js`. */
const ROUNDS_PER_SNAPSHOT = 8;

/**
 * The main function of `scenarios/KIND.mjs OLD NEW`, where OLD and NEW are the projects of the two versions. Exit
 * codes: 0 the scenario resolved with a summary; 1 it threw; 2 usage error.
 */
export async function runUpgrade(kind, scenario) {
  const [old, next] = process.argv.slice(2);
  if (next === undefined) exitWithUsageError(`usage: node ${kind}.mjs OLD NEW`);
  const cluster = new Cluster(kind, old, next);
  try {
    const summary = await scenario(cluster);
    for (const id of cluster.servers.keys()) await cluster.requireUnderstood(id);
    process.stdout.write(
      cluster.servers.size > 0 ? `${summary}; ${cluster.installed} snapshots were sent\n` : `${summary}\n`,
    );
    process.exit(0);
  } catch (error) {
    process.stdout.write(`${error.stack.slice(0, 3000)}\n${await cluster.describe()}\nthe upgrade failed\n`);
    process.exit(1);
  }
}

class Cluster {
  /** The running servers, by id. */
  servers = new Map();
  clients = [];
  /** The number of snapshots transferred between servers. */
  installed = 0;
  /** Scenario hooks, called while a server leads a log and before a server stops. */
  whileLeading = async (_server, _log) => {};
  beforeStop = async (_id) => {};
  #kind;
  #programFolders;
  #directory = temporaryFolder();
  #settings;

  constructor(kind, old, next) {
    this.#kind = kind;
    this.#programFolders = { old: copyFor(old, 'mixed/programs'), new: copyFor(next, 'mixed/programs') };
  }

  /**
   * Starts the servers on the old version.
   * @param settings - passed to every program; `logs` names each server's logs
   */
  async startServers(settings) {
    const members = settings?.members ?? (await freeAddresses(...IDS));
    this.#settings = { members, secret: 'shared by both versions', logs: [this.#kind], ...settings };
    await Promise.all(IDS.map((id) => this.#open(id, 'old')));
  }

  /** Starts the servers on the old version, and a client of each version. */
  async start(settings) {
    await this.startServers(settings);
    this.clients = await Promise.all(
      VERSIONS.map((version) => this.run('client', version, version, { kind: this.#kind })),
    );
    await this.work(2);
  }

  /** Starts a program from `programs/`, and resolves once it is ready. */
  async run(name, id, version, options) {
    const settings = { ...this.#settings, ...options, id, directory: join(this.#directory, id) };
    const program = new Program(version, join(this.#programFolders[version], `${name}.js`), settings);
    await program.ready.catch(({ message }) =>
      assert.fail(`${id} does not open with the ${version} version: ${message}`),
    );
    return program;
  }

  /** Upgrades all servers. A thorough run also rolls one back halfway through. */
  async upgradeAll() {
    await this.step('a', 'new');
    await this.step('b', 'new');
    if (IS_THOROUGH) for (const version of VERSIONS) await this.step('b', version);
    await this.step('c', 'new');
  }

  /**
   * Gives the new version time to change a format and to write snapshots in it. Then one server returns to the old
   * version.
   */
  async waitAndTakeOneBack() {
    await sleep(WAIT_MS);
    await this.work(ROUNDS_PER_SNAPSHOT);
    await this.step('a', 'old');
  }

  /** Replaces a server, then makes each version lead each log while the clients keep working. */
  async step(id, version) {
    await this.replace(id, version);
    const present = new Set(Array.from(this.servers.values(), (server) => server.version));
    for (const leading of present) {
      for (const log of this.#settings.logs) await this.whileLeading(await this.lead(leading, log), log);
      await this.work(2);
    }
  }

  /** Stops a server, waits until it needs a snapshot to catch up, and restarts it on `version`. */
  async replace(id, version) {
    process.stdout.write(`${id} gets the ${version} version\n`);
    await this.beforeStop(id);
    await this.requireUnderstood(id);
    const former = this.servers.get(id);
    this.servers.delete(id);
    assert.equal(await former.stop(), 0, `${id} did not stop as it should: ${former.said}`);
    await this.work(ROUNDS_PER_SNAPSHOT);
    await this.#open(id, version);
    for (const log of this.#settings.logs) {
      const { commitIndex } = await this.#status(await this.leader(log), log);
      await until(`${id} catches up in ${log}`, async () => (await this.#status(id, log)).appliedIndex >= commitIndex);
    }
  }

  /** Waits until each client has finished `rounds` more rounds. */
  async work(rounds) {
    const goals = await this.askClients('hurry', rounds);
    const isDone = (count, at) => count >= goals[at];
    await until('both clients get answers', async () => (await this.askClients('rounds')).every(isDone));
  }

  /** Stops the clients after their current round, and resolves with each client's round count. */
  async stopClients() {
    const rounds = await this.askClients('stop');
    return Object.fromEntries(this.clients.map(({ version }, at) => [version, rounds[at]]));
  }

  /** Stops the clients of an app, lets each check all its parts, and resolves with the number of rounds. */
  async verifyApp() {
    const rounds = await this.stopClients();
    const handled = new Set((await this.askClients('handled')).flat()).size;
    assert.deepEqual(await this.askClients('verify', rounds), [handled, handled], 'the group handled each record');
    return rounds.old + rounds.new;
  }

  askClients(...question) {
    return Promise.all(this.clients.map((client) => client.ask(...question)));
  }

  askServers(...question) {
    return Promise.all(Array.from(this.servers.values(), (server) => server.ask(...question)));
  }

  /**
   * The id of the leader.
   * @param among - the servers to query
   */
  leader(log = this.#kind, among = [...this.servers.keys()]) {
    return until(`a leader of ${log}`, async () => {
      for (const id of among) if ((await this.#status(id, log)).role === 'leader') return id;
    });
  }

  /** Moves leadership to a server that runs `version`, and resolves with that server. */
  lead(version, log = this.#kind) {
    const wanted = IDS.find((id) => this.servers.get(id).version === version);
    return until(`the ${version} version leads ${log}`, async () => {
      const id = await this.leader(log);
      const leader = this.servers.get(id);
      if (leader.version === version) return leader;
      if (log !== 'multi-paxos') return void (await leader.ask('handOver', log, wanted));
      // Multi-Paxos has no leadership transfer, so suspend the leader until another is elected.
      const others = IDS.filter((other) => other !== id);
      leader.kill('SIGSTOP');
      await this.leader(log, others).finally(() => leader.kill('SIGCONT'));
    });
  }

  /** Asserts that a server has rejected no message or connection from its peers. */
  async requireUnderstood(id) {
    for (const log of this.#settings.logs) {
      const { malformed, installed } = await this.#status(id, log);
      assert.equal(malformed, 0, `${id} did not understand ${malformed} messages of ${log}`);
      this.installed += installed;
    }
    assert.deepEqual(await this.servers.get(id).ask('refused'), [], `the transport of ${id} refused its peers`);
  }

  async describe() {
    const lines = this.clients.map(({ version, said }) => `the ${version} client said: ${said.slice(-1000)}`);
    for (const [id, { version, said }] of this.servers) {
      const logs = await Promise.all(this.#settings.logs.map((log) => this.#status(id, log).catch(() => 'no answer')));
      lines.push(`${id}, of the ${version} version: ${JSON.stringify(logs)} ${said.slice(-1000)}`);
    }
    return lines.join('\n');
  }

  async #open(id, version) {
    this.servers.set(id, await this.run(`${this.#kind}-server`, id, version));
  }

  #status(id, log) {
    return this.servers.get(id).ask('status', log);
  }
}

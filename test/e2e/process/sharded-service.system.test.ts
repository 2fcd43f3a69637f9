import { seededRandom } from 'quorate/core';
import {
  checkLinearizability,
  HistoryRecorder,
  keyValueModel,
  type KeyValueInput,
  type KeyValueOutput,
} from 'quorate/testing';
import { expect, it, onTestFailed, vi } from 'vitest';
import { budget, FIRST_SEED } from '../../support/budget.ts';
import { ShardedService } from './sharded-service.ts';

const VOTERS = ['a', 'b', 'c'];
const LEARNERS = ['d', 'e'];
const ALL = [...VOTERS, ...LEARNERS];
/** Few calls share a key, because calls with an unknown outcome make the linearizability check slow. */
const CALLS_PER_SHARED_KEY = 12;
const ROUNDS = budget(1, 5);
const TIMEOUT_MS = 120_000 + ROUNDS * 180_000;
/** A move on a busy machine can take longer than the default timeout of a poll. */
const PATIENT = { interval: 200, timeout: 60_000 };

/** Clients that keep calling random live servers. They write new keys, and overwrite and read shared keys. */
class Clients implements AsyncDisposable {
  /** The keys that are written once, and whose write was acknowledged. */
  readonly acknowledged: string[] = [];
  readonly recorder = new HistoryRecorder<KeyValueInput, KeyValueOutput>();
  readonly #service: ShardedService;
  readonly #random = seededRandom(FIRST_SEED);
  readonly #loops: Promise<unknown>[];
  #newKeys = 0;
  #sharedCalls = 0;
  #isStopped = false;

  constructor(service: ShardedService) {
    this.#service = service;
    const calls = [() => this.writeNewKey(this.#anyServer()), () => this.#useSharedKey(), () => this.#useSharedKey()];
    const step = async (call: () => Promise<unknown>): Promise<boolean> => {
      await call().catch(() => {}); // an unacknowledged write may or may not take effect
      return this.#isStopped;
    };
    this.#loops = calls.map((call) => vi.waitUntil(() => step(call), { interval: 100, timeout: TIMEOUT_MS }));
  }

  async writeNewKey(server: string, timeoutMs?: number): Promise<string> {
    const key = `key-${this.#newKeys++}`;
    await this.#service.request(server, 'PUT', `/keys/${key}`, `value of ${key}`, timeoutMs);
    this.acknowledged.push(key);
    return key;
  }

  /** Waits until more writes have been acknowledged. */
  async expectProgress(): Promise<void> {
    const wanted = this.acknowledged.length + 5;
    await expect.poll(() => this.acknowledged.length, PATIENT).toBeGreaterThanOrEqual(wanted);
  }

  /** Reads each key through one of the servers, and returns the keys that lack their value. */
  async findLost(servers: readonly string[], keys = this.acknowledged): Promise<string[]> {
    const [unread, lost]: [string[], string[]] = [[...keys], []];
    const readAll = async (server: string): Promise<void> => {
      for (let key = unread.pop(); key !== undefined; key = unread.pop()) {
        const read = () => this.#service.request(server, 'GET', `/keys/${key}`);
        const value = await vi.waitFor(read, PATIENT);
        if (value !== `value of ${key}`) lost.push(key);
      }
    };
    await Promise.all(servers.map(readAll));
    return lost;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #useSharedKey(): Promise<void> {
    const [server, call] = [this.#anyServer(), this.#sharedCalls++];
    const key = `shared-${Math.floor(call / CALLS_PER_SHARED_KEY)}`;
    const input: KeyValueInput = this.#random() < 0.5 ? { op: 'put', key, value: `${call}` } : { op: 'get', key };
    await this.recorder.record(call, input, async () => {
      if (input.op === 'put') return void (await this.#service.request(server, 'PUT', `/keys/${key}`, `${call}`));
      const value = await this.#service.request(server, 'GET', `/keys/${key}`);
      return value === null ? { found: false } : { found: true, value };
    });
  }

  #anyServer(): string {
    const { live } = this.#service;
    return live[Math.floor(this.#random() * live.length)]!;
  }
}

/** Waits until the live voters agree on a live leader, and returns it. */
function findLeader(service: ShardedService): Promise<string> {
  return vi.waitFor(async () => {
    const voters = service.live.filter((id) => VOTERS.includes(id));
    const leaders = await Promise.all(voters.map(async (id) => (await service.status(id)).leader));
    expect(new Set(leaders).size).toBe(1);
    expect(voters).toContain(leaders[0]);
    return leaders[0]!;
  }, PATIENT);
}

/** Waits until exactly the live servers hold the shards, and then until writes succeed. */
async function expectSettled(service: ShardedService, clients: Clients): Promise<void> {
  const { live } = service;
  await expect
    .poll(() => Promise.all(live.map((id) => service.status(id))), PATIENT)
    .toMatchObject(live.map(() => ({ holders: live, isMoving: false })));
  await clients.expectProgress();
}

/**
 * Adds the learners while a follower is paused with writes in its sockets. It wakes up with a map in which every shard
 * is on the initial members, and tries those writes there.
 */
async function addServersBehindPausedFollower(service: ShardedService, clients: Clients): Promise<void> {
  // Data for the new servers to receive.
  for (let batch = 0; batch < 15; batch++)
    await Promise.all(VOTERS.map((id) => vi.waitFor(() => clients.writeNewKey(id), PATIENT)));
  const leader = await findLeader(service);
  const follower = VOTERS.find((id) => id !== leader)!;
  service.pause(follower);
  const staleWrites = Promise.allSettled(Array.from({ length: 40 }, () => clients.writeNewKey(follower, 120_000)));
  for (const id of LEARNERS) {
    service.start(id);
    const add = async () => service.request(await findLeader(service), 'PUT', `/members/${id}`, service.addressOf(id));
    await vi.waitFor(add, PATIENT);
  }
  await expectSettled(service, clients);
  for (const id of LEARNERS) await expect.poll(async () => (await service.status(id)).keys).toBeGreaterThan(0);
  service.resume(follower);
  const keys = (await staleWrites).flatMap((write) => (write.status === 'fulfilled' ? [write.value] : []));
  // A write that reached only its shard's former replicas is missed once the last of them in the new map is silent.
  for (const voter of VOTERS) {
    service.pause(voter);
    expect(await clients.findLost(LEARNERS, keys)).toEqual([]);
    service.resume(voter);
  }
  await expectSettled(service, clients);
}

async function killAndRestartLeader(service: ShardedService, clients: Clients): Promise<void> {
  const leader = await findLeader(service);
  await service.kill(leader);
  await expectSettled(service, clients);
  service.start(leader);
  await expectSettled(service, clients);
}

/** Some shards have two replicas on the learners, so their move cannot end while both learners are paused. */
async function killLeaderDuringMove(service: ShardedService, clients: Clients): Promise<void> {
  const isMoving = async () => (await service.status(await findLeader(service))).isMoving;
  for (const id of LEARNERS) service.pause(id);
  await expect.poll(isMoving, PATIENT).toBe(true);
  const leader = await findLeader(service);
  await service.kill(leader);
  await expect.poll(isMoving, PATIENT).toBe(true);
  for (const id of LEARNERS) service.resume(id);
  await expectSettled(service, clients);
  service.start(leader);
  await expectSettled(service, clients);
}

async function pauseAndResumeLeader(service: ShardedService, clients: Clients): Promise<void> {
  const leader = await findLeader(service);
  service.pause(leader);
  await expectSettled(service, clients);
  service.resume(leader);
  await expectSettled(service, clients);
}

async function killAndRestartAll(service: ShardedService, clients: Clients): Promise<void> {
  await Promise.all(ALL.map((id) => service.kill(id)));
  for (const id of ALL) service.start(id);
  await expectSettled(service, clients);
}

it(
  "the tutorial's sharded service loses no acknowledged write while servers are added, paused, killed and restarted",
  { timeout: TIMEOUT_MS },
  async () => {
    await using service = await ShardedService.create(ALL);
    onTestFailed(() => console.error(service.crashes.join('\n')));
    for (const id of VOTERS) service.start(id);
    await using clients = new Clients(service);
    await expectSettled(service, clients);

    await addServersBehindPausedFollower(service, clients);
    // Checked now too, because a later move could bring a lost write back from a former replica. A server
    // usually gets its own replica's answer first, so reads through the new servers show best what they lack.
    expect(await clients.findLost(LEARNERS)).toEqual([]);
    for (let round = 0; round < ROUNDS; round++) {
      for (const fault of [killAndRestartLeader, killLeaderDuringMove, pauseAndResumeLeader, killAndRestartAll])
        await fault(service, clients);
    }

    await clients.stop();
    expect(await clients.findLost(ALL)).toEqual([]);
    expect(checkLinearizability(clients.recorder.history(), keyValueModel()).verdict).toBe('ok');
    expect(service.crashes).toEqual([]);
    expect(service.warnings).toEqual([]);
  },
);

import { expect, it } from 'vitest';
import { seededRandom } from '../../../../src/core/random.ts';
import { createStore, unavailableError } from '../../../../src/entries/coordination.ts';
import { openEntities, type Entities, type EntityContext } from '../../../../src/entries/shards.ts';
import { checkLinearizability, type HistoryOperation } from '../../../../src/entries/testing.ts';
import { createTransport } from '../../../../src/entries/transport/custom.ts';
import { seedsFor } from '../../../support/budget.ts';
import { Owners } from '../../coordination/owners.ts';
import { SimulatedProcess } from '../../coordination/simulated-process.ts';

const [KEYS, TTL_MS] = [['x', 'y', 'z'], 1000];

/** A call adds a line and returns its number, or with `null` only counts the lines. */
type Room = { say(line: string | null): Promise<number> };
type Input = { key: string; line: string | null };

interface Member {
  readonly process: SimulatedProcess;
  readonly transport: ReturnType<typeof createTransport>;
  readonly rooms: Promise<Entities<Room, number>>;
}

/** Chat servers with clocks of their own, on a network that delays, reorders and duplicates packets. */
class Chat extends Owners {
  readonly members = new Map<string, Member>();
  readonly running: string[] = [];
  readonly history: HistoryOperation<Input, number>[] = [];
  readonly problems: string[] = [];
  readonly random: () => number;
  /** The chance that a packet, or the answer to a write, is lost. */
  loss = 0;
  lines = 0;
  #starts = 0;

  constructor(seed: number) {
    super();
    this.random = seededRandom(seed);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)]!;
  }

  start(): void {
    const [id, process] = [`p${this.#starts++}`, new SimulatedProcess(this.clock)];
    const client = this.client();
    const late = (): Promise<void> => new Promise((resolve) => process.after(10 * this.random(), resolve));
    const store = createStore({ ...client, clock: process }, { random: this.random, onError() {} });
    const send = (packet: Uint8Array, to: { id: string }): void => {
      const { process, transport } = this.members.get(to.id)!;
      for (let copies = this.random() < this.loss ? 0 : this.random() < 0.05 ? 2 : 1; copies > 0; copies--)
        this.clock.after((copies - 1) * 20 + 5 * this.random(), () => process.receive(() => transport.receive(packet)));
    };
    const open = async (key: string, { guard, publish }: EntityContext<number>): Promise<Room> => {
      await late();
      let { length } = (await store.list(`${key}/`)).entries;
      return {
        say: async (line) => {
          if (line === null) return length;
          await late();
          await store.put(`${key}/${String(length + 1).padStart(5, '0')}`, line, { guard, ifRevision: 0n });
          await late();
          if (this.random() < this.loss) throw unavailableError('memory', 'the answer was lost');
          publish(++length);
          return length;
        },
      };
    };
    const transport = createTransport({ id, send });
    const options = { name: 'rooms', count: 5, transport, open, ttlMs: TTL_MS, idleMs: 50, timeoutMs: 4000 };
    const rooms = openEntities(store, { ...options, onError() {} });
    this.members.set(id, { process, transport, rooms });
    this.running.push(id);
    void rooms.then((opened) => this.#listen(opened, this.pick(KEYS)));
  }

  /** Makes a few calls from one process, without waiting for their answers. */
  async call(): Promise<void> {
    const [id, key] = [this.pick(this.running), this.pick(KEYS)];
    const { process, rooms } = this.members.get(id)!;
    const room = (await rooms).get(key);
    process.receive(() => {
      for (let count = 1 + 3 * this.random(); count >= 1; count--) {
        const input = { key, line: this.random() < 0.3 ? null : `${id} ${++this.lines}` };
        const call = { process: this.history.length, input, calledAt: this.clock.now() };
        const index = this.history.push({ ...call, outcome: 'unknown', returnedAt: null }) - 1;
        const end = (result: object) =>
          (this.history[index] = { ...call, ...result, returnedAt: this.clock.now() } as never);
        room.say(input.line).then(
          (output) => end({ outcome: 'ok', output }),
          ({ outcome }) => outcome === 'failed' && end({ outcome }),
        );
      }
    });
  }

  takeOne(): Member {
    return this.members.get(this.running.splice(this.running.indexOf(this.pick(this.running)), 1)[0]!)!;
  }

  restartGracefully(): void {
    const { process, rooms, transport } = this.takeOne();
    void rooms.then((opened) => process.receive(() => void opened.close().then(() => transport.close())));
    this.start();
  }

  injectFault(): void {
    const dice = this.random();
    if (dice < 0.3) return this.restartGracefully();
    if (dice < 0.4 && this.running.length < 5) return this.start();
    const { process } = dice < 0.6 ? this.takeOne() : this.members.get(this.pick(this.running))!;
    process.pause();
    if (dice >= 0.6) return void this.clock.after(2 * TTL_MS * this.random(), () => process.resume());
    process.resume = () => {};
    this.start();
  }

  async #listen(rooms: Entities<Room, number>, key: string): Promise<void> {
    let last: number | undefined;
    for await (const event of rooms.subscribe(key)) {
      if (event.type === 'message' && last !== undefined && event.message !== last + 1)
        this.problems.push(`a subscriber of ${key} got ${event.message} after ${last}`);
      last = event.type === 'message' ? event.message : undefined;
    }
  }

  async simulate(disturb: () => void): Promise<void> {
    for (let n = 0; n < 3; n++) this.start();
    for (let step = 1; step <= 150; step++) {
      if (step % 15 === 0) disturb();
      await this.call();
      await this.clock.run(100 * this.random());
    }
    await this.clock.run(8000);
  }

  /** Compares the history with the stored lines, which say where each call with an unknown outcome took effect. */
  async check(): Promise<void> {
    for (const key of KEYS) {
      const stored = (await this.open().list(`${key}/`)).entries.map(({ text }) => text);
      const calls = this.history.filter(({ input }) => input.key === key);
      const model = {
        init: () => 0,
        key: (length: number) => length,
        step: (length: number, { line }: Input, output: number | undefined) => {
          const next = line === null ? length : stored[length] === line ? length + 1 : null;
          return (output ?? next) === next ? next : null;
        },
      };
      expect(checkLinearizability(calls, model).verdict).toBe('ok');
      expect(new Set(stored).size).toBe(stored.length);
      const lastOfProcess = new Map<string, number>();
      for (const call of calls) {
        if (call.outcome === 'failed') expect(stored).not.toContain(call.input.line);
        if (call.outcome !== 'ok' || call.input.line === null) continue;
        const [id] = call.input.line.split(' ') as [string];
        expect(call.output).toBeGreaterThan(lastOfProcess.get(id) ?? 0);
        lastOfProcess.set(id, call.output);
      }
    }
    expect(this.problems).toEqual([]);
  }
}

it.each(seedsFor(3, 200))('keeps each history linearizable under kills, pauses and loss: seed %i', async (seed) => {
  const chat = new Chat(seed);
  chat.loss = 0.005;
  await chat.simulate(() => chat.injectFault());
  await chat.check();
  expect(chat.history.filter(({ outcome }) => outcome === 'ok').length).toBeGreaterThan(50);
});

it.each(seedsFor(3, 200))('fails no call in a rolling restart: seed %i', async (seed) => {
  const chat = new Chat(seed);
  await chat.simulate(() => chat.restartGracefully());
  await chat.check();
  expect(chat.history.filter(({ outcome }) => outcome !== 'ok')).toEqual([]);
});

import { expect } from 'vitest';
import { isQuorateError, type NodeId } from '../../../src/entries/core.ts';
import { parseToken, Session, SessionReplica } from '../../../src/entries/session-token.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { Group, type Replica } from './group.ts';
import { NaiveReplica, type Operation } from './naive.ts';

const IDS = ['a', 'b', 'c'];
const HOUR_MS = 3_600_000;
/** Two of the long elements fill a message. */
const ELEMENTS = ['x', 'y', ...['p', 'q', 'r', 's'].map((letter) => letter.repeat(1200))];

/** A change that a session made. */
interface Write {
  readonly operation: Operation;
  /** The writer that made the change, and its position at that time. */
  readonly shard: string;
  readonly index: number;
  /** The writes that the session had made and read before this one. */
  readonly written: readonly Write[];
  readonly read: readonly Write[];
}

class User {
  readonly session = new Session();
  readonly written: Write[] = [];
  readonly read = new Set<Write>();
  isBusy = false;
}

/** Counts across all trials, so that a test can verify that it exercised each case. */
export type TrialCounts = Record<'answers' | 'crashes' | 'parts', number>;

/**
 * Moves sessions between replicas on a faulty network. Each replica must match a reference model built from the writes
 * that its positions cover, and these writes must satisfy the four session guarantees.
 */
class Trial {
  readonly group: Group;
  readonly #counts: TrialCounts;
  readonly #journals = new Map(IDS.map((id) => [id, new MemoryJournal()]));
  readonly #sessions = new Map<NodeId, SessionReplica>();
  readonly #users = [new User(), new User(), new User()];
  readonly #failures: unknown[] = [];
  #writes: Write[] = [];
  /** Replicas that will crash during their next disk write. */
  readonly #aboutToCrash = new Set<NodeId>();
  readonly #crashed = new Set<NodeId>();

  constructor(seed: number, seen: TrialCounts) {
    this.group = new Group(seed);
    this.group.maxMessageBytes = 12_288;
    this.#counts = seen;
    for (const [id, journal] of this.#journals) {
      const append = journal.append.bind(journal);
      journal.append = async (records) => {
        if (this.#crashed.has(id)) throw new Error('it is down');
        if (!this.#aboutToCrash.delete(id)) return append(records);
        this.#crashed.add(id);
        await append(records.slice(0, this.#below(records.length + 1)));
        throw new Error('it crashed');
      };
    }
  }

  #below(count: number): number {
    return Math.floor(this.group.random() * count);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#below(items.length)]!;
  }

  async start(id: NodeId): Promise<void> {
    const { group } = this;
    this.#sessions.get(id)?.close();
    if (group.replicas.has(id)) await group.close(id);
    if (this.#crashed.delete(id)) this.#counts.crashes++;
    const replica = await group.open(id, IDS, { journal: this.#journals.get(id)!, compareEveryMs: 60_000 });
    replica.on('failed', () => {}); // the trial makes journals fail
    const { positions, onChange, isRetired } = replica;
    const flush = (): Promise<void> => replica.flush();
    const options = { positions, onChange, isRetired, flush, clock: group.clock, timeoutMs: 200_000 };
    this.#sessions.set(id, new SessionReplica(options));
    const counted = new Set(this.#writesCoveredBy(replica));
    this.#writes = this.#writes.filter((write) => counted.has(write) || !write.shard.startsWith(`merge/${id}`));
  }

  /** Drops, delays and duplicates messages, and adds a one-way partition between two replicas. */
  injectFaults(): void {
    const { group } = this;
    const cut = this.#pick(IDS) + this.#pick(IDS);
    group.lossRate = this.#pick([0, 0.2, 0.5]);
    group.delays = (from, to, { type }) => {
      if (type === 'part') this.#counts.parts++;
      const copies = from + to === cut ? 0 : this.#pick([1, 1, 1, 2, 5]);
      return Array.from({ length: copies }, () => this.#below(this.#pick([1, 1, 100, 200_000])));
    };
  }

  heal(): void {
    this.group.lossRate = 0;
    this.group.delays = () => [0];
  }

  async step(): Promise<void> {
    const { group } = this;
    const dice = group.random();
    if (dice < 0.03) this.#aboutToCrash.add(this.#pick(IDS));
    else if (dice < 0.05) await this.start(this.#pick(IDS));
    else if (dice < 0.1) this.injectFaults();
    else this.#call(this.#pick(this.#users), this.#pick(IDS));
    await group.clock.run(this.#below(this.#pick([2, 2, 100, 60_000])));
    await this.check();
  }

  async check(): Promise<void> {
    for (const id of Array.from(this.#crashed)) await this.start(id);
    if (this.#failures.length > 0) throw this.#failures[0];
    for (const replica of this.group.all) this.#checkInvariants(replica);
  }

  #writesCoveredBy(replica: Replica): Write[] {
    const positions = replica.positions();
    return this.#writes.filter(({ shard, index }) => (positions[shard]?.index ?? 0) >= index);
  }

  /** Checks a replica's invariants. Returns the writes that it covers, and their reference model. */
  #checkInvariants(replica: Replica): { readonly writes: ReadonlySet<Write>; readonly twin: NaiveReplica } {
    const writes = new Set(this.#writesCoveredBy(replica));
    const twin = new NaiveReplica();
    for (const { operation, written, read } of writes) {
      twin.receive(operation);
      requireAll(writes, written, 'monotonic writes');
      requireAll(writes, read, 'writes follow reads');
    }
    const { tags, title, counts } = replica.data;
    const present = ELEMENTS.map((element) => twin.values(element).length > 0);
    expect([ELEMENTS.map((element) => tags.has(element)), counts.get('n').value]).toEqual([present, twin.sum('n')]);
    const titles = twin.values('title');
    expect(titles.length > 0 ? titles : [undefined]).toContain(title.get());
    return { writes, twin };
  }

  #call(user: User, id: NodeId): void {
    if (user.isBusy) return;
    user.isBusy = true;
    const replica = this.group.replicas.get(id)!;
    const run = (): { readonly read: ReadonlySet<Write>; readonly write: Write | null } => {
      const { writes, twin } = this.#checkInvariants(replica);
      requireAll(writes, user.written, 'read your writes');
      requireAll(writes, user.read, 'monotonic reads');
      return { read: writes, write: this.#write(user, replica, twin) };
    };
    const answered = this.#sessions.get(id)!.run(user.session.token, run);
    void answered
      .then(({ value: { read, write }, token }) => {
        user.session.receive(token);
        for (const seen of read) user.read.add(seen);
        if (write !== null) user.written.push(write);
        this.#counts.answers++;
      })
      .catch((error: unknown) => isQuorateError(error) || this.#failures.push(error))
      .finally(() => (user.isBusy = false));
  }

  #write(user: User, replica: Replica, twin: NaiveReplica): Write | null {
    const before = replica.positions();
    const operation = this.#change(replica.data, twin);
    const moved = Object.entries(replica.positions()).find(([shard, { index }]) => before[shard]?.index !== index);
    if (operation === null || moved === undefined) return null;
    const [shard, { index }] = moved;
    const write = { operation, shard, index, written: [...user.written], read: [...user.read] };
    this.#writes.push(write);
    return write;
  }

  #change({ tags, title, counts }: Replica['data'], twin: NaiveReplica): Operation | null {
    const element = this.#pick(ELEMENTS);
    const text = `title ${this.#below(1_000_000)}`;
    const changes = [
      () => null,
      () => (tags.add(element), twin.change(element, true)),
      () => (tags.add(element), twin.change(element, true)),
      () => (tags.delete(element), twin.change(element, null)),
      () => (tags.delete(element), twin.change(element, null)),
      () => (title.set(text), twin.change('title', text)),
      () => (title.delete(), twin.change('title', null)),
      () => (counts.get('n').add(1), twin.add('n', 1, [])),
    ];
    return this.#pick(changes)();
  }

  /** Heals the network, then checks that every replica has every write and that no session blocks. */
  async end(): Promise<void> {
    const { group } = this;
    this.#aboutToCrash.clear();
    this.heal();
    await this.check();
    await group.clock.run(HOUR_MS / 2);
    await this.check();
    for (const [id, replica] of group.replicas) {
      expect(this.#writesCoveredBy(replica)).toHaveLength(this.#writes.length);
      for (const { session } of this.#users) {
        const { token } = await group.settled(this.#sessions.get(id)!.run(session.token, () => {}));
        session.receive(token);
        expect(Object.keys(parseToken(session.token)).sort()).toEqual(Object.keys(replica.positions()).sort());
      }
    }
    for (const id of IDS) await group.close(id);
  }
}

function requireAll(writes: ReadonlySet<Write>, needed: Iterable<Write>, guarantee: string): void {
  for (const write of needed) {
    if (!writes.has(write)) throw new Error(`${guarantee}: a replica lacks ${write.shard} at ${write.index}`);
  }
}

/** Runs `steps` random steps, and throws if a session guarantee is violated. */
export async function checkSessions(seed: number, steps: number, seen: TrialCounts): Promise<void> {
  const trial = new Trial(seed, seen);
  try {
    for (const id of IDS) await trial.start(id);
    trial.injectFaults();
    for (let step = 1; step <= steps; step++) {
      await trial.step();
    }
    await trial.end();
  } catch (error) {
    throw new Error(`with seed ${seed}: ${(error as Error).message}`, { cause: error });
  }
}

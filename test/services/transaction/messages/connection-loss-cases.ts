import { beforeAll, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  BranchFence,
  HalfMessages,
  Inbox,
  Outbox,
  type Database,
  type Message,
} from '../../../../src/entries/transaction.ts';
import { budget } from '../../../support/budget.ts';
import type { DatabaseFixture } from '../databases.ts';
import { connectionReset, intercept } from '../intercept.ts';

/** Where to drop a connection: at which upcoming statement, and whether the database still executes that statement. */
interface CutPoint {
  readonly at: number;
  readonly isRun: boolean;
}

/** Injects a dropped connection. With `dies`, all later statements fail too, as if the process had crashed. */
class Faults {
  #cut: CutPoint = { at: 0, isRun: false };
  #count = 0;
  #isDead = false;
  readonly #dies: boolean;

  constructor(dies: boolean) {
    this.#dies = dies;
  }

  plan(planned: CutPoint): void {
    [this.#cut, this.#count, this.#isDead] = [planned, 0, false];
  }

  get hasCut(): boolean {
    return this.#count >= this.#cut.at;
  }

  wrap(database: Database, clock?: VirtualClock): Database {
    const run = async (_: string, pass: () => Promise<unknown>): Promise<unknown> => {
      const isCut = ++this.#count === this.#cut.at;
      if (this.#isDead || (isCut && !this.#cut.isRun)) {
        this.#isDead = this.#dies;
        throw connectionReset();
      }
      const result = await pass();
      if (!isCut) return result;
      this.#isDead = this.#dies;
      throw connectionReset();
    };
    return intercept(database, run, clock);
  }
}

/** Repeats `attempt`, dropping the connection at each statement in turn (every third statement in quick runs). */
async function atEachStatement(faults: Faults, attempt: (name: string) => Promise<void>): Promise<void> {
  for (let at = 1; at === 1 || faults.hasCut; at += budget(3, 1)) {
    for (const isRun of [false, true]) {
      faults.plan({ at, isRun });
      await attempt(`${isRun ? 'after' : 'before'} ${at}`);
    }
  }
}

export function connectionLossCases(fixture: DatabaseFixture): void {
  beforeAll(async () => {
    for (const table of [new BranchFence(fixture.database), new Inbox(fixture.database), new Outbox(fixture.database)])
      await table.createTable();
    await fixture.database.connection((query) => query('CREATE TABLE handled (place integer, message varchar(40))'));
  });
  let sequence = 0;
  const insert = (message: string): string => `INSERT INTO handled VALUES (${++sequence}, '${message}')`;
  const handled = async (name: string): Promise<string[]> => {
    const rows = await fixture.database.connection((query) => query('SELECT message FROM handled ORDER BY place'));
    return rows.map(({ message }) => message as string).filter((message) => message.startsWith(`${name} `));
  };

  it('each message is handled once, and in order', async () => {
    const faults = new Faults(false);
    const database = faults.wrap(fixture.database);
    const [fence, inbox, outbox] = [new BranchFence(database), new Inbox(database), new Outbox(database)];
    const receive = ({ id, body }: Message<string>): Promise<unknown> =>
      inbox.run({ consumer: 'test', id }, (query) => query(insert(body)));
    await using relay = outbox.relay(receive, { pollMs: 5, pausesMs: [0] });
    await relay.idle();

    const order = async (name: string): Promise<void> => {
      const operation = { transaction: name, branch: 'order', operation: 'add' };
      const add = async (body: string): Promise<void> => {
        await fence.run({ ...operation, branch: body }, (query) => outbox.add(query, { key: name, body }));
      };
      for (const n of [1, 2]) await add(`${name} ${n}`).catch(() => add(`${name} ${n}`));
      while ((await new Outbox(fixture.database).status()).waiting > 0) await relay.idle();
      expect(await handled(name)).toEqual([1, 2].map((n) => `${name} ${n}`));
    };
    await atEachStatement(faults, order);
  });

  it('a half message is sent if, and only if, its transaction committed', async () => {
    const faults = new Faults(true);
    const clock = new VirtualClock(0, 1e12);
    const sent = new Set<string>();
    const living = new Outbox(intercept(fixture.database, (_, run) => run(), clock));
    const producer = (database: Database): HalfMessages =>
      new HalfMessages({ producer: 'cut', outbox: new Outbox(database), fence: new BranchFence(database) });
    await producer(fixture.database).createTable();
    await using check = producer(living.database).check();
    await using relay = living.relay(({ id }) => void sent.add(id));

    await atEachStatement(faults, async (position) => {
      const name = `half ${position}`;
      const message = { id: name, key: name, body: name };
      const work = producer(faults.wrap(fixture.database, clock)).send(message, async (query) => {
        await query(insert(`${name} committed`));
      });
      await work.catch(() => {});
      clock.advance(6000);
      await check.idle();
      await relay.idle();
      expect([name, sent.has(name)]).toEqual([name, (await handled(name)).length === 1]);
    });
    expect(sent.size).toBeGreaterThan(0);
  });
}

import { setImmediate } from 'node:timers/promises';
import {
  BranchFence,
  HeldBranches,
  inDatabase,
  openCoordinator,
  saga,
  TransactionTable,
  XaBranches,
  type Branch,
  type Query,
  type SqlDialect,
} from 'quorate/transaction';
import { availableDialects, startDatabase, type DatabaseHost } from '../../test/services/transaction/databases.ts';
import type { MeasuredCase, Suite } from '../harness.ts';
import { liveMemory } from '../memory.ts';
import { HandWrittenProtocols } from '../transaction/by-hand.ts';
import { threeStepCases } from '../transaction/three-steps.ts';
import { takeTurns, withFloor, type Ratios, type Work } from '../transaction/turns.ts';
import { waitingCases } from '../transaction/waiting.ts';

/*
 * Measures a two-step transfer as a saga, with two-phase commit (XA), and with held transactions. The baselines are the
 * same two statements in one local transaction, and hand-written versions of the protocols. Every commit waits for
 * fsync. Also measures how long a new coordinator takes to resume abandoned transactions, and the memory of
 * transactions that wait for a retry.
 */

/** Each coordinator defines only its own transaction type, and would report the other types as problems. */
const onProblem = (): void => {};

const ACCOUNTS = 64;
const CALLERS = 32;
const OPEN = 10_000;

/** Abandoned transactions get their own table, so that the transfer coordinators need not scan past them. */
const LEFT_OPEN = 'left_open';

const add = (id: number, amount: number): string =>
  `UPDATE accounts SET balance = balance + ${amount} WHERE id = ${id}`;

/** Concurrent transfers use distinct accounts, so that they never wait for each other's locks. */
const accountOf = (slot: number): number => (2 * slot) % ACCOUNTS;

/** The protocol that commits a transfer's steps. */
type Mode = 'saga' | 'XA' | 'held';

class Bank {
  readonly #host: DatabaseHost;
  readonly #database;
  readonly #fence: BranchFence;
  readonly #store: TransactionTable;
  readonly #leftOpen: TransactionTable;
  readonly #byHand: HandWrittenProtocols;
  #transfers = 0;

  private constructor(host: DatabaseHost) {
    this.#host = host;
    this.#byHand = new HandWrittenProtocols(host);
    this.#database = this.#byHand.database;
    this.#fence = new BranchFence(this.#database);
    this.#store = new TransactionTable(this.#database);
    this.#leftOpen = new TransactionTable(this.#database, { table: LEFT_OPEN });
  }

  static async open(dialect: SqlDialect): Promise<Bank> {
    const bank = new Bank(await startDatabase(dialect, { isDurable: true }));
    await bank.#fence.createTable();
    await bank.#store.createTables();
    await bank.#leftOpen.createTables();
    await bank.#byHand.createTable();
    await bank.#database.connection(async (query) => {
      await query('CREATE TABLE accounts (id integer PRIMARY KEY, balance integer NOT NULL)');
      for (let id = 0; id < ACCOUNTS; id++) await query(`INSERT INTO accounts VALUES (${id}, 1000000)`);
    });
    return bank;
  }

  #defineTransfer(mode: Mode) {
    const [database, store, fence] = [this.#database, this.#store, this.#fence];
    const branches =
      mode === 'XA'
        ? new XaBranches(database, { coordinator: '0f9c1c1e-5d0e-4c57-9a3b-3a1d0f1f8f11' })
        : mode === 'held'
          ? new HeldBranches(database, { store })
          : null;
    const change = (id: number, amount: number): Branch<unknown> => {
      const run = (query: Query) => query(add(id, amount));
      return branches?.branch(run) ?? inDatabase(fence, { run, cancel: (query) => query(add(id, -amount)) });
    };
    return saga(`transfer by ${mode}`, async (step, from: number) => {
      await step('debit', change(from, -1));
      await step('credit', change(from + 1, 1));
    });
  }

  /** Opens a coordinator, and calls `use` with a function that runs one transfer. */
  async #withTransfers<Result>(
    mode: Mode,
    use: (transfer: Work, waitUntilIdle: () => Promise<void>) => Promise<Result>,
  ): Promise<Result> {
    const kind = this.#defineTransfer(mode);
    await using coordinator = openCoordinator({ store: this.#store, onProblem });
    coordinator.work([kind]);
    const waitUntilIdle = async (): Promise<void> => {
      while (coordinator.status().running > 0) await setImmediate();
    };
    return await use((slot) => coordinator.run(kind, `transfer-${++this.#transfers}`, accountOf(slot)), waitUntilIdle);
  }

  /** @returns the duration of a transfer relative to a local transaction, at the given concurrency */
  compare(mode: Mode, seconds: number, concurrency: number): Promise<Ratios> {
    const byHand = (protocol: 'local' | 'saga' | 'sagaInFull' | 'xa' | 'xaInFull') => (slot: number) =>
      this.#byHand[protocol]([add(accountOf(slot), -1), add(accountOf(slot) + 1, 1)]);
    const floor = { saga: byHand('saga'), XA: byHand('xa'), held: undefined }[mode];
    const inFull = { saga: byHand('sagaInFull'), XA: byHand('xaInFull'), held: undefined }[mode];
    const name = `${this.#host.dialect} ${mode}`;
    return this.#withTransfers(mode, (ours, waitUntilIdle) =>
      takeTurns(name, { local: byHand('local'), ours, floor, inFull, rest: waitUntilIdle }, seconds, concurrency),
    );
  }

  /** @returns transfers per second with `callers` closed-loop callers */
  throughput(mode: Mode, seconds: number, callers: number): Promise<number> {
    return this.#withTransfers(mode, async (transfer) => {
      const [before, began] = [this.#transfers, performance.now()];
      const call = async (slot: number): Promise<void> => {
        while (performance.now() < began + seconds * 1000) await transfer(slot);
      };
      await Promise.all(Array.from({ length: callers }, (_, slot) => call(slot)));
      return ((this.#transfers - before) * 1000) / (performance.now() - began);
    });
  }

  async #leaveOpen(name: string, count: number, part = ''): Promise<void> {
    await this.#database.transaction(async (query) => {
      const columns = 'id, name, state, token, input, attempts, began, due';
      for (let i = 0; i < count; i++)
        await query(
          `INSERT INTO ${LEFT_OPEN} (${columns}) VALUES ('${name}-${part}${i}', '${name}', 'open', 1, '{}', 0, 1, 1)`,
        );
    });
  }

  /** @returns the memory per transaction that is waiting to retry an unavailable service */
  async memory(): Promise<number> {
    const name = `waiting ${++this.#transfers}`;
    let [left, finish] = [0, (): void => {}];
    const fail = (): never => {
      if (--left === 0) finish();
      throw new Error('the service is down');
    };
    const backoff = { firstPauseMs: 3_600_000, maxPauseMs: 3_600_000 };
    const waiting = saga(name, (step) => step('call', fail), backoff);
    const coordinator = openCoordinator({ store: this.#leftOpen, onProblem });
    coordinator.work([waiting]);
    const open = async (part: string, count: number): Promise<number> => {
      const finished = new Promise<void>((resolve) => (finish = resolve));
      left = count;
      await this.#leaveOpen(name, count, part);
      await finished;
      while (coordinator.status().running > 0) await new Promise((resolve) => setTimeout(resolve, 10));
      return liveMemory().heapUsed;
    };
    const few = await open('first', OPEN / 10);
    const many = await open('second', OPEN);
    await coordinator.close();
    return (many - few) / OPEN;
  }

  /** @returns the milliseconds that a new coordinator takes to resume all open transactions */
  async resume(): Promise<number> {
    const name = `open ${++this.#transfers}`;
    await this.#leaveOpen(name, OPEN);
    let left = OPEN;
    let finish = (): void => {};
    const finished = new Promise<void>((resolve) => (finish = resolve));
    const resumed = saga(name, (step) => step('go on', () => void (--left === 0 && finish())));
    const began = performance.now();
    const coordinator = openCoordinator({ store: this.#leftOpen, onProblem });
    coordinator.work([resumed]);
    await finished;
    const took = performance.now() - began;
    await coordinator.close();
    return took;
  }

  /** The cases that need the server, but no accounts. */
  async storeCases(): Promise<MeasuredCase[]> {
    const host = this.#host;
    const compared = host.dialect === 'postgres' ? await threeStepCases(host) : [];
    return [...compared, ...(await waitingCases(host, 0)), ...(await waitingCases(host, 100_000))];
  }

  close(): Promise<void> {
    return this.#host.stop();
  }
}

function transferCases(dialect: SqlDialect, bank: Bank): MeasuredCase[] {
  const ratios = (mode: Mode, concurrency: number): MeasuredCase[] =>
    withFloor(
      `${dialect}: ${mode} beside a local transaction, ${concurrency} at a time`,
      (seconds) => bank.compare(mode, seconds, concurrency),
      true,
    );
  const throughput = (mode: Mode): MeasuredCase => ({
    name: `${dialect}: transfers by ${mode}, ${CALLERS} callers`,
    unit: 'ops/s',
    measure: (seconds) => bank.throughput(mode, seconds, CALLERS),
  });
  const sagas = [...ratios('saga', 1), ...ratios('saga', 8), throughput('saga')];
  if (dialect === 'sqlite') return sagas;
  const held: MeasuredCase = {
    name: `${dialect}: held beside a local transaction, 1 at a time`,
    unit: 'ratio',
    measure: async (seconds) => (await bank.compare('held', seconds, 1)).ours,
  };
  return [...sagas, ...ratios('XA', 1), throughput('XA'), held];
}

const suite: Suite = async () => {
  const banks = await Promise.all(
    availableDialects.map(async (dialect) => ({ dialect, bank: await Bank.open(dialect) })),
  );
  const storeCases = await Promise.all(banks.map(({ bank }) => bank.storeCases()));
  return banks.flatMap(({ dialect, bank }, at): MeasuredCase[] => [
    ...transferCases(dialect, bank),
    ...storeCases[at]!,
    {
      name: `${dialect}: memory of each saga that waits, of ${OPEN}`,
      unit: 'bytes',
      measure: () => bank.memory(),
    },
    {
      name: `${dialect}: to go on with ${OPEN} open sagas`,
      unit: 'ms',
      measure: () => bank.resume(),
      close: () => bank.close(),
    },
  ]);
};

export default suite;

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { isQuorateError, seededRandom } from '../../../../src/entries/core.ts';
import {
  FinalError,
  openCoordinator,
  saga,
  type Branch,
  type BranchContext,
  type Step,
} from '../../../../src/entries/transaction.ts';
import { budget, FIRST_SEED } from '../../../support/budget.ts';
import {
  ALL_SERVERS,
  onDatabases,
  startDatabase,
  type DatabaseHost,
  type DatabaseName,
  type DatabaseFixture,
} from '../databases.ts';
import { TestCoordinator } from '../test-coordinator.ts';
import { findAnomalies, type Anomaly, type ListOperation, type ListTransaction } from './checker.ts';
import { Lists, type BranchKind, type ListStep, type MakeListBranch } from './lists.ts';

const [CLIENTS, TRANSACTIONS] = [budget(3, 4), budget(6, 12)];

/** Lists whose names begin with x are in the first database, the others in the second one. */
const LISTS = ['x', 'x2', 'y', 'y2'] as const;

/** Anomalies that no kind of transaction may show. */
const ALWAYS_FORBIDDEN: readonly Anomaly[] = ['lost', 'repeated', 'reordered'];

type ReadStep = 'read' | 'locked read';

/** A transaction whose branches the test runs and ends manually, to control the interleaving. */
class SteppedTransaction {
  readonly #coordinator: TestCoordinator;
  readonly #make: MakeListBranch;
  readonly #id: Promise<string>;
  readonly #branches: { readonly list: string; readonly branch: Branch<unknown>; readonly context: BranchContext }[] =
    [];
  readonly #operations: ListOperation[] = [];
  #isCommitted = false;

  constructor(coordinator: TestCoordinator, make: MakeListBranch) {
    this.#coordinator = coordinator;
    this.#make = make;
    this.#id = coordinator.begin();
  }

  get done(): ListTransaction {
    return { isCommitted: this.#isCommitted, operations: this.#operations };
  }

  /** Runs a step in a new branch. */
  async run(...step: ListStep): Promise<void> {
    const branch = this.#make([step]);
    const context = this.#coordinator.context(await this.#id, `b${this.#branches.length}`);
    this.#branches.push({ list: step[0], branch, context });
    this.#operations.push(...(await branch.run(context)));
  }

  /** Ends the branches of the given lists (all lists by default). */
  async end(decision: 'commit' | 'abort', lists: readonly string[] = LISTS): Promise<void> {
    this.#isCommitted = decision === 'commit';
    await this.#coordinator.decide(await this.#id, decision);
    for (const { list, branch, context } of this.#branches)
      if (lists.includes(list)) await this.#coordinator.end(branch, context, decision);
  }
}

type Schedule = (first: SteppedTransaction, second: SteppedTransaction, read: ReadStep) => Promise<void>;

/**
 * Interleavings that provoke each anomaly. A locking read blocks until the other transaction ends, so it is awaited
 * later.
 */
const schedules = {
  async G0(first, second) {
    await first.run('x', 1);
    await second.run('x', 2);
    await second.run('y', 2);
    await first.run('y', 1);
    for (const transaction of [first, second]) await transaction.end('commit');
  },
  async G1a(first, second, read) {
    await first.run('x', 1);
    const reading = second.run('x', read);
    if (read === 'read') await reading;
    await first.end('abort');
    await reading;
    await second.end('commit');
  },
  async G1b(first, second, read) {
    await first.run('x', 1);
    const reading = second.run('x', read);
    if (read === 'read') await reading;
    await first.run('x', 2);
    await first.end('commit');
    await reading;
    await second.end('commit');
  },
  async 'G-single'(first, second, read) {
    await first.run('x', 1);
    await first.run('y', 1);
    await first.end('commit', ['x']);
    await second.run('x', read);
    const reading = second.run('y', read);
    if (read === 'read') await reading;
    await first.end('commit', ['y']);
    await reading;
    await second.end('commit');
  },
} satisfies Partial<Record<Anomaly, Schedule>>;

/**
 * For each kind of transaction: the anomalies that it prevents, with and without locking reads, and the anomalies that
 * plain reads show. SQLite supports the first three kinds.
 */
const kinds: readonly {
  readonly kind: BranchKind;
  readonly excludes: readonly Anomaly[];
  /** Absent for kinds that release their locks at the end of each branch. */
  readonly excludesWithLocks?: readonly Anomaly[];
  readonly shows: readonly (keyof typeof schedules)[];
}[] = [
  { kind: 'saga', excludes: [], shows: ['G0', 'G1a', 'G1b'] },
  { kind: 'TCC', excludes: ['G1a', 'G1b'], shows: ['G-single'] },
  { kind: 'AT', excludes: ['G0'], excludesWithLocks: ['G0', 'G1a', 'G1b', 'G1c'], shows: ['G1a', 'G1b'] },
  ...(['XA', 'held'] as const).map((kind) => ({
    kind,
    excludes: ['G0', 'G1a', 'G1b', 'G1c'] as const,
    excludesWithLocks: ['G0', 'G1a', 'G1b', 'G1c', 'G-single', 'G2'] as const,
    shows: ['G-single'] as const,
  })),
];

/**
 * Runs random transactions from concurrent clients through a coordinator, then a final transaction that reads all
 * lists.
 */
async function runRandomWorkload(
  make: MakeListBranch,
  coordinator: TestCoordinator,
  read: ReadStep,
): Promise<ListTransaction[]> {
  const change = saga('change', async (step: Step, [branches, isRefused]: [ListStep[][], boolean]) => {
    const done: ListOperation[] = [];
    for (const [at, steps] of branches.entries()) done.push(...(await step(`b${at}`, make(steps))));
    if (isRefused) throw new FinalError('no');
    return done;
  });
  const { id, store } = coordinator;
  await using running = openCoordinator({ store });
  running.work([change]);
  const history: ListTransaction[] = [];
  let count = 0;
  const run = async (branches: ListStep[][], isRefused = false): Promise<void> => {
    const appends = branches
      .flat()
      .flatMap(([list, what]) => (typeof what === 'number' ? [{ list, append: what }] : []));
    const aborted = { isCommitted: false, operations: appends };
    const result = running.run(change, `${read[0]}${++count}-${id}`, [branches, isRefused]);
    history.push(
      await result.then(
        (operations) => ({ isCommitted: true, operations }),
        (error: unknown) => {
          if (isQuorateError(error, 'transaction-aborted')) return aborted;
          throw error;
        },
      ),
    );
  };
  const random = seededRandom(FIRST_SEED);
  const below = (limit: number): number => Math.floor(random() * limit);
  let value = 100;
  const client = async (): Promise<void> => {
    for (let i = 0; i < TRANSACTIONS; i++) {
      const branches = [LISTS.slice(0, 2), LISTS.slice(2)].map((lists) =>
        Array.from({ length: 1 + below(3) }, (): ListStep => [lists[below(2)]!, below(2) === 0 ? read : ++value]),
      );
      await run(below(4) > 0 ? branches : branches.reverse(), below(5) === 0);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  await run([LISTS.slice(0, 2), LISTS.slice(2)].map((lists) => lists.map((list): ListStep => [list, 'read'])));
  return history;
}

function testKinds(fixture: DatabaseFixture, tested: typeof kinds): void {
  let other: DatabaseHost;
  beforeAll(async () => {
    other = await startDatabase(fixture.dialect);
  });
  afterAll(() => other.stop());

  describe.each(tested)('$kind transactions', ({ kind, excludes, excludesWithLocks, shows }) => {
    const coordinator = new TestCoordinator();
    let lists: readonly Lists[];
    let make: MakeListBranch;
    beforeAll(async () => {
      lists = [fixture.database, other.open()].map((database) => new Lists(database, kind));
      for (const list of lists) await list.create();
      const [first, second] = lists.map((list) => list.branches(coordinator)) as [MakeListBranch, MakeListBranch];
      make = (steps) => (steps[0]![0].startsWith('x') ? first : second)(steps);
    });
    beforeEach(async () => {
      for (const list of lists) await list.clear(LISTS);
    });

    const play = async (name: keyof typeof schedules, read: ReadStep): Promise<ReadonlySet<Anomaly>> => {
      const transactions = [1, 2, 3].map(() => new SteppedTransaction(coordinator, make));
      const [first, second, last] = transactions as [SteppedTransaction, SteppedTransaction, SteppedTransaction];
      await schedules[name](first, second, read);
      for (const list of ['x', 'y']) await last.run(list, 'read');
      await last.end('commit');
      return findAnomalies(transactions.map(({ done }) => done));
    };

    const expectNone = async (read: ReadStep, excluded: readonly Anomaly[]): Promise<void> => {
      const history = await runRandomWorkload(make, coordinator, read);
      const found = findAnomalies(history);
      expect(
        [...found].filter((anomaly) => [...ALWAYS_FORBIDDEN, ...excluded].includes(anomaly)),
        `seed ${FIRST_SEED}`,
      ).toEqual([]);
      expect(history.filter(({ isCommitted }) => isCommitted).length).toBeGreaterThan(3);
    };

    it.each(shows)('plain reads can show the anomaly %s', async (anomaly) => {
      expect(await play(anomaly, 'read')).toContain(anomaly);
    });

    it('a random workload loses and duplicates no append, and shows only the permitted anomalies', () =>
      expectNone('read', excludes));

    if (excludesWithLocks === undefined) return;

    it.each(shows)('locking reads prevent the anomaly %s', async (anomaly) => {
      expect([...(await play(anomaly, 'locked read'))]).toEqual([]);
    });

    it('a random workload with locking reads meets the stronger isolation guarantees', () =>
      expectNone('locked read', excludesWithLocks));
  });
}

onDatabases(budget<readonly DatabaseName[]>(['postgres'], ALL_SERVERS), 'lists in two databases', (fixture) =>
  testKinds(fixture, kinds),
);
onDatabases(['sqlite'], 'lists in two databases', (fixture) => testKinds(fixture, kinds.slice(0, 3)));

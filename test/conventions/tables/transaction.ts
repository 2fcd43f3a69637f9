import { DatabaseSync } from 'node:sqlite';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import {
  AtBranches,
  BranchFence,
  Coordinator,
  HalfMessages,
  HeldBranches,
  Inbox,
  inDatabase,
  MemoryTransactionStore,
  Notifications,
  openCoordinator,
  Outbox,
  saga,
  sqliteDatabase,
  TransactionTable,
  XaBranches,
} from '../../../src/entries/transaction.ts';
import {
  CommitNode,
  CommitOperator,
  paxosCommit,
  threePhaseCommit,
  threePhaseCommitThatMaySplit,
  twoPhaseCommit,
} from '../../../src/entries/transaction/commit.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { MockServer } from '../../services/transaction/mock-server.ts';
import type { RowFixture, Tables } from '../table.ts';

const fail = (): never => {
  throw new Error('it is down');
};
const never = () => new Promise<never>(() => {});
const sqlite = (more = {}) => sqliteDatabase(new DatabaseSync(':memory:'), more);
const postgres = () => new MockServer('postgres').database;
const stuck = saga('stuck', (step) => step('pay', fail), { firstPauseMs: 60_000 });
const failing = saga('failing', (step) => step('pay', fail), { attentionAfter: 1 });
const sagas = (more = {}) => ({ store: new MemoryTransactionStore(), ...more });
function working(more = {}) {
  const coordinator = openCoordinator(sagas(more));
  coordinator.work([stuck, failing]);
  return coordinator;
}

const halfMessages = (more: object, database = sqlite()) =>
  new HalfMessages({ producer: 'shop', outbox: new Outbox(database), fence: new BranchFence(database), ...more });

const transport = ({ keep }: RowFixture) => keep(new MemoryNetwork().transport('a'));
const node = (more: object, fixture: RowFixture) =>
  CommitNode.open({ transport: transport(fixture), journal: new MemoryJournal(), clock: fixture.clock, ...more });

export default {
  'quorate/transaction': {
    plain: `FinalError TransactionAbortedError TransactionOperator publishedPauses replicatedTransactions
      transactionState`,
    rows: {
      AtBranches: { make: (more) => new AtBranches(sqlite(), more) },
      BranchFence: { make: (more) => new BranchFence(sqlite(), more) },
      Coordinator: {
        make: (more) => new Coordinator(sagas(more)),
        fails: 'tried by openCoordinator',
        waits: { run: 'tried by openCoordinator', result: 'tried by openCoordinator' },
      },
      openCoordinator: {
        make: (more) => openCoordinator(sagas(more)),
        fails: (options, { keep }) => keep(working(options)).start(failing, 't1'),
        waits: {
          run: {
            prepare({ keep }) {
              const coordinator = keep(working());
              return { call: (options) => coordinator.run(stuck, 't1', null, options) };
            },
          },
          result: {
            async prepare({ keep }) {
              const coordinator = keep(working());
              await coordinator.start(stuck, 't1');
              return { call: (options) => coordinator.result('t1', options) };
            },
          },
        },
      },
      saga: { make: (more) => saga('test', fail, more) },
      inDatabase: { make: (more) => inDatabase(new BranchFence(sqlite()), { run: fail, ...more }) },
      HeldBranches: {
        make: (more) => new HeldBranches(postgres(), { store: { get: fail }, ...more }),
        async fails(options) {
          const { database, clock } = new MockServer('postgres');
          const branch = new HeldBranches(database, { store: { get: fail }, ...options }).branch(() => null);
          await branch.run({ transaction: 't1', branch: 'a', signal: new AbortController().signal });
          await clock.run(10_000);
        },
      },
      XaBranches: { make: (more) => new XaBranches(postgres(), { coordinator: 'the-only-coordinator', ...more }) },
      // Their tables are missing, so their relays fail.
      HalfMessages: {
        make: (more) => halfMessages(more),
        fails: (options, { keep }) => keep(halfMessages(options).check()),
      },
      Notifications: {
        make: (more) => new Notifications(sqlite(), more),
        fails: (options, { keep }) => keep(new Notifications(sqlite()).relay(fail, options)),
      },
      Outbox: {
        make: (more) => new Outbox(sqlite(), more),
        fails: (options, { keep }) => keep(new Outbox(sqlite()).relay(fail, options)),
      },
      Inbox: { make: (more) => new Inbox(sqlite(), more) },
      MemoryTransactionStore: { make: (more) => new MemoryTransactionStore(more) },
      TransactionTable: { make: (more) => new TransactionTable(sqlite(), more) },
    },
  },
  'quorate/transaction/commit': {
    plain: `DecisionTable replicatedDecisions`,
    rows: {
      CommitNode: {
        make: node,
        fails: async (options, fixture) => {
          const participant = { prepare: fail, commit() {}, abort() {} };
          await fixture.keep(await node({ participant, ...options }, fixture)).commit('t1', ['a']);
        },
        waits: {
          commit: {
            async prepare(fixture) {
              const opened = fixture.keep(
                await node({ participant: { prepare: never, commit() {}, abort() {} } }, fixture),
              );
              return { call: (options) => opened.commit('t1', ['a'], options) };
            },
          },
        },
      },
      CommitOperator: { make: (more, fixture) => new CommitOperator(transport(fixture), more) },
      paxosCommit: { make: (more) => paxosCommit({ acceptors: ['a'], ...more }) },
      threePhaseCommit: { make: (more) => threePhaseCommit(more) },
      threePhaseCommitThatMaySplit: { make: (more) => threePhaseCommitThatMaySplit(more) },
      twoPhaseCommit: { make: (more) => twoPhaseCommit(more) },
    },
  },
} satisfies Tables;

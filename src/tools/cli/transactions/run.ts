import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { systemClock } from '../../../core/system.ts';
import { locateTable } from '../../../engines/sql/format.ts';
import { qualifierIn } from '../../../engines/sql/locate.ts';
import { connect } from '../../../replication/state/node/connect.ts';
import type { ConnectStoreOptions } from '../../../services/coordination/node/member.ts';
import { listStuckFirst, TransactionOperator } from '../../../services/transaction/coordinator/operator.ts';
import { replicatedTransactions } from '../../../services/transaction/store/replicated.ts';
import { transactionState } from '../../../services/transaction/store/state.ts';
import type { TransactionHistory, TransactionStore } from '../../../services/transaction/store/store.ts';
import { TransactionTable } from '../../../services/transaction/store/table.ts';
import { flushWakes } from '../../../services/transaction/store/wakes.ts';
import { openMemberPart, openServerPart } from '../app.ts';
import { helpText } from '../help.ts';
import type { Streams } from '../shell.ts';
import { resolveConnection } from '../store/connect.ts';
import type { ChangeCommand, TransactionStoreChoice, TransactionCommand } from './arguments.ts';
import { openDatabase, findSchemaWithTable } from './load.ts';
import { runNodeCommand } from './nodes.ts';
import { historyText, listText, consequencesText, outcomeText } from './text.ts';

type ListCommand = Extract<TransactionCommand, { readonly type: 'list' }>;

/**
 * Runs a `quorate transactions` command on the store at `command.at`, and returns the exit code. The `waiting` and
 * `end` commands go to two-phase commit nodes instead of a store.
 */
export async function runTransactionCommand(command: TransactionCommand, { out }: Streams): Promise<number> {
  if (command.type === 'help') {
    out(helpText('transactions'));
    return 0;
  }
  if (command.type === 'waiting' || command.type === 'end') return runNodeCommand(command, out);
  const { store, close } = await openTransactions(command.at);
  try {
    const operator = new TransactionOperator(store);
    if (command.type === 'list') await list(operator, command, out);
    else if (command.type === 'show') {
      const history = await requireTransaction(operator, command.id);
      out(command.json ? `${JSON.stringify(history)}\n` : historyText(history));
    } else await changeTransaction(operator, command, out);
    return 0;
  } catch (error) {
    if (!isQuorateError(error, 'missing-table')) throw error;
    const remedy = 'give the table of your coordinators with --table, or create it with store.createTables()';
    throw new QuorateError('missing-table', `the database has no table ${command.at.table}; ${remedy}`, {
      cause: error,
    });
  } finally {
    await flushWakes(store, systemClock);
    await close();
  }
}

/** Prints open transactions, the stuck ones first, and how many there are of each name. */
async function list(
  operator: TransactionOperator,
  { stuck, limit, json }: ListCommand,
  print: (text: string) => void,
): Promise<void> {
  const records = stuck
    ? await operator.list({ stuck, limit })
    : (await listStuckFirst(operator, limit)).slice(0, limit);
  const counts = await operator.count();
  if (!json) {
    print(listText(records, counts, stuck));
    return;
  }
  const lines = [
    ...records.map(({ input: _, output: __, ...record }) => ({ type: 'transaction', ...record })),
    ...counts.map((count) => ({ type: 'total', ...count })),
  ];
  for (const line of lines) print(`${JSON.stringify(line)}\n`);
}

/** Retries, aborts or settles a transaction. Prints the consequences first, and the outcome afterwards. */
async function changeTransaction(
  operator: TransactionOperator,
  { type, id, reason, json }: ChangeCommand,
  print: (text: string) => void,
): Promise<void> {
  const before = await requireTransaction(operator, id);
  if (type === 'retry' && before.dueInMs === null)
    throw new QuorateError('ended', `transaction ${id} is ${before.state}: there is nothing to retry`);
  if (!json) print(consequencesText(type, before));
  await (type === 'abort' ? operator.abort(id, reason) : operator[type](id));
  const { name, state, problem } = (await operator.get(id)) ?? before;
  const changed = type === 'retry' ? before.owner === null : state !== before.state || problem !== before.problem;
  print(json ? `${JSON.stringify({ id, name, state, changed })}\n` : outcomeText(type, state, changed));
}

async function requireTransaction(operator: TransactionOperator, id: string): Promise<TransactionHistory> {
  const history = await operator.get(id);
  if (history !== null) return history;
  throw new QuorateError('unknown-transaction', `there is no transaction ${id}; it may have finished and been deleted`);
}

async function connectStandalone(connection: ConnectStoreOptions): Promise<TransactionStore & AsyncDisposable> {
  const client = await connect({ ...connection, state: transactionState });
  return Object.assign(replicatedTransactions(client.state), { [Symbol.asyncDispose]: () => client.close() });
}

/** Opens the selected transaction store. @throws UsageError */
async function openTransactions(
  choice: TransactionStoreChoice,
): Promise<{ store: TransactionStore; close: () => unknown }> {
  const { database: address, table } = choice;
  if (address === null) {
    const store =
      (await openServerPart('transactions', choice)) ??
      (await openMemberPart('transactions', choice, await resolveConnection(choice), connectStandalone));
    return { store, close: () => store[Symbol.asyncDispose]() };
  }
  const pool = await openDatabase(address);
  const { database, close } = pool;
  try {
    const named = qualifierIn(database.dialect, await findSchemaWithTable(pool, table));
    const qualifier = named || (await locateTable(database, table)).qualifier;
    return { store: new TransactionTable(database, { table: qualifier + table }), close };
  } catch (error) {
    await close();
    throw error;
  }
}

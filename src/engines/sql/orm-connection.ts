/**
 * Lets an ORM take part in a transaction of this library. The ORM gets a proxy of the driver's connection, which routes
 * its statements through the transaction's queue (`Statements`) and rejects them once the transaction has ended.
 */
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import type { DriverQuery } from './query.ts';
import { statementsOf, type Statements } from './statements.ts';
import { transactionControlOf } from './transaction-state.ts';

type Method = (...args: unknown[]) => unknown;
type Members = Record<string | symbol, unknown>;

/**
 * Returns a transaction's underlying driver connection, for use with an ORM: a `pg` client, a reserved `postgres`
 * connection, a `mysql2/promise` or `mariadb` connection, or the SQLite handle. Statements on this connection and those
 * of `query` run one at a time, and are refused once the transaction has ended. Its `release` does nothing. Except in
 * SQLite, a transaction that the ORM begins on this connection becomes a savepoint.
 *
 * @typeParam Connection - the driver's type for the connection, such as `pg.PoolClient`; not checked at run time
 * @param query - the `query` passed to a transaction, a step or an inbox, not a wrapper around it
 * @throws InvalidOptionError if `query` is any other function, or if the `connect` of the `Database` gives no `driver`
 */
export function connectionOf<Connection = unknown>(query: DriverQuery): Connection {
  const statements = statementsOf(query);
  const driver = statements?.exposeDriver();
  if (statements === undefined || driver === undefined) {
    const allowed =
      'the query function that the transaction passed to your callback, not a wrapper; and the connections of the Database must have a driver';
    throw new InvalidOptionError('query', query, allowed);
  }
  const guard =
    statements.dialect === 'sqlite' ? guardSqlite : typeof driver === 'function' ? guardPostgres : guardClient;
  return (statements.ormConnection ??= guard(driver as Members, statements)) as Connection;
}

/** A proxy for `target` in which each function in `replacements` wraps the member of the same name. */
function overlay(
  target: Members,
  replacements: Readonly<Record<string, (original: Method) => unknown>>,
  traps: ProxyHandler<Members> = {},
): Members {
  const proxy: Members = new Proxy(target, {
    ...traps,
    get(_, name) {
      const member = target[name];
      const isMethod = typeof member === 'function' && name !== 'constructor';
      // Call the method on the target: private fields and native methods do not work with a proxy as `this`.
      const call: Method = (...args) => {
        const result: unknown = Reflect.apply(member as Method, target, args);
        return result === target ? proxy : result;
      };
      const original = isMethod ? call : member;
      const isReplaced = member !== undefined && Object.hasOwn(replacements, name);
      return isReplaced ? replacements[name as string]!(original as Method) : original;
    },
  });
  return proxy;
}

const doNothing = (): Method => () => {};

/** Wraps a method that bypasses the statement queue, such as a stream. The transaction is checked only at the start. */
const withOpenCheck =
  (statements: Statements) =>
  (original: Method): Method =>
  (...args) => (statements.checkOpen(), original(...args));

const SAVEPOINTS = {
  begin: 'SAVEPOINT quorate_orm',
  commit: 'RELEASE SAVEPOINT quorate_orm',
  rollback: 'ROLLBACK TO SAVEPOINT quorate_orm',
} as const;

type Send = (text: string, call: (text: string) => unknown) => Promise<unknown>;

/** Sends an ORM's statements, and turns the ORM's own transaction into a savepoint. */
function createSender(statements: Statements): Send {
  let isNested = false;
  return async (text, call) => {
    const control = transactionControlOf(text);
    if (control === undefined) return statements.sendByDriver(text, () => call(text));
    statements.checkOpen();
    // Reject what one savepoint cannot emulate: a second BEGIN, a COMMIT or ROLLBACK without a BEGIN, and options such
    // as an isolation level.
    if (isNested === (control === 'begin') || !/^\s*\w+(\s+(transaction|work))?[\s;]*$/i.test(text)) {
      const remedy = 'do not nest ORM transactions, overlap them or give them options';
      const error = new QuorateError('transaction-over', `"${text}" cannot run inside this transaction; ${remedy}`);
      statements.fail(error);
      throw error;
    }
    isNested = true;
    const result = await statements.sendByDriver(SAVEPOINTS[control], () => call(SAVEPOINTS[control]));
    isNested = control === 'begin';
    return result;
  };
}

/**
 * Wraps a `pg`, `mysql2` or `mariadb` connection so that its statements go through the transaction's queue. Supports
 * the promise and callback APIs.
 */
function guardClient(
  client: Members,
  statements: Statements,
  send = createSender(statements),
  hasPromises = true,
): Members {
  const withQueue =
    (original: Method): Method =>
    (first, ...rest) => {
      const { text, sql = text, submit } = Object(first) as Members;
      const originalText = String(typeof first === 'string' ? first : sql);
      const callback = typeof rest.at(-1) === 'function' ? (rest.pop() as Method) : undefined;
      const isStream = submit !== undefined || (!hasPromises && callback === undefined);
      if (isStream) return withOpenCheck(statements)(original)(first, ...rest, ...(callback ? [callback] : []));
      const call = (sentText: string, ...more: unknown[]): unknown =>
        sentText === originalText ? original(first, ...rest, ...more) : original(sentText, ...more);
      if (callback === undefined) return send(originalText, call);
      const byCallback = (sentText: string): Promise<unknown[]> =>
        new Promise((resolve, reject) => {
          call(sentText, (error: Error | null, ...results: unknown[]) => (error ? reject(error) : resolve(results)));
        });
      return void send(originalText, byCallback).then((results) => callback(null, ...(results as unknown[])), callback);
    };
  const controlMethod = (text: string) => () => (proxy['query'] as Method).bind(null, text);
  const proxy = overlay(client, {
    query: withQueue,
    execute: withQueue,
    batch: withQueue,
    prepare: withOpenCheck(statements),
    queryStream: withOpenCheck(statements),
    beginTransaction: controlMethod('BEGIN'),
    commit: controlMethod('COMMIT'),
    rollback: controlMethod('ROLLBACK'),
    release: doNothing,
    // The inner, callback-based mysql2 connection, which Kysely and Knex use.
    connection: (inner) =>
      'query' in inner ? guardClient(inner as unknown as Members, statements, send, false) : inner,
  });
  return proxy;
}

/**
 * Wraps a `postgres` connection so that its statements go through the transaction's queue. Its queries run when first
 * awaited, and never if they are fragments of another query.
 */
function guardPostgres(sql: Members, statements: Statements): Members {
  const withQueue =
    (original: Method): Method =>
    (...args) => {
      const query = original(...args);
      if (!(query instanceof Promise)) return query;
      statements.checkOpen();
      const [then, text] = [query.then.bind(query), [args[0]].flat().join(' ')];
      let sent: Promise<unknown> | undefined;
      const start = (): Promise<unknown> => new Promise((resolve, reject) => void then(resolve, reject));
      query.then = (...handlers) => (sent ??= statements.sendByDriver(text, start)).then(...handlers);
      return query;
    };
  const apply = (_: unknown, __: unknown, args: unknown[]): unknown => withQueue(sql as unknown as Method)(...args);
  return overlay(sql, { unsafe: withQueue, file: withOpenCheck(statements), release: doNothing }, { apply });
}

/**
 * Wraps a SQLite handle to check that the transaction is open before and after each statement. Statements are
 * synchronous, so they need no queue.
 */
function guardSqlite(handle: Members, statements: Statements): Members {
  const hasEnded = (): boolean => (handle['inTransaction'] ?? handle['isTransaction']) === false;
  const withTransactionCheck =
    (original: Method): Method =>
    (...args) => {
      statements.checkOpen();
      let failure: unknown;
      try {
        return original(...args);
      } catch (error) {
        throw (failure = error);
      } finally {
        const message = 'a statement of the ORM has ended the transaction; leave out COMMIT and ROLLBACK';
        if (hasEnded()) statements.fail(failure ?? new QuorateError('transaction-over', message));
      }
    };
  const methods = {
    run: withTransactionCheck,
    all: withTransactionCheck,
    get: withTransactionCheck,
    iterate: withTransactionCheck,
  };
  const prepare =
    (original: Method): Method =>
    (...args) =>
      overlay(original(...args) as Members, methods);
  return overlay(handle, { prepare, exec: withTransactionCheck });
}

import { Lifetime } from '../../../core/waiting/index.ts';
import { PostgresClient, type Postgres, type PostgresClientOptions } from '../../../engines/sql/postgres-client.ts';
import { postgresError } from '../../../engines/sql/postgres-errors.ts';
import type { Pool } from './statements.ts';

/** Options of {@link createPool}. */
export interface PoolOptions extends PostgresClientOptions {
  readonly maxConnections: number;
  /** The `NOTIFY` channel for hints: best-effort notifications that a key has changed. */
  readonly channel: string;
  /** Receives each hint. */
  readonly hint: (message: string) => void;
}

/**
 * Creates a pool of lazily opened `postgres` connections. One listens for hints, one renews sessions (if at least three
 * are allowed), and the rest run other statements.
 */
export function createPool(postgres: Postgres, options: PoolOptions): Pool {
  const { maxConnections, channel, hint: onHint, report } = options;
  const mainClient = new PostgresClient(postgres, { ...options, prepares: true }, Math.max(maxConnections - 2, 1));
  const renewalClient = maxConnections > 2 ? new PostgresClient(postgres, options, 1) : mainClient;
  let listening: Promise<unknown> | undefined;
  const lifetime = new Lifetime('the pool');
  const listen = (): void => {
    const attempt = mainClient.listen(channel, onHint, () => {}); // watches also poll, so a missed hint does no harm
    listening = attempt;
    attempt.catch((error: unknown) => {
      if (lifetime.isClosed || listening !== attempt) return;
      listening = undefined;
      report(postgresError(error));
    });
  };
  mainClient.onReplaced = () => {
    if (listening !== undefined) listen();
  };
  return {
    query: (text, values, signal) => mainClient.query(text, values, signal),
    urgentQuery: (text, values, signal) => {
      const renewalResult = renewalClient.query(text, values, signal);
      if (renewalClient === mainClient || renewalClient.isConnected) return renewalResult;
      // The connection for renewals is not open, and the server may reject a new one. So also send the renewal through
      // the main pool, which may be busy, and use the first success. Renewing twice is harmless.
      return Promise.any([renewalResult, mainClient.query(text, values, signal)]).catch(() => renewalResult);
    },
    listen() {
      if (!lifetime.isClosed && listening === undefined) listen();
    },
    close: () => lifetime.close(() => Promise.all([mainClient.close(), renewalClient.close()])),
  };
}

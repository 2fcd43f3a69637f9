import type { SqlDialect } from './database.ts';

/** An expression for the current time in microseconds since the Unix epoch. It is constant within a statement. */
export const NOW_MICROS_SQL: Readonly<Record<SqlDialect, string>> = {
  postgres: "(date_part('epoch', statement_timestamp()) * 1000000)::bigint",
  mysql: "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))",
  sqlite: "CAST(round((julianday('now') - 2440587.5) * 86400000) AS integer) * 1000",
};

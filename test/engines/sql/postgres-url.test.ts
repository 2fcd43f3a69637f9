import { expect, it } from 'vitest';
import { isForeignParameter } from '../../../src/engines/sql/postgres-url.ts';

it("`isForeignParameter` is true for other clients' URL parameters, but not for server, driver or security settings", () => {
  const foreign = ['keepalives_idle', 'sslsni', 'charset'];
  const own = ['statement_timeout', 'TimeZone', 'max', 'useSSL', 'currentSchema'];
  expect([...foreign, ...own].filter(isForeignParameter)).toEqual(foreign);
});

import type { Table } from './driver.ts';
import { coordination } from './rows/coordination.ts';
import { jobBatches, jobs } from './rows/jobs.ts';
import { attempts, clusters } from './rows/replication.ts';
import { sagas } from './rows/sagas.ts';
import { sqlite } from './rows/sql.ts';
import { longStreamCalls, streams } from './rows/streams.ts';
import { traffic } from './rows/traffic.ts';

/** The tables of `npm test`. */
export const QUICK_TABLES: Readonly<Record<string, Table>> = { traffic, sagas, sqlite, attempts };

/** The other tables that need no server. */
export const SLOW_TABLES: Readonly<Record<string, Table>> = {
  coordination,
  jobs,
  jobBatches,
  streams,
  longStreamCalls,
  clusters,
};

import type { Table } from './driver.js';
import { coordination } from './rows/coordination.js';
import { jobBatches, jobs } from './rows/jobs.js';
import { attempts, clusters } from './rows/replication.js';
import { sagas } from './rows/sagas.js';
import { sqlite } from './rows/sql.js';
import { longStreamCalls, streams } from './rows/streams.js';
import { traffic } from './rows/traffic.js';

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

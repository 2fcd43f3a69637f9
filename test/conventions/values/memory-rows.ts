// All rows of the quick test, for that test and for the check that the table is complete.
import { memoryStore } from '../../../src/entries/coordination.js';
import { memoryJobs } from '../../../src/entries/jobs/embedded.js';
import { memoryStreams } from '../../../src/entries/stream.js';
import { MemoryTransactionStore } from '../../../src/entries/transaction.js';
import { inMemoryTrips } from './in-memory.js';
import type { Trips } from './rule.js';
import * as services from './services.js';

export const memoryRows: Trips = {
  ...inMemoryTrips,
  ...services.scheduleTrips,
  ...services.jobTrips(({ keep }) => keep(memoryJobs())),
  ...services.streamTrips(({ keep }) => keep(memoryStreams())),
  ...services.storeTrips(({ keep }) => keep(memoryStore())),
  ...services.taskTrips(({ keep }) => keep(memoryStore())),
  ...services.sagaTrips(() => new MemoryTransactionStore()),
};

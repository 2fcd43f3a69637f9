// All rows of the quick test, for that test and for the check that the table is complete.
import { memoryStore } from '../../../src/entries/coordination.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { memoryStreams } from '../../../src/entries/stream.ts';
import { MemoryTransactionStore } from '../../../src/entries/transaction.ts';
import { inMemoryTrips } from './in-memory.ts';
import type { Trips } from './rule.ts';
import * as services from './services.ts';

export const memoryRows: Trips = {
  ...inMemoryTrips,
  ...services.scheduleTrips,
  ...services.jobTrips(({ keep }) => keep(memoryJobs())),
  ...services.streamTrips(({ keep }) => keep(memoryStreams())),
  ...services.storeTrips(({ keep }) => keep(memoryStore())),
  ...services.taskTrips(({ keep }) => keep(memoryStore())),
  ...services.sagaTrips(() => new MemoryTransactionStore()),
};

// A server or job is removed and re-added under the same name while the old instance is still in use. The two must not
// be confused.
import balancers from './name-reuse/balancers.ts';
import elsewhere from './name-reuse/elsewhere.ts';
import hashing from './name-reuse/hashing.ts';
import jobs from './name-reuse/jobs.ts';
import replication from './name-reuse/replication.ts';
import services from './name-reuse/services.ts';
import traffic from './name-reuse/traffic.ts';
import transports from './name-reuse/transports.ts';
import { testCompleteness, testRows } from './parts.ts';

const rows = [balancers, hashing, traffic, transports, replication, jobs, services];

testCompleteness(rows, elsewhere);
testRows(rows);

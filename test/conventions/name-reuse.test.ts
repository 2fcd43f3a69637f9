// A server or job is removed and re-added under the same name while the old instance is still in use. The two must not
// be confused.
import balancers from './name-reuse/balancers.js';
import elsewhere from './name-reuse/elsewhere.js';
import hashing from './name-reuse/hashing.js';
import jobs from './name-reuse/jobs.js';
import replication from './name-reuse/replication.js';
import services from './name-reuse/services.js';
import traffic from './name-reuse/traffic.js';
import transports from './name-reuse/transports.js';
import { testCompleteness, testRows } from './parts.js';

const rows = [balancers, hashing, traffic, transports, replication, jobs, services];

testCompleteness(rows, elsewhere);
testRows(rows);

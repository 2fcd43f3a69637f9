// One member of the embedded engine of scenarios/jobs.mjs.
import { openJobs } from 'quorate/jobs/node';
import { MEMBER, serve } from './member.js';

const jobs = await openJobs({ ...MEMBER, snapshotEveryEntries: 40 }); // a round has more entries here
serve({ nodes: { jobs: jobs.member.node }, transport: jobs.member.transport, stop: () => jobs.close() });

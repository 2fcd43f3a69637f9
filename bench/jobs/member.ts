// A member, in a process of its own.
import { openJobs, type OpenJobsOptions } from 'quorate/jobs/node';
import { answer } from '../child.js';

process.env['NODE_ENV'] = 'production'; // no command is run twice
answer(async (options: OpenJobsOptions) => void (await openJobs(options)));

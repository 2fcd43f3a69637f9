import { Link as EngineLink, type LinkOptions } from '../link/link.js';
import type { JobEngine } from './engine.js';

/** Options of `Jobs`. Workers and schedules report to `onError` and `log` unless they have their own. */
export type JobsOptions = LinkOptions;

/** A job engine, with the state that all its queues share. */
export class Link extends EngineLink<JobEngine> {
  /** Whether a worker runs the last attempt of a job that may crash the process. */
  runsSuspect = false;
}

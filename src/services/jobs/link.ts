import { Link as EngineLink, type LinkOptions } from '../engine-client/link.js';
import type { JobEngine } from './engine.js';

/**
 * Options of `Jobs`. Workers and schedules report failures to this `onError` and `log`, unless their own options say
 * otherwise.
 */
export type JobsOptions = LinkOptions;

/** A job engine, with the state that all its queues share. */
export class JobsLink extends EngineLink<JobEngine> {
  /**
   * Whether a worker is running a suspect job: the last attempt of a job that may have crashed earlier workers. Only
   * one such job runs at a time.
   */
  runsSuspect = false;
}

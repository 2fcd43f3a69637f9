/**
 * A whole application from one URL, on Node.js: `openApp` provides a coordination store, jobs, streams, sagas, rate
 * limits and replicated state.
 *
 * @module app
 */
export { stopOnSignals } from '../core/waiting/shutdown.ts';
export type { App, AppSettings, AppStatus, RunningApp } from '../services/app/app.ts';
export { openApp } from '../services/app/node/open.ts';
export type { AppOptions, DatabaseAppOptions } from '../services/app/node/options.ts';
